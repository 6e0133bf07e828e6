package io.pbft.etcd.wire;

import com.fasterxml.jackson.core.Base64Variants;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the JSON of etcd's gateway: bytes are in base64, 64-bit numbers are strings, and default values
 * are omitted. Unknown fields are skipped.
 */
public final class GatewayJson {
    private static final JsonFactory FACTORY = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .build();

    private static final int NUMBER_CHARS_MAX = 32;

    private GatewayJson() {}

    /** Reads consecutive JSON objects from a request body. */
    public static final class Reader {
        private final JsonParser in;

        public Reader(byte[] body) {
            try {
                in = FACTORY.createParser(body);
            } catch (IOException e) {
                throw malformed(e);
            }
        }

        /**
         * Returns the next message, or null at the end of the body.
         *
         * @throws MalformedMessageException if the next value is not such a message
         */
        public <T> @Nullable T next(Class<T> type) {
            try {
                return in.nextToken() == null ? null : type.cast(readMessage(in, type, 0, new DecodeLimits()));
            } catch (IOException e) {
                throw malformed(e);
            }
        }
    }

    /** Writes a message. */
    public static void write(Object message, OutputStream target) {
        try (JsonGenerator out = FACTORY.createGenerator(target)) {
            out.disable(JsonGenerator.Feature.AUTO_CLOSE_TARGET);
            writeMessage(out, message.getClass(), message);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static MalformedMessageException malformed(IOException e) {
        return new MalformedMessageException("invalid JSON: "
                + (e instanceof JsonProcessingException json ? json.getOriginalMessage() : e.getMessage()));
    }

    private static Object readMessage(JsonParser in, Class<?> type, int depth, DecodeLimits limits) throws IOException {
        limits.count(type, depth);
        if (!in.hasToken(JsonToken.START_OBJECT)) {
            throw new MalformedMessageException("expected a JSON object for " + type.getSimpleName());
        }
        Schema schema = Schema.of(type);
        Schema.Builder builder = schema.builder();
        for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
            int index = schema.indexOf(name);
            if (in.nextToken() == JsonToken.VALUE_NULL || index < 0) {
                in.skipChildren();
                continue;
            }
            Field field = schema.field(index);
            if (!field.repeated()) {
                builder.add(index, readValue(in, field, depth, limits));
            } else if (in.hasToken(JsonToken.START_ARRAY)) {
                while (in.nextToken() != JsonToken.END_ARRAY) {
                    builder.add(index, readValue(in, field, depth, limits));
                }
            } else {
                throw field.invalidValueException();
            }
        }
        return builder.build();
    }

    private static Object readValue(JsonParser in, Field field, int depth, DecodeLimits limits) throws IOException {
        try {
            return switch (field.kind()) {
                case INT64 -> readNumber(in, field);
                case BOOL -> {
                    if (!in.currentToken().isBoolean()) {
                        throw field.invalidValueException();
                    }
                    yield in.getBooleanValue();
                }
                case ENUM ->
                    in.currentToken().isNumeric()
                            ? field.enumConstant(readNumber(in, field))
                            : enumConstantByName(readText(in, field), field);
                case BYTES ->
                    Bytes.wrap(Base64.getDecoder()
                            .decode(readText(in, field)
                                    .replace('-', '+')
                                    .replace('_', '/')
                                    .replace("\n", "")
                                    .replace("\r", "")));
                case STRING -> readText(in, field);
                case MESSAGE -> readMessage(in, field.type(), depth + 1, limits);
            };
        } catch (IllegalArgumentException | ArithmeticException e) {
            throw field.invalidValueException();
        }
    }

    /** Accepts a number or a string, also in forms such as 30.0 that some languages produce for integers. */
    private static long readNumber(JsonParser in, Field field) throws IOException {
        String text = in.currentToken().isNumeric() ? in.getText() : readText(in, field);
        if (text.length() > NUMBER_CHARS_MAX) {
            throw field.invalidValueException();
        }
        return new BigDecimal(text).longValueExact();
    }

    private static String readText(JsonParser in, Field field) throws IOException {
        if (!in.hasToken(JsonToken.VALUE_STRING)) {
            throw field.invalidValueException();
        }
        return in.getText();
    }

    private static Object enumConstantByName(String name, Field field) {
        for (Object constant : field.type().getEnumConstants()) {
            if (((Enum<?>) constant).name().equals(name)) {
                return constant;
            }
        }
        throw field.invalidValueException();
    }

    private static void writeMessage(JsonGenerator out, Class<?> type, Object message) throws IOException {
        Schema schema = Schema.of(type);
        @Nullable Object[] values = schema.values(message);
        out.writeStartObject();
        for (int i = 0; i < values.length; i++) {
            Object value = values[i];
            if (value == null) {
                continue;
            }
            Field field = schema.field(i);
            out.writeFieldName(field.name());
            if (field.repeated()) {
                out.writeStartArray();
                for (Object element : (List<?>) value) {
                    writeValue(out, field, element);
                }
                out.writeEndArray();
            } else {
                writeValue(out, field, value);
            }
        }
        out.writeEndObject();
    }

    private static void writeValue(JsonGenerator out, Field field, Object value) throws IOException {
        switch (field.kind()) {
            case INT64, ENUM, STRING -> out.writeString(value.toString());
            case BOOL -> out.writeBoolean((Boolean) value);
            case BYTES -> {
                byte[] bytes = ((Bytes) value).toByteArray();
                out.writeBinary(Base64Variants.MIME_NO_LINEFEEDS, bytes, 0, bytes.length);
            }
            case MESSAGE -> writeMessage(out, field.type(), value);
        }
    }
}
