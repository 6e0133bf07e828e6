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
 * An immutable byte string, used for operations, results, keys and values. Instances are ordered lexicographically by
 * unsigned byte, with a prefix sorting first. Thread-safe.
 *
 * <p>An instance may share memory with a larger one; see {@link #slice} and {@link #view}.
 */
public final class Bytes implements Comparable<Bytes> {
    public static final Bytes EMPTY = new Bytes(new byte[0]);

    private static final VarHandle I64 = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle I32 = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

    /** Never modified after construction. */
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

    /** Wraps an array without copying it. The caller must not modify the array afterwards. */
    public static Bytes wrap(byte[] bytes) {
        return bytes.length == 0 ? EMPTY : new Bytes(bytes);
    }

    public static Bytes utf8(String text) {
        return wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Parses a hexadecimal string.
     *
     * @throws IllegalArgumentException if {@code hex} is not an even number of hexadecimal digits
     */
    public static Bytes fromHex(String hex) {
        return wrap(HexFormat.of().parseHex(hex));
    }

    public int size() {
        return size;
    }

    public boolean isEmpty() {
        return size == 0;
    }

    /**
     * Returns the byte at {@code index}.
     *
     * @throws ArrayIndexOutOfBoundsException if the index is out of range. This exception must not change, because
     *     exceptions in state machines become replicated state
     */
    public byte get(int index) {
        if (index < 0 || index >= size) {
            throw new ArrayIndexOutOfBoundsException(index);
        }
        return bytes[start + index];
    }

    /** Reads four bytes at {@code index} as a big-endian integer. */
    public int getInt(int index) {
        return (int) I32.get(bytes, start + Objects.checkFromIndexSize(index, Integer.BYTES, size));
    }

    /** Reads eight bytes at {@code index} as a big-endian integer. */
    public long getLong(int index) {
        return (long) I64.get(bytes, start + Objects.checkFromIndexSize(index, Long.BYTES, size));
    }

    public byte[] toByteArray() {
        return Arrays.copyOfRange(bytes, start, start + size);
    }

    /**
     * Returns the bytes from {@code from}, inclusive, to {@code to}, exclusive. The slice shares the backing array if
     * it covers at least three quarters of it, and is a copy otherwise. A slice therefore retains at most a third more
     * memory than its size.
     *
     * <p>Out-of-range arguments behave as in {@link Arrays#copyOfRange(byte[], int, int)}, including the zero padding
     * past the end. State machines may rely on this, and all replicas must compute the same result.
     */
    public Bytes slice(int from, int to) {
        boolean within = from >= 0 && from <= to && to <= size;
        return within ? view(from, to).compact() : copyOf(toByteArray(), from, to);
    }

    /**
     * Returns a range without copying. Unlike a {@link #slice}, a view always retains the whole backing array, so use
     * it only for values that do not outlive this instance.
     */
    public Bytes view(int from, int to) {
        Objects.checkFromToIndex(from, to, size);
        if (from == to) {
            return EMPTY;
        }
        return to - from == size ? this : new Bytes(bytes, start + from, to - from);
    }

    /**
     * Returns a copy if the backing array is over a third larger than the content. Use it to retain a {@link #view}.
     */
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
        // Slice the buffer, so that positions start at 0 and the rest of the array is inaccessible.
        return size == bytes.length
                ? ByteBuffer.wrap(bytes).asReadOnlyBuffer()
                : ByteBuffer.wrap(bytes, start, size).slice().asReadOnlyBuffer();
    }

    /** Updates {@code checksum} with these bytes, avoiding the copy that it would make of a read-only buffer. */
    public void addTo(CRC32C checksum) {
        checksum.update(bytes, start, size);
    }

    /** Returns an array with exactly these bytes. It may be the backing array and must not be modified. */
    byte[] unsafeArray() {
        return size == bytes.length ? bytes : toByteArray();
    }

    /** Returns whether {@code part} occurs at {@code index}. The range must be within bounds. */
    boolean regionMatches(int index, byte[] part) {
        int from = start + Objects.checkFromIndexSize(index, part.length, size);
        return Arrays.equals(bytes, from, from + part.length, part, 0, part.length);
    }

    /** Returns the size of the backing array. */
    int backingArraySize() {
        return bytes.length;
    }

    /** Updates {@code digest}, which must be owned by this package because it sees the backing array. */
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

    /** Returns the same value as {@link Arrays#hashCode(byte[])} for these bytes. */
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

    /** Returns the bytes in hexadecimal for logging. Long values are abbreviated to a prefix and their size. */
    @Override
    public String toString() {
        return size <= 16 ? toHex() : HexFormat.of().formatHex(bytes, start, start + 8) + "..(" + size + " bytes)";
    }
}
