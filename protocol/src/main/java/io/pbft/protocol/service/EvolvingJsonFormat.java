package io.pbft.protocol.service;

import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.TreeTraversingParser;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * The JSON dialect whose records may gain optional components. Thread-safe, and as unchangeable as {@link JsonFormat}.
 *
 * <p>{@link JsonTree} and {@link JsonSchema} decide which input is valid and report the first fault. Jackson binds only a tree
 * that has passed, so its coercions, default limits and order of checks do not reach replicated results.
 */
final class EvolvingJsonFormat<T> implements Format<T> {
    private final String typeName;
    private final boolean tolerant;
    private final JsonMapper mapper;
    private final JsonSchema schema;
    private final JsonFormat<T> binding;

    EvolvingJsonFormat(Class<T> type, boolean tolerant) {
        JsonMapper.Builder builder = JsonFormat.canonicalMapper()
                .disable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .addModule(JsonRecords.omitEmptyComponents());
        Map<Class<?>, List<Class<?>>> sealedTypes = JsonFormat.addSealedTypes(builder, type);
        this.typeName = type.getSimpleName();
        this.tolerant = tolerant;
        this.schema = new JsonSchema(type, sealedTypes, tolerant);
        this.mapper = builder.build();
        this.binding = new JsonFormat<>(type, mapper, true);
        // Only the older dialects limit the length of a name.
        mapper.getFactory()
                .setStreamReadConstraints(StreamReadConstraints.builder()
                        .maxNestingDepth(JsonTree.DEPTH_MAX)
                        .maxNameLength(Integer.MAX_VALUE)
                        .maxStringLength(Integer.MAX_VALUE)
                        .build());
    }

    boolean isTolerant() {
        return tolerant;
    }

    @Override
    public Bytes encode(T value) {
        Bytes bytes = binding.encode(value);
        try {
            // A value beyond the limits could be stored but never read.
            JsonTree.parse(bytes, false);
            return bytes;
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    "Cannot encode " + typeName + ". The output must be " + JsonTree.SYNTAX, e);
        }
    }

    @Override
    public T decode(Bytes bytes) {
        JsonNode tree;
        try {
            tree = JsonTree.parse(bytes, false).moveToJackson();
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    "Cannot decode " + typeName + ". The input must be " + JsonTree.SYNTAX, e);
        }
        schema.check(tree);
        if (schema.isCustomized()) {
            // An application's deserializer can observe the parser's codec, the text of numbers and the order of
            // fields.
            return binding.read(() -> mapper.createParser(bytes.toByteArray()));
        }
        return binding.read(() -> new TreeTraversingParser(tree) {
            @Override
            public float getFloatValue() {
                // The conversion from the node's double would round twice.
                return currentNode().isDouble()
                        ? Float.parseFloat(currentNode().asText())
                        : currentNode().floatValue();
            }

            // Jackson buffers this value if it precedes the field "type".
            @Override
            public Object getNumberValueDeferred() throws IOException {
                return currentNode().isDouble() ? currentNode().asText() : getNumberValue();
            }
        });
    }
}
