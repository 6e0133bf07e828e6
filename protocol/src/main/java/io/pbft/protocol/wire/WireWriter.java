package io.pbft.protocol.wire;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.crypto.internal.PerThread;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Collection;
import java.util.function.Consumer;

/**
 * Writes fixed-width big-endian fields into a growing array. Not thread-safe.
 *
 * <p>{@link #scratch} returns a reusable per-thread writer, so that encoding needs one copy and allocates only the
 * result. The caller must finish with that writer before other code on the same thread calls {@code scratch}.
 */
public final class WireWriter {
    private static final VarHandle I64 = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle U32 = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);
    private static final int INITIAL_BYTES = 64;

    /** An array larger than this is not reused. */
    private static final int REUSED_BYTES_MAX = 2 << 20;

    private static final PerThread<WireWriter> SCRATCH = new PerThread<>(WireWriter::new);

    private byte[] buffer = new byte[INITIAL_BYTES];
    private int size;

    /** The bytes that the first pass of {@link #encodeExactly} has discarded, or -1 outside that pass. */
    private int discardedBytes = -1;

    /** Encodes with this thread's writer. Large content is written twice, so that one array of its size suffices. */
    public static Bytes encodeExactly(Consumer<WireWriter> content) {
        WireWriter out = scratch();
        out.discardedBytes = 0;
        content.accept(out);
        if (out.discardedBytes == 0) {
            return out.toBytes();
        }
        WireWriter exact = new WireWriter();
        exact.buffer = new byte[Math.addExact(out.discardedBytes, out.size)];
        content.accept(exact);
        return Bytes.wrap(exact.buffer);
    }

    /** Clears and returns this thread's writer. */
    public static WireWriter scratch() {
        WireWriter writer = SCRATCH.get();
        writer.clear();
        return writer;
    }

    /** Discards the contents. The array is reused unless it is very large. */
    public void clear() {
        discardedBytes = -1;
        size = 0;
        if (buffer.length > REUSED_BYTES_MAX) {
            buffer = new byte[INITIAL_BYTES];
        }
    }

    public int size() {
        return size;
    }

    public byte[] toByteArray() {
        return Arrays.copyOf(buffer, size);
    }

    public Bytes toBytes() {
        return Bytes.copyOf(buffer, 0, size);
    }

    /** Returns a view of the contents, which is valid until the next write. */
    public ByteBuffer asByteBuffer() {
        return ByteBuffer.wrap(buffer, 0, size).asReadOnlyBuffer();
    }

    /** Returns the SHA-256 of the contents. */
    public Digest digest() {
        return Digest.of(buffer, 0, size);
    }

    /**
     * Writes an unsigned byte.
     *
     * @throws IllegalArgumentException if {@code value} is not between 0 and 255
     */
    public void u8(int value) {
        if (value < 0 || value > 0xff) {
            throw new IllegalArgumentException("not a byte: " + value);
        }
        ensureCapacity(1);
        buffer[size++] = (byte) value;
    }

    public void raw(byte value) {
        ensureCapacity(1);
        buffer[size++] = value;
    }

    /** Writes {@code content} without a length prefix. */
    public void raw(Bytes content) {
        ensureCapacity(content.size());
        content.copyTo(buffer, size);
        size += content.size();
    }

    public void raw(byte[] content) {
        ensureCapacity(content.length);
        System.arraycopy(content, 0, buffer, size, content.length);
        size += content.length;
    }

    /** Appends the contents of {@code other}, starting at offset {@code from}. */
    public void append(WireWriter other, int from) {
        int bytes = other.size - from;
        ensureCapacity(bytes);
        System.arraycopy(other.buffer, from, buffer, size, bytes);
        size += bytes;
    }

    public void bool(boolean value) {
        raw((byte) (value ? 1 : 0));
    }

    /**
     * Writes a u32.
     *
     * @throws IllegalArgumentException if {@code value} is negative
     */
    public void u32(int value) {
        if (value < 0) {
            throw new IllegalArgumentException("negative: " + value);
        }
        ensureCapacity(Integer.BYTES);
        U32.set(buffer, size, value);
        size += Integer.BYTES;
    }

    public void i64(long value) {
        ensureCapacity(Long.BYTES);
        I64.set(buffer, size, value);
        size += Long.BYTES;
    }

    public void digest(Digest digest) {
        ensureCapacity(Digest.SIZE);
        digest.copyTo(buffer, size);
        size += Digest.SIZE;
    }

    public void signature(Signature signature) {
        ensureCapacity(Signature.SIZE);
        signature.copyTo(buffer, size);
        size += Signature.SIZE;
    }

    /** Writes {@code content} with a u32 length prefix. */
    public void bytes(Bytes content) {
        u32(content.size());
        ensureCapacity(content.size());
        content.copyTo(buffer, size);
        size += content.size();
    }

    /** Writes a u32 count, and then calls {@code element} to write each element. See {@link WireReader#list}. */
    public <T> void list(Collection<T> elements, Consumer<? super T> element) {
        u32(elements.size());
        elements.forEach(element);
    }

    private void ensureCapacity(int bytes) {
        int needed = Math.addExact(size, bytes);
        if (needed > REUSED_BYTES_MAX && discardedBytes >= 0) {
            discardedBytes = Math.addExact(discardedBytes, size);
            size = 0;
            needed = bytes;
        }
        if (needed > buffer.length) {
            long doubled = Math.min(2L * buffer.length, Integer.MAX_VALUE - 16);
            buffer = Arrays.copyOf(buffer, (int) Math.max(doubled, needed));
        }
    }
}
