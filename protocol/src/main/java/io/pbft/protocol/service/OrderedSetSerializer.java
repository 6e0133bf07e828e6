package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.ContainerSerializer;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.std.CollectionSerializer;
import com.fasterxml.jackson.databind.type.CollectionType;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.InsertionOrderedHashSet;
import io.pbft.protocol.service.rules.InsertionOrderedSet;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Writes the elements of a set in the order of their encoded bytes. Jackson's own serializer encodes each element. */
final class OrderedSetSerializer extends ContainerSerializer<Collection<?>> implements ContextualSerializer {
    /** Release 0.5.0 did not limit nested sets, but a default stack overflowed before this depth. */
    private static final int DEPTH_MAX = 4 * JsonLimits.DEPTH_MAX;

    private final JavaType type;
    private final JsonSerializer<Object> standardSerializer;

    @SuppressWarnings("unchecked")
    private OrderedSetSerializer(JavaType type, JsonSerializer<?> standardSerializer) {
        super(type);
        this.type = type;
        this.standardSerializer = (JsonSerializer<Object>) standardSerializer;
    }

    /** Orders every set. Decoded sets iterate in the order of the input, which is the same on every replica. */
    static SimpleModule forAllSets() {
        return module(set -> set.isTypeOrSubTypeOf(Set.class)).addAbstractTypeMapping(Set.class, LinkedHashSet.class);
    }

    /**
     * Orders the sets whose iteration order differs between runs of a JVM: those from {@link Set#of} and hash sets of
     * enums. Replicas never agreed on the bytes of these sets, so ordering them is safe in the original dialect.
     */
    static SimpleModule forUnstableSets() {
        return module(set -> set.hasRawClass(Set.of().getClass())
                || set.hasRawClass(Set.of(0).getClass())
                || set.hasRawClass(InsertionOrderedSet.class)
                || ((set.hasRawClass(HashSet.class) || set.hasRawClass(InsertionOrderedHashSet.class))
                        && set.getContentType().isEnumType()));
    }

    private static SimpleModule module(Predicate<JavaType> ordered) {
        return new SimpleModule("pbft-sets").setSerializerModifier(new BeanSerializerModifier() {
            @Override
            public JsonSerializer<?> modifyCollectionSerializer(
                    SerializationConfig config, CollectionType set, BeanDescription bean, JsonSerializer<?> standard) {
                if (!ordered.test(set) || !(standard instanceof ContextualSerializer)) {
                    return standard;
                }
                // The standard serializer of an EnumSet accepts no other collection.
                return new OrderedSetSerializer(
                        set,
                        set.isTypeOrSubTypeOf(EnumSet.class)
                                ? new CollectionSerializer(set.getContentType(), false, null, null)
                                : standard);
            }
        });
    }

    @Override
    public void serialize(Collection<?> set, JsonGenerator out, SerializerProvider provider) throws IOException {
        // Each element has its own generator, which does not know the depth of the set.
        Object outer = provider.getAttribute(OrderedSetSerializer.class);
        int depth =
                (outer == null ? 0 : (Integer) outer) + out.getOutputContext().getNestingDepth();
        JsonLimits.requireDepth(depth, DEPTH_MAX);
        provider.setAttribute(OrderedSetSerializer.class, depth);
        List<Bytes> elements = new ArrayList<>(set.size());
        ByteArrayOutputStream buffer = new MeteredJson();
        for (Object element : set) {
            buffer.reset();
            try (JsonGenerator single = out.getCodec().getFactory().createGenerator(buffer)) {
                standardSerializer.serialize(Collections.singletonList(element), single, provider);
            }
            elements.add(Bytes.copyOf(buffer.toByteArray(), 1, buffer.size() - 1)); // without the brackets
        }
        provider.setAttribute(OrderedSetSerializer.class, outer);
        Collections.sort(elements);
        out.writeStartArray();
        for (Bytes element : elements) {
            out.writeRawValue(element.toUtf8());
        }
        out.writeEndArray();
    }

    @Override
    public JsonSerializer<?> createContextual(SerializerProvider provider, @Nullable BeanProperty property)
            throws JsonMappingException {
        return new OrderedSetSerializer(type, provider.handleSecondaryContextualization(standardSerializer, property));
    }

    @Override
    protected ContainerSerializer<?> _withValueTypeSerializer(TypeSerializer types) {
        JsonSerializer<?> standard = standardSerializer;
        return standard instanceof ContainerSerializer<?> container
                ? new OrderedSetSerializer(type, container.withValueTypeSerializer(types))
                : this;
    }

    @Override
    public JavaType getContentType() {
        return type.getContentType();
    }

    @Override
    public @Nullable JsonSerializer<?> getContentSerializer() {
        return null;
    }

    @Override
    public boolean hasSingleElement(Collection<?> set) {
        return set.size() == 1;
    }

    @Override
    public boolean isEmpty(SerializerProvider provider, Collection<?> set) {
        return set.isEmpty();
    }
}
