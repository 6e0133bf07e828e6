package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Json;
import io.pbft.cli.text.Encoding;
import io.pbft.crypto.Bytes;
import picocli.CommandLine.Option;

/** How keys and values are written on the command line and in what is printed. */
final class DataOptions {
    @Option(
            names = "--encoding",
            paramLabel = "text|hex|base64",
            defaultValue = "text",
            description = "How keys and values are written, as arguments and in the output (${DEFAULT-VALUE}).")
    private Encoding encoding;

    Encoding encoding() {
        return encoding;
    }

    /** @throws IllegalArgumentException when {@code word} is not written as announced, with its name */
    Bytes read(String name, String word) {
        try {
            return encoding.read(word);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(name + ": " + e.getMessage() + " (--encoding " + word() + ")", e);
        }
    }

    /** Puts {@code bytes} into a document as asked for; where nothing was, as text if they are one. */
    void put(ObjectNode object, String name, Bytes bytes) {
        switch (encoding) {
            case TEXT -> Json.put(object, name, bytes);
            case HEX -> object.put(name + "Hex", encoding.write(bytes));
            case BASE64 -> object.put(name + "Base64", encoding.write(bytes));
        }
    }

    /** For a sentence: quoted text, or what was asked for. */
    String show(Bytes bytes) {
        return encoding == Encoding.TEXT ? Json.show(bytes) : encoding.write(bytes);
    }

    private String word() {
        return encoding.name().toLowerCase(java.util.Locale.ROOT);
    }
}
