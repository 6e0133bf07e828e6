package io.pbft.cli.text;

import io.pbft.crypto.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;

/**
 * Any bytes as a string, and back, without loss. What is UTF-8 is its text. A byte that is not stands as a lone low
 * surrogate, 0xDC00 and its value, which no text contains (Python: "surrogateescape"). So words go through the parser of the
 * command line as strings, and none loses a byte on its way. Stateless and thread-safe.
 */
public final class Words {
    private static final char ESCAPE = 0xDC00;
    private static final char ESCAPE_LAST = 0xDCFF;

    private Words() {}

    /** The string that stands for {@code bytes}. */
    public static String of(Bytes bytes) {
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
                out.put((char) (ESCAPE + (in.get() & 0xff)));
            }
            decoder.reset();
        }
    }

    /** The bytes that {@code words} stand for: in UTF-8 what is text, and what was escaped as it was. */
    public static Bytes bytes(String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream(words.length());
        int from = 0;
        for (int i = 0; i < words.length(); i++) {
            if (isEscape(words, i)) {
                out.writeBytes(words.substring(from, i).getBytes(StandardCharsets.UTF_8));
                out.write(words.charAt(i) - ESCAPE);
                from = i + 1;
            }
        }
        out.writeBytes(words.substring(from).getBytes(StandardCharsets.UTF_8));
        return Bytes.wrap(out.toByteArray());
    }

    private static boolean isEscape(String words, int i) {
        char c = words.charAt(i);
        return c >= ESCAPE && c <= ESCAPE_LAST && (i == 0 || !Character.isHighSurrogate(words.charAt(i - 1)));
    }

    /**
     * Hides the dash of a word that begins with one and can be no option, from a parser that would take {@code -hello} for
     * {@code -h} and more. {@link #shown} brings it back, and so does {@link #bytes}.
     */
    static String hideDash(String word) {
        return (char) (ESCAPE + '-') + word.substring(1);
    }

    /** {@code word} with a hidden dash back in its place. */
    public static String shown(String word) {
        return !word.isEmpty() && word.charAt(0) == ESCAPE + '-' ? "-" + word.substring(1) : word;
    }
}
