package io.pbft.client.admin.internal.review;

import io.pbft.crypto.Bytes;
import java.util.HexFormat;

/** Reduces the text of a review to printable ASCII, so that no value can hide or imitate other text. */
public final class AsciiText {
    private AsciiText() {}

    public static String escape(String text) {
        return escape(Bytes.utf8(text), "");
    }

    /** Quotes an arbitrary value. Spaces are escaped too, so that the value cannot imitate a line when a terminal wraps it. */
    public static String quote(Bytes value) {
        return '"' + escape(value, " \\").replace("\"", "\\\"") + '"';
    }

    private static String escape(Bytes text, String reserved) {
        StringBuilder escaped = new StringBuilder();
        for (byte b : text.toByteArray()) {
            boolean plain = b >= ' ' && b <= '~' && reserved.indexOf(b) < 0;
            escaped.append(
                    plain ? Character.toString(b) : "\\x" + HexFormat.of().toHexDigits(b));
        }
        return escaped.toString();
    }
}
