package io.pbft.cli.backup;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;

/**
 * Decodes JSON text in UTF-8 or UTF-16, with or without a byte order mark, and rejects invalid bytes.
 *
 * <p>Unlike {@link java.io.InputStreamReader}, it returns all characters that precede an invalid byte before it throws,
 * so the caller can report the correct line. Jackson's own decoders accept overlong UTF-8 and replace invalid UTF-16.
 */
final class UnicodeReader extends Reader {
    private static final int BUFFER_BYTES = 1 << 16;

    private final InputStream in;
    private final ByteBuffer bytes = ByteBuffer.allocate(BUFFER_BYTES).flip();
    private final CharBuffer chars = CharBuffer.allocate(BUFFER_BYTES).flip();
    private final CharsetDecoder decoder;
    private boolean endOfInput;

    UnicodeReader(InputStream in) throws IOException {
        this.in = in;
        while (bytes.remaining() < 3 && !endOfInput) {
            fill();
        }
        this.decoder = detectCharset().newDecoder();
    }

    /** JSON starts with an ASCII character, so a zero byte reveals UTF-16 even without a byte order mark. */
    private Charset detectCharset() {
        if (bytes.remaining() < 2) {
            return StandardCharsets.UTF_8;
        }
        int start = Short.toUnsignedInt(bytes.getShort(0));
        if (start == 0xfeff || start == 0xfffe) {
            return StandardCharsets.UTF_16;
        }
        if (start == 0xefbb && bytes.remaining() > 2 && bytes.get(2) == (byte) 0xbf) {
            bytes.position(3);
            return StandardCharsets.UTF_8;
        }
        if (bytes.get(0) == 0) {
            return StandardCharsets.UTF_16BE;
        }
        return bytes.get(1) == 0 ? StandardCharsets.UTF_16LE : StandardCharsets.UTF_8;
    }

    Charset charset() {
        return decoder.charset();
    }

    @Override
    public int read(char[] target, int offset, int length) throws IOException {
        while (!chars.hasRemaining()) {
            CoderResult result = decoder.decode(bytes, chars.clear(), endOfInput);
            if (chars.flip().hasRemaining()) {
                break;
            }
            if (result.isError()) {
                result.throwException();
            }
            if (endOfInput) {
                return -1;
            }
            fill();
        }
        int count = Math.min(length, chars.remaining());
        chars.get(target, offset, count);
        return count;
    }

    private void fill() throws IOException {
        bytes.compact();
        int count = in.read(bytes.array(), bytes.position(), bytes.remaining());
        endOfInput = count < 0;
        bytes.position(bytes.position() + Math.max(0, count)).flip();
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
