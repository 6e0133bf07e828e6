package io.pbft.crypto.io;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;

/** Decodes the text files that users supply. JSON does not need this class, because Jackson reads it from bytes. */
public final class TextFiles {
    private TextFiles() {}

    /** Decodes UTF-8 with or without a byte order mark, and the UTF-16 with a mark that PowerShell writes. */
    public static String decode(byte[] content) {
        // The marks of UTF-16 start with FE or FF, which never occur in UTF-8.
        boolean isUtf16 = content.length > 0 && (content[0] & 0xfe) == 0xfe;
        return new String(content, isUtf16 ? UTF_16 : UTF_8).replaceFirst("^\uFEFF", "");
    }
}
