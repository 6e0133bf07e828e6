package io.pbft.support.text;

import io.pbft.crypto.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;

/**
 * Converts arbitrary bytes to a string and back without loss, so that a command can print them through a writer.
 * Valid UTF-8 is decoded normally. Each invalid byte becomes the unpaired low surrogate 0xDC00 plus its value, as in
 * Python's "surrogateescape". Stateless and thread-safe.
 */
public final class ArgumentBytes {
    private static final char ESCAPE_FIRST = 0xDC00;
    private static final char ESCAPE_LAST = 0xDCFF;
    static final char ESCAPED_DASH = (char) (ESCAPE_FIRST + '-');

    private ArgumentBytes() {}

    /** Decodes {@code bytes}, escaping any that are not valid UTF-8. */
    public static String toEscapedString(Bytes bytes) {
        CharsetDecoder decoder = StandardCharsets.UTF_8
                .newDecoder()
                .onMalformedInput(CodingErrorAction.REPORT)
                .onUnmappableCharacter(CodingErrorAction.REPORT);
        ByteBuffer in = ByteBuffer.wrap(bytes.toByteArray());
        CharBuffer out = CharBuffer.allocate(in.remaining());
        while (true) {
            CoderResult result = decoder.decode(in, out, true);
            if (!result.isError()) {
                return out.flip().toString();
            }
            for (int i = 0; i < result.length(); i++) {
                out.put((char) (ESCAPE_FIRST + (in.get() & 0xff)));
            }
            decoder.reset();
        }
    }

    /** Encodes {@code words} as UTF-8, restoring escaped bytes. */
    public static Bytes toBytes(String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream(words.length());
        int from = 0;
        for (int i = 0; i < words.length(); i++) {
            if (isEscape(words, i)) {
                out.writeBytes(words.substring(from, i).getBytes(StandardCharsets.UTF_8));
                out.write(words.charAt(i) - ESCAPE_FIRST);
                from = i + 1;
            }
        }
        out.writeBytes(words.substring(from).getBytes(StandardCharsets.UTF_8));
        return Bytes.wrap(out.toByteArray());
    }

    private static boolean isEscape(String words, int i) {
        char c = words.charAt(i);
        return c >= ESCAPE_FIRST && c <= ESCAPE_LAST && (i == 0 || !Character.isHighSurrogate(words.charAt(i - 1)));
    }

    /**
     * Escapes a leading dash, so that the parser does not read {@code -hello} as {@code -h} followed by more options.
     * {@link #unescapeDash} and {@link #toBytes} restore the dash.
     */
    public static String escapeDash(String word) {
        return ESCAPED_DASH + word.substring(1);
    }

    /** Restores an escaped leading dash. */
    public static String unescapeDash(String word) {
        return !word.isEmpty() && word.charAt(0) == ESCAPED_DASH ? "-" + word.substring(1) : word;
    }
}
