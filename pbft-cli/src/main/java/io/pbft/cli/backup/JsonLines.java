package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.text.Encoding;
import io.pbft.crypto.Bytes;
import io.pbft.support.text.Json;

/**
 * Formats an entry as one line of JSON: {@code {"key":"greeting","value":"hello"}}. Data that is not UTF-8 is encoded
 * in Base64 and stored in {@code keyBase64} or {@code valueBase64}.
 */
final class JsonLines {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final String BASE64_SUFFIX = "Base64";

    private JsonLines() {}

    static String formatEntry(Bytes key, Bytes value) {
        ObjectNode line = MAPPER.createObjectNode();
        put(line, "key", key);
        put(line, "value", value);
        return Json.escapeDelCharacter(line.toString());
    }

    private static void put(ObjectNode line, String name, Bytes bytes) {
        Json.tryDecodeUtf8(bytes)
                .ifPresentOrElse(
                        text -> line.put(name, text),
                        () -> line.put(name + BASE64_SUFFIX, Encoding.BASE64.encode(bytes)));
    }
}
