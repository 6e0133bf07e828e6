package io.pbft.cli.gateway;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import io.pbft.cli.support.Json;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Service;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Converts between JSON and the bytes of a service. JSON is validated but never rewritten, so numbers keep their digits. */
final class Payloads {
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

    private Payloads() {}

    /** Returns the prefix of a service's operations and keys. The unnamed service has the empty name. */
    static Bytes prefix(String service) {
        return service.isEmpty() ? Bytes.EMPTY : Service.prefix(service);
    }

    /** Returns the size limit for the payload of an operation with this prefix. */
    static int bytesMax(Bytes prefix) {
        return Limits.OPERATION_BYTES_MAX - prefix.size();
    }

    /**
     * Returns the input without its byte order mark.
     *
     * @throws IllegalArgumentException unless the input is exactly one JSON value in UTF-8
     */
    static Bytes requireJson(Bytes input) {
        Bytes json = input.startsWith(BYTE_ORDER_MARK) ? input.slice(BYTE_ORDER_MARK.size(), input.size()) : input;
        Optional<String> problem =
                Json.tryDecodeUtf8(json).map(Payloads::syntaxError).orElse(Optional.of("it is not encoded in UTF-8"));
        if (problem.isPresent()) {
            throw new IllegalArgumentException("the operation is not valid JSON: " + problem.get());
        }
        return json;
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

    /** Stores bytes under {@code name} if they are JSON, else as {@code nameText} or {@code nameHex}. */
    static void put(ObjectNode document, String name, Bytes bytes, boolean alwaysHex) {
        Optional<String> text = alwaysHex ? Optional.empty() : Json.tryDecodeUtf8(bytes);
        if (text.isEmpty()) {
            document.put(name + "Hex", bytes.toHex());
        } else if (isEmbeddable(text.get())) {
            // Valid JSON has these characters only between tokens. A line break would end an event of a stream.
            String line = text.get().replace('\n', ' ').replace('\r', ' ').replace('\t', ' ');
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
    static String toLine(ObjectNode document) {
        return INVISIBLE
                .matcher(document.toString())
                .replaceAll(found -> found.group()
                        .chars()
                        .mapToObj(unit -> String.format(Locale.ROOT, "\\\\u%04x", unit))
                        .collect(Collectors.joining()));
    }
}
