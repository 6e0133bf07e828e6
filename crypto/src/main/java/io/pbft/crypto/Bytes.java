package io.pbft.crypto;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * An immutable string of bytes: what operations, results, keys and values are made of. Ordered as unsigned bytes,
 * lexicographically, a prefix before what it is a prefix of. Thread-safe.
 *
 * <p>It may be a part of a larger one, and then share its memory: see {@link #slice} and {@link #view}.
 */
public final class Bytes implements Comparable<Bytes> {
    public static final Bytes EMPTY = new Bytes(new byte[0]);

    private static final VarHandle I64 = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle I32 = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

    /** Nobody writes to it any more. */
    private final byte[] bytes;

    private final int start;
    private final int size;

    private Bytes(byte[] bytes) {
        this(bytes, 0, bytes.length);
    }

    private Bytes(byte[] bytes, int start, int size) {
        this.bytes = bytes;
        this.start = start;
        this.size = size;
    }

    public static Bytes copyOf(byte[] source) {
        return source.length == 0 ? EMPTY : new Bytes(source.clone());
    }

    public static Bytes copyOf(byte[] source, int from, int to) {
        return from == to ? EMPTY : new Bytes(Arrays.copyOfRange(source, from, to));
    }

    /** Takes {@code bytes} over without copying it: the caller never writes to it again. */
    public static Bytes wrap(byte[] bytes) {
        return bytes.length == 0 ? EMPTY : new Bytes(bytes);
    }

    public static Bytes utf8(String text) {
        return wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    /** @throws IllegalArgumentException when {@code hex} is not an even number of hexadecimal digits */
    public static Bytes fromHex(String hex) {
        return wrap(HexFormat.of().parseHex(hex));
    }

    public int size() {
        return size;
    }

    public boolean isEmpty() {
        return size == 0;
    }

    /** @throws ArrayIndexOutOfBoundsException when there is none: what state machines throw is a part of the replicated state */
    public byte get(int index) {
        if (index < 0 || index >= size) {
            throw new ArrayIndexOutOfBoundsException(index);
        }
        return bytes[start + index];
    }

    /** The four bytes from {@code index} on as a big-endian number. */
    public int getInt(int index) {
        return (int) I32.get(bytes, start + Objects.checkFromIndexSize(index, Integer.BYTES, size));
    }

    /** The eight bytes from {@code index} on as a big-endian number. */
    public long getLong(int index) {
        return (long) I64.get(bytes, start + Objects.checkFromIndexSize(index, Long.BYTES, size));
    }

    public byte[] toByteArray() {
        return Arrays.copyOfRange(bytes, start, start + size);
    }

    /**
     * The bytes from {@code from} to before {@code to}. They share the memory of these where they are three quarters of it or
     * more, and are a copy otherwise: so whoever keeps a slice keeps at most a third more in memory than the slice has.
     *
     * <p>Beyond these bytes it is what {@link Arrays#copyOfRange(byte[], int, int)} makes of them, with zeros behind their end:
     * state machines may rest on that, and all replicas must come to the same.
     */
    public Bytes slice(int from, int to) {
        boolean within = from >= 0 && from <= to && to <= size;
        return within ? view(from, to).compact() : copyOf(toByteArray(), from, to);
    }

    /**
     * The same as {@link #slice}, never copied: it keeps all of these bytes in memory, however small it is. For what does not
     * outlive them.
     */
    public Bytes view(int from, int to) {
        Objects.checkFromToIndex(from, to, size);
        if (from == to) {
            return EMPTY;
        }
        return to - from == size ? this : new Bytes(bytes, start + from, to - from);
    }

    /** The same bytes; a copy, where these keep more than a third more in memory: for what outlives the {@link #view}. */
    public Bytes compact() {
        return size >= bytes.length - bytes.length / 4 ? this : wrap(toByteArray());
    }

    public Bytes concat(Bytes tail) {
        byte[] joined = new byte[Math.addExact(size, tail.size)];
        copyTo(joined, 0);
        tail.copyTo(joined, size);
        return wrap(joined);
    }

    public boolean startsWith(Bytes prefix) {
        return size >= prefix.size
                && Arrays.equals(
                        bytes, start, start + prefix.size, prefix.bytes, prefix.start, prefix.start + prefix.size);
    }

    public void copyTo(byte[] target, int offset) {
        System.arraycopy(bytes, start, target, offset, size);
    }

    public ByteBuffer asReadOnlyBuffer() {
        // A slice, since the buffer's positions begin at 0 and nobody is to see what else the array holds.
        return size == bytes.length
                ? ByteBuffer.wrap(bytes).asReadOnlyBuffer()
                : ByteBuffer.wrap(bytes, start, size).slice().asReadOnlyBuffer();
    }

    /** Goes on with {@code checksum} over these bytes: of a read-only buffer it would make a copy. */
    public void addTo(CRC32C checksum) {
        checksum.update(bytes, start, size);
    }

    /** The bytes alone in an array, for the neighbours in this package that only read them. */
    byte[] unsafe() {
        return size == bytes.length ? bytes : toByteArray();
    }

    /** Whether {@code part} stands here from {@code index} on, where there is room for it. */
    boolean hasAt(int index, byte[] part) {
        int from = start + Objects.checkFromIndexSize(index, part.length, size);
        return Arrays.equals(bytes, from, from + part.length, part, 0, part.length);
    }

    /** What it keeps in memory. */
    int allocated() {
        return bytes.length;
    }

    /** Goes on with {@code digest}, which is this package's own. */
    void addTo(MessageDigest digest) {
        digest.update(bytes, start, size);
    }

    public String toUtf8() {
        return new String(bytes, start, size, StandardCharsets.UTF_8);
    }

    public String toHex() {
        return HexFormat.of().formatHex(bytes, start, start + size);
    }

    @Override
    public int compareTo(Bytes other) {
        return Arrays.compareUnsigned(bytes, start, start + size, other.bytes, other.start, other.start + other.size);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Bytes that
                && Arrays.equals(bytes, start, start + size, that.bytes, that.start, that.start + that.size);
    }

    /** That of an array with these bytes. */
    @Override
    public int hashCode() {
        if (size == bytes.length) {
            return Arrays.hashCode(bytes);
        }
        int hash = 1;
        for (int i = start; i < start + size; i++) {
            hash = 31 * hash + bytes[i];
        }
        return hash;
    }

    /** The first bytes in hexadecimal and the size: enough to tell values apart in a log line. */
    @Override
    public String toString() {
        return size <= 16 ? toHex() : HexFormat.of().formatHex(bytes, start, start + 8) + "..(" + size + " bytes)";
    }
}
