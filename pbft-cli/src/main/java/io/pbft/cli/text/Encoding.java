package io.pbft.cli.text;

import io.pbft.crypto.Bytes;
import java.util.Base64;

/** Encodings for keys and values in arguments and output. */
public enum Encoding {
    TEXT,
    HEX,
    BASE64;

    /**
     * Decodes {@code word}.
     *
     * @throws IllegalArgumentException if it is not valid in this encoding
     */
    public Bytes read(String word) {
        return switch (this) {
            case TEXT -> ArgumentBytes.bytes(word);
            case HEX -> hex(ArgumentBytes.shown(word));
            case BASE64 -> base64(ArgumentBytes.shown(word));
        };
    }

    /** Encodes {@code bytes}. This is the inverse of {@link #read}. */
    public String write(Bytes bytes) {
        return switch (this) {
            case TEXT -> ArgumentBytes.of(bytes);
            case HEX -> bytes.toHex();
            case BASE64 -> Base64.getEncoder().encodeToString(bytes.toByteArray());
        };
    }

    private static Bytes hex(String word) {
        String digits = word.startsWith("0x") ? word.substring(2) : word;
        try {
            return Bytes.fromHex(digits.toLowerCase(java.util.Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "expected an even number of hexadecimal digits, found \"" + shorten(word) + "\"", e);
        }
    }

    private static Bytes base64(String word) {
        try {
            boolean url = word.indexOf('-') >= 0 || word.indexOf('_') >= 0;
            return Bytes.wrap((url ? Base64.getUrlDecoder() : Base64.getDecoder()).decode(word));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("expected Base64, found \"" + shorten(word) + "\"", e);
        }
    }

    private static String shorten(String word) {
        return word.length() <= 60 ? word : word.substring(0, 60) + "...";
    }
}
