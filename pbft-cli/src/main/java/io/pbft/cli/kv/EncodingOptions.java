package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.text.Encoding;
import io.pbft.crypto.Bytes;
import io.pbft.support.text.Json;
import picocli.CommandLine.Option;

/** The encoding of keys and values in arguments and output. */
final class EncodingOptions {
    @Option(
            names = "--encoding",
            paramLabel = "text|hex|base64",
            defaultValue = "text",
            description = "Encoding of keys and values in arguments and output (${DEFAULT-VALUE}).")
    private Encoding encoding;

    Encoding encoding() {
        return encoding;
    }

    /**
     * @throws IllegalArgumentException if {@code word} is not valid in the selected encoding; the message includes
     *     {@code name}
     */
    Bytes decodeArgument(String name, String word) {
        try {
            return encoding.decode(word);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    name + ": " + e.getMessage() + " (--encoding " + encodingName() + ")", e);
        }
    }

    /**
     * Adds {@code bytes} to a JSON object in the selected encoding. The text encoding uses hexadecimal for binary data.
     */
    void putEncoded(ObjectNode object, String name, Bytes bytes) {
        switch (encoding) {
            case TEXT -> Json.putTextOrHex(object, name, bytes);
            case HEX -> object.put(name + "Hex", encoding.encode(bytes));
            case BASE64 -> object.put(name + "Base64", encoding.encode(bytes));
        }
    }

    /** Formats bytes for a message, as quoted text or in the selected encoding. */
    String formatForMessage(Bytes bytes) {
        return encoding == Encoding.TEXT ? Json.quoteForTerminal(bytes) : encoding.encode(bytes);
    }

    private String encodingName() {
        return encoding.name().toLowerCase(java.util.Locale.ROOT);
    }
}
