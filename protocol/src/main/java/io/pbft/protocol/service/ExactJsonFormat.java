package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JavaType;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The JSON dialect of {@link Format#exactJson}. Thread-safe, and as unchangeable as {@link JsonFormat}.
 *
 * <p>Decoding tokenizes the input once, into maps, lists and {@link Leaf}s. The codec then checks and converts each node in
 * one visit, so the position of a {@code "type"} field costs nothing.
 */
record ExactJsonFormat<T>(String name, ExactCodecs.Codec codec, boolean tolerant) implements Format<T> {
    private static final JsonFactory PARSERS = JsonLimits.factory(EvolvingJsonFormat.DEPTH_MAX, Integer.MAX_VALUE);

    private static final String SYNTAX = EvolvingJsonFormat.SYNTAX + " It must not have an unpaired surrogate.";

    /** A token with its original text, so that no number is rounded before its type is known. */
    record Leaf(JsonToken token, String text) {}

    static <T> ExactJsonFormat<T> of(Class<T> type, boolean tolerant) {
        return of(RecordAccess.newTypeFactory().constructType(type), tolerant);
    }

    static <T> ExactJsonFormat<T> of(JavaType type, boolean tolerant) {
        String name = type.getRawClass().getSimpleName();
        return new ExactJsonFormat<>(name, new ExactCodecs(tolerant).codec(type, name), tolerant);
    }

    @Override
    public Bytes encode(@Nullable T value) {
        StringBuilder out = new StringBuilder();
        try {
            codec.writer().write(value, out, 0);
        } catch (ExactCodecs.Mismatch e) {
            throw new IllegalArgumentException("Cannot encode " + name + ". " + e.getMessage(), e);
        }
        return Bytes.utf8(out.toString());
    }

    @Override
    @SuppressWarnings({"unchecked", "NullAway"}) // The codec was built for T, and returns null only for Void.
    public T decode(Bytes bytes) {
        try (JsonParser in = PARSERS.createParser(EvolvingJsonFormat.text(bytes))) {
            Object tree = read(in, in.nextToken());
            if (in.nextToken() != null) {
                throw new IOException("There is a second value.");
            }
            return (T) codec.reader().read(tree);
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot decode " + name + ". The input must be " + SYNTAX, e);
        } catch (ExactCodecs.Mismatch e) {
            throw new IllegalArgumentException("Cannot decode " + name + ". " + e.getMessage(), e);
        }
    }

    private static Object read(JsonParser in, @Nullable JsonToken token) throws IOException {
        if (token == JsonToken.START_OBJECT) {
            Map<String, Object> fields = new LinkedHashMap<>();
            while (in.nextToken() != JsonToken.END_OBJECT) {
                if (fields.put(text(in), read(in, in.nextToken())) != null) {
                    throw new IOException("A field is repeated.");
                }
            }
            return fields;
        } else if (token == JsonToken.START_ARRAY) {
            List<Object> elements = new ArrayList<>();
            while (in.nextToken() != JsonToken.END_ARRAY) {
                elements.add(read(in, in.currentToken()));
            }
            return elements;
        } else if (token == null || (token.isNumeric() && !EvolvingJsonFormat.isWithinLimits(in.getText()))) {
            throw new IOException("A value is missing, or a number is too long.");
        }
        return new Leaf(token, text(in));
    }

    /** Some versions of Jackson reject unpaired surrogates themselves, so they must count as a syntax error. */
    private static String text(JsonParser in) throws IOException {
        String text = in.getText();
        if (!ExactScalar.isWellFormed(text)) {
            throw new IOException("A surrogate is unpaired.");
        }
        return text;
    }
}
