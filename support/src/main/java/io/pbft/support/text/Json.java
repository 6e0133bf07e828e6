package io.pbft.support.text;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** Helpers for {@code --json} output. */
public final class Json {
    private static final ObjectMapper MAPPER = new ObjectMapper();

    private Json() {}

    public static ObjectNode object() {
        return MAPPER.createObjectNode();
    }

    /** Parses a trusted document that this process produced. */
    public static ObjectNode parse(String document) {
        try {
            return (ObjectNode) MAPPER.readTree(document);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot parse generated JSON", e);
        }
    }

    public static void print(PrintWriter out, ObjectNode document) {
        try {
            out.println(escapeDelCharacter(MAPPER.writeValueAsString(document)));
            out.flush();
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize JSON", e);
        }
    }

    /** Escapes DEL, which Jackson writes as is and which a terminal would be shown in a form that is not JSON. */
    public static String escapeDelCharacter(String json) {
        return json.replace("\177", "\\u007f");
    }

    /**
     * Stores {@code bytes} as text under {@code name} if they are valid UTF-8, and otherwise in hexadecimal under
     * {@code nameHex}.
     */
    public static void putTextOrHex(ObjectNode object, String name, Bytes bytes) {
        Optional<String> text = tryDecodeUtf8(bytes);
        if (text.isPresent()) {
            object.put(name, text.get());
        } else {
            object.put(name + "Hex", bytes.toHex());
        }
    }

    /** Decodes {@code bytes} as UTF-8, or returns empty if they are invalid. */
    public static Optional<String> tryDecodeUtf8(Bytes bytes) {
        try {
            return Optional.of(StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes.toByteArray()))
                    .toString());
        } catch (CharacterCodingException e) {
            return Optional.empty();
        }
    }

    /** Formats bytes for people, as quoted text on one line with escapes, or in hexadecimal if they are not UTF-8. */
    public static String quoteForTerminal(Bytes bytes) {
        return TerminalText.escapeLine(
                tryDecodeUtf8(bytes).map(text -> '"' + text + '"').orElse("0x" + bytes.toHex()));
    }
}
