package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The JSON dialect whose records may gain optional components. Thread-safe, and as unchangeable as {@link JsonFormat}.
 *
 * <p>This class and {@link JsonSchema} decide which input is valid and report the first fault. Jackson binds only input
 * that has passed, so its coercions, default limits and order of checks do not reach replicated results.
 */
final class EvolvingJsonFormat<T> implements Format<T> {
    static final int DEPTH_MAX = 128;
    private static final int NUMBER_CHARS_MAX = 500;

    /** JDK versions disagree on the largest exponent of a BigDecimal. */
    private static final Pattern LONG_EXPONENT = Pattern.compile("[eE][+-]?[0-9]{4}");

    /** Jackson accepts some characters beyond ASCII as hexadecimal digits, and a later version may not. */
    private static final Pattern INVALID_ESCAPE = Pattern.compile("\\\\u(?!\\p{XDigit}{4})");

    static final String SYNTAX =
            "one JSON value in UTF-8, with no repeated field, at most " + DEPTH_MAX + " levels, and numbers of at most "
                    + NUMBER_CHARS_MAX + " characters whose exponent has at most 3 digits.";

    private final String typeName;
    private final boolean tolerant;
    private final JsonMapper mapper;
    private final JsonSchema schema;
    private final JsonFormat<T> binding;

    EvolvingJsonFormat(Class<T> type, boolean tolerant) {
        JsonMapper.Builder builder = JsonFormat.canonicalMapper(JsonLimits.factory(DEPTH_MAX, Integer.MAX_VALUE))
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .disable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .addModule(JsonRecords.omitEmptyComponents());
        Map<Class<?>, List<Class<?>>> sealedTypes = JsonFormat.addSealedTypes(builder, type);
        this.typeName = type.getSimpleName();
        this.tolerant = tolerant;
        this.mapper = builder.build();
        this.schema = new JsonSchema(type, sealedTypes, tolerant);
        this.binding = new JsonFormat<>(type, mapper, true);
    }

    boolean isTolerant() {
        return tolerant;
    }

    @Override
    public Bytes encode(T value) {
        Bytes bytes = binding.encode(value);
        try {
            // A value beyond the limits could be stored but never read. Only a map can repeat a field.
            if (schema.hasMaps() || !isPlain(bytes)) {
                checkedText(bytes);
            }
            return bytes;
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot encode " + typeName + ". The output must be " + SYNTAX, e);
        }
    }

    @Override
    public T decode(Bytes bytes) {
        String text;
        JsonNode tree;
        try {
            text = isPlain(bytes) ? bytes.toUtf8() : checkedText(bytes);
            // Reading the tree checks the syntax too.
            tree = mapper.readTree(text);
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot decode " + typeName + ". The input must be " + SYNTAX, e);
        }
        schema.check(tree);
        // The tree has rounded its numbers to doubles, so bind the original input.
        return binding.bind(text);
    }

    /** Returns true only for ASCII without escapes that cannot exceed a limit, even if its strings were tokens. */
    private static boolean isPlain(Bytes bytes) {
        int containers = 0;
        int digits = 0;
        boolean exponent = false;
        for (int i = 0; i < bytes.size(); i++) {
            byte next = bytes.get(i);
            if (next >= '0' && next <= '9') {
                // A number has an integer part, a fraction and a few other characters.
                if (++digits > (exponent ? 3 : NUMBER_CHARS_MAX / 3)) {
                    return false;
                }
            } else if (next < 0 || next == '\\' || ((next == '{' || next == '[') && ++containers >= DEPTH_MAX)) {
                return false;
            } else {
                digits = 0;
                exponent = next == 'e' || next == 'E' || (exponent && (next == '+' || next == '-'));
            }
        }
        return true;
    }

    /** Returns the text without a byte order mark, after checking its UTF-8 and its Unicode escapes. */
    static String text(Bytes bytes) throws IOException {
        String decoded = StandardCharsets.UTF_8
                .newDecoder()
                .decode(ByteBuffer.wrap(bytes.toByteArray()))
                .toString();
        String text = decoded.startsWith("\uFEFF") ? decoded.substring(1) : decoded;
        if (text.contains("\\u")
                && INVALID_ESCAPE.matcher(text.replace("\\\\", "_")).find()) {
            throw new IOException("A Unicode escape is invalid.");
        }
        return text;
    }

    static boolean isWithinLimits(String number) {
        return number.length() <= NUMBER_CHARS_MAX
                && !LONG_EXPONENT.matcher(number).find();
    }

    /** Returns the {@link #text}, after checking its syntax and limits. */
    private String checkedText(Bytes bytes) throws IOException {
        String text = text(bytes);
        try (JsonParser parser = mapper.createParser(text)) {
            while (parser.nextToken() != null) {
                if (parser.currentToken().isNumeric() && !isWithinLimits(parser.getText())) {
                    throw new IOException("A number is too long.");
                }
            }
        }
        return text;
    }
}
