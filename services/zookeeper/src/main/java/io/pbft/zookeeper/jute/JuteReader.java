package io.pbft.zookeeper.jute;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Decodes Jute. Numbers are big-endian. Strings, buffers and lists start with a 32-bit length, which is -1 for null.
 *
 * <p>Null strings and lists are returned as empty, because no request depends on the difference. Each length is checked
 * against the remaining input before memory is allocated. Not thread-safe.
 */
public final class JuteReader {
    /** Signals that the input is truncated or contains an impossible length, or that a reply is too large. */
    public static final class Malformed extends RuntimeException {
        private static final long serialVersionUID = 1L;

        Malformed(String message) {
            super(message, null, false, false);
        }
    }

    private final byte[] source;
    private int position;

    public JuteReader(byte[] source) {
        this.source = source;
    }

    public int remaining() {
        return source.length - position;
    }

    public boolean bool() {
        require(1);
        return source[position++] != 0;
    }

    public int i32() {
        require(Integer.BYTES);
        int value = 0;
        for (int i = 0; i < Integer.BYTES; i++) {
            value = (value << Byte.SIZE) | (source[position++] & 0xff);
        }
        return value;
    }

    public long i64() {
        long high = i32();
        return (high << Integer.SIZE) | (i32() & 0xffff_ffffL);
    }

    public String string() {
        int length = readLength(1);
        String text = new String(source, position, length, StandardCharsets.UTF_8);
        position += length;
        return text;
    }

    /** Reads a buffer, and returns empty if it is null. */
    public Optional<Bytes> buffer() {
        int length = i32();
        if (length < 0) {
            return Optional.empty();
        }
        require(length);
        Bytes content = Bytes.wrap(Arrays.copyOfRange(source, position, position + length));
        position += length;
        return Optional.of(content);
    }

    public List<String> strings() {
        int count = readLength(Integer.BYTES);
        List<String> strings = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            strings.add(string());
        }
        return strings;
    }

    public List<Acl> acl() {
        int count = readLength(3 * Integer.BYTES);
        List<Acl> acl = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            acl.add(new Acl(i32(), new Id(string(), string())));
        }
        return acl;
    }

    /** Reads the length of a sequence whose elements have at least {@code elementBytes} each. Null has the length 0. */
    private int readLength(int elementBytes) {
        int length = i32();
        if (length > remaining() / elementBytes) {
            throw new Malformed("length " + length + " exceeds the remaining " + remaining() + " bytes");
        }
        return Math.max(0, length);
    }

    private void require(int bytes) {
        if (remaining() < bytes) {
            throw new Malformed("expected " + bytes + " more bytes, but found " + remaining());
        }
    }
}
