package io.pbft.gateway;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import com.fasterxml.jackson.databind.util.RawValue;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Service;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Converts between JSON and the bytes of a service. JSON is never parsed into values, so numbers keep their digits. */
public final class Payloads {
    /** The form in which a caller wants results and event bodies. */
    public enum Style {
        JSON,
        /** JSON with each number in a string, for parsers that would round it. */
        QUOTED_NUMBERS,
        HEX
    }

    private static final Bytes BYTE_ORDER_MARK = Bytes.fromHex("efbbbf");
    private static final Pattern INVISIBLE = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");
    private static final JsonFactory PARSERS = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNumberLength(Integer.MAX_VALUE)
                    .maxNameLength(Integer.MAX_VALUE)
                    .build())
            .build();

    /** Jackson accepts some characters beyond ASCII as hexadecimal digits. */
    private static final Pattern INVALID_ESCAPE = Pattern.compile("\\\\u(?!\\p{XDigit}{4})");

    private static final String STRING = "\"(?:[^\"\\\\]++|\\\\.)*+\"";
    private static final String NUMBER = "-?(?:0|[1-9][0-9]*+)(?:\\.[0-9]++)?(?:[eE][-+]?[0-9]++)?";

    // These patterns also match whole strings, so that a search in valid JSON never starts inside one.
    private static final Pattern PLAIN_NUMBERS = Pattern.compile(STRING + "|(" + NUMBER + ")");
    private static final Pattern WRAPPED_NUMBERS = Pattern.compile(
            "\\{\\s*+\"\\$number\"\\s*+:\\s*+\"(" + NUMBER + ")\"\\s*+}|(\"\\$number\"\\s*+:)|" + STRING);

    private Payloads() {}

    /** Returns the prefix of a service's operations and keys. The unnamed service has the empty name. */
    public static Bytes prefix(String service) {
        return service.isEmpty() ? Bytes.EMPTY : Service.prefix(service);
    }

    /** Returns the size limit for the payload of an operation with this prefix. */
    public static int bytesMax(Bytes prefix) {
        return Limits.OPERATION_BYTES_MAX - prefix.size();
    }

    /**
     * Returns the input without its byte order mark.
     *
     * @throws IllegalArgumentException unless the input is exactly one JSON value in UTF-8
     */
    public static Bytes requireJson(Bytes input) {
        return requireJson(input, "the operation");
    }

    private static Bytes requireJson(Bytes input, String subject) {
        Bytes json = input.startsWith(BYTE_ORDER_MARK) ? input.slice(BYTE_ORDER_MARK.size(), input.size()) : input;
        Optional<String> problem =
                Json.tryDecodeUtf8(json).map(Payloads::syntaxError).orElse(Optional.of("it is not encoded in UTF-8"));
        if (problem.isPresent()) {
            throw new IllegalArgumentException(subject + " is not valid JSON: " + problem.get());
        }
        return json;
    }

    /**
     * Replaces each object such as <code>{"$number":"1.10"}</code> in valid JSON with its number.
     *
     * @throws IllegalArgumentException if a field {@code $number} has any other form
     */
    static Bytes unwrapNumbers(Bytes json) {
        return Bytes.utf8(WRAPPED_NUMBERS.matcher(json.toUtf8()).replaceAll(found -> {
            if (found.group(2) != null) {
                throw new IllegalArgumentException(
                        "$number must be the only field of its object, and a string that contains a JSON number");
            }
            return found.group(1) == null ? "$0" : "$1";
        }));
    }

    /**
     * Inserts the field {@code "type"} at the start of an object.
     *
     * @throws IllegalArgumentException unless the input is a JSON object
     */
    static Bytes withType(String type, Bytes input) {
        String json = requireJson(input).toUtf8().strip();
        if (!json.startsWith("{")) {
            throw new IllegalArgumentException("the operation must be a JSON object, because the path names its type");
        }
        String rest = json.substring(1).strip();
        return Bytes.utf8("{\"type\":" + TextNode.valueOf(type) + (rest.equals("}") ? "" : ",") + rest);
    }

    private static Optional<String> syntaxError(String text) {
        if (INVALID_ESCAPE.matcher(text.replace("\\\\", "_")).find()) {
            return Optional.of("a Unicode escape needs four hexadecimal digits");
        }
        try (JsonParser parser = PARSERS.createParser(text)) {
            if (parser.nextToken() == null) {
                return Optional.of("it is empty");
            }
            parser.skipChildren().finishToken();
            return parser.nextToken() == null ? Optional.empty() : Optional.of("it contains more than one value");
        } catch (JsonProcessingException e) {
            JsonLocation at = e.getLocation();
            return Optional.of(
                    at == null
                            ? "it is nested too deeply"
                            : "there is a syntax error in line " + at.getLineNr() + " near column " + at.getColumnNr());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns the fields of a JSON object, in a form in which values are equal if they differ only in white space and escapes.
     *
     * @throws IllegalArgumentException unless the input is one JSON value whose own fields have different names
     */
    public static Map<String, String> fields(Bytes input) {
        Map<String, String> fields = new LinkedHashMap<>();
        try (JsonParser parser =
                PARSERS.createParser(requireJson(input, "the file").toUtf8())) {
            parser.nextToken();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                StringJoiner value = new StringJoiner(" ");
                do {
                    JsonToken token = parser.nextToken();
                    boolean isText = token == JsonToken.VALUE_STRING || token == JsonToken.FIELD_NAME;
                    value.add(isText ? TextNode.valueOf(parser.getText()).toString() : parser.getText());
                } while (parser.getParsingContext().getNestingDepth() > 1);
                if (fields.put(name, value.toString()) != null) {
                    throw new IllegalArgumentException("it repeats the field " + name);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return fields;
    }

    /** Stores bytes under {@code name} if they are JSON, else as {@code nameText} or {@code nameHex}. */
    static void put(ObjectNode document, String name, Bytes bytes, Style style) {
        Optional<String> text = style == Style.HEX ? Optional.empty() : Json.tryDecodeUtf8(bytes);
        if (text.isEmpty()) {
            document.put(name + "Hex", bytes.toHex());
        } else if (isEmbeddable(text.get())) {
            // Valid JSON has these characters only between tokens. A line break would end an event of a stream.
            String line = text.get().replace('\n', ' ').replace('\r', ' ').replace('\t', ' ');
            if (style == Style.QUOTED_NUMBERS) {
                line = PLAIN_NUMBERS.matcher(line).replaceAll(found -> found.group(1) == null ? "$0" : "\"$1\"");
                document.put("numbers", "string");
            }
            document.putRawValue(name, new RawValue(line));
        } else {
            document.put(name + "Text", text.get());
        }
    }

    /** A text such as "42\n" is valid JSON, but its white space may be significant. */
    private static boolean isEmbeddable(String text) {
        String value = text.strip();
        return (value.length() == text.length() || value.startsWith("{") || value.startsWith("["))
                && syntaxError(text).isEmpty();
    }

    /** Serializes a document on one line, and escapes the characters that could control a terminal. */
    public static String toLine(ObjectNode document) {
        return INVISIBLE
                .matcher(document.toString())
                .replaceAll(found -> found.group()
                        .chars()
                        .mapToObj(unit -> String.format(Locale.ROOT, "\\\\u%04x", unit))
                        .collect(Collectors.joining()));
    }
}
