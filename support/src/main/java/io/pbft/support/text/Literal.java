package io.pbft.support.text;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.util.HexFormat;

/**
 * Formats untrusted data so that no two values look alike, and so that a value cannot imitate the text around it. A
 * literal is printable ASCII, is never shortened, and shows where it ends. It never contains two adjacent spaces, which
 * separate the fields of a listing and which a browser would collapse.
 */
public final class Literal {
    private static final JsonFactory JSON = new JsonFactory();

    private Literal() {}

    /** Returns a JSON object or array without quotes, other UTF-8 text in quotes, and anything else in hexadecimal. */
    public static String of(Bytes data) {
        String text = data.toUtf8();
        if (!Bytes.utf8(text).equals(data)) {
            return "0x" + data.toHex();
        }
        return of(text);
    }

    public static String of(String text) {
        return isJson(text) ? escape(text, "") : '"' + escape(text, "\"\\") + '"';
    }

    /** The escapes are invalid in JSON, so they cannot be confused with the content of a document. */
    private static String escape(String text, String reserved) {
        StringBuilder out = new StringBuilder(text.length());
        int previous = 0;
        for (int c : text.codePoints().toArray()) {
            if (c > 0x7f) {
                out.append("\\u{").append(Integer.toHexString(c)).append('}');
            } else if (c < ' ' || c == 0x7f || (c == ' ' && previous == ' ')) {
                out.append("\\x").append(HexFormat.of().toHexDigits((byte) c));
            } else {
                out.append(reserved.indexOf(c) < 0 ? "" : "\\").append((char) c);
            }
            previous = c;
        }
        return out.toString();
    }

    private static boolean isJson(String text) {
        if (!(text.startsWith("{") && text.endsWith("}")) && !(text.startsWith("[") && text.endsWith("]"))) {
            return false;
        }
        try (JsonParser parser = JSON.createParser(text)) {
            parser.nextToken();
            return parser.skipChildren().nextToken() == null;
        } catch (IOException e) {
            return false;
        }
    }
}
