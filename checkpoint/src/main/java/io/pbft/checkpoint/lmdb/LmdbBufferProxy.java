package io.pbft.checkpoint.lmdb;

import com.kenai.jffi.MemoryIO;
import java.nio.ByteBuffer;
import java.util.Comparator;
import jnr.ffi.Pointer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.BufferProxy;
import org.lmdbjava.DbiFlagSet;

/**
 * Exposes LMDB's memory as {@link ByteBuffer}s on any JVM. The proxies of lmdbjava access private fields of {@code
 * java.nio}, which requires a JVM flag, and are not significantly faster.
 *
 * <p>JNI can create a buffer for any address, but that call costs more than reading a record. This class therefore
 * creates large windows over the address space and returns slices of them. A window allocates no memory, and only the
 * bytes of a record are ever accessed.
 */
public final class LmdbBufferProxy extends BufferProxy<ByteBuffer> {
    private static final MemoryIO MEMORY_IO = MemoryIO.getInstance();

    /** Windows start at multiples of 2^30 and have the maximum buffer size, so no record crosses a window's end. */
    private static final int WINDOW_BITS = 30;

    /**
     * The size of the window cache, which covers LMDB's map and the native heap with a transaction's dirty pages. The
     * two are often a power of two apart, so the size is a prime to prevent them from evicting each other.
     */
    private static final int WINDOW_CACHE_SIZE = 61;

    /** A placeholder for buffers that LMDB has not filled yet, or that only convey a size. */
    private static final ByteBuffer EMPTY_BUFFER = ByteBuffer.allocateDirect(0);

    /** A part of the address space. */
    private record AddressWindow(long number, ByteBuffer memory) {}

    /** Written by any thread without locking. A missed update only costs an extra JNI call. */
    private final @Nullable AddressWindow[] windowCache = new AddressWindow[WINDOW_CACHE_SIZE];

    @Override
    protected ByteBuffer allocate() {
        return EMPTY_BUFFER;
    }

    @Override
    protected void deallocate(ByteBuffer buffer) {
        // LMDB owns the memory.
    }

    @Override
    protected byte[] getBytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return bytes;
    }

    @Override
    protected boolean containsPrefix(ByteBuffer buffer, ByteBuffer prefix) {
        throw new UnsupportedOperationException("use a cursor instead of a range");
    }

    @Override
    protected ByteBuffer prefixSuccessor(ByteBuffer prefix) {
        throw new UnsupportedOperationException("use a cursor instead of a range");
    }

    /** Returns LMDB's own key order. */
    @Override
    public Comparator<ByteBuffer> getComparator(DbiFlagSet flags) {
        return (left, right) -> {
            int at = left.mismatch(right);
            boolean bothHaveMore = at >= 0 && at < Math.min(left.remaining(), right.remaining());
            return bothHaveMore
                    ? Byte.compareUnsigned(left.get(left.position() + at), right.get(right.position() + at))
                    : Integer.compare(left.remaining(), right.remaining());
        };
    }

    @Override
    protected @Nullable Pointer in(ByteBuffer buffer, Pointer value) {
        return in(buffer, buffer.remaining(), value);
    }

    @Override
    protected @Nullable Pointer in(ByteBuffer buffer, int size, Pointer value) {
        if (!buffer.isDirect()) {
            throw new IllegalArgumentException("LMDB reads direct buffers only");
        }
        value.putLong(STRUCT_FIELD_OFFSET_SIZE, size);
        value.putLong(STRUCT_FIELD_OFFSET_DATA, MEMORY_IO.getDirectBufferAddress(buffer) + buffer.position());
        return null;
    }

    @Override
    protected ByteBuffer out(ByteBuffer last, Pointer value) {
        int size = Math.toIntExact(value.getLong(STRUCT_FIELD_OFFSET_SIZE));
        long address = value.getLong(STRUCT_FIELD_OFFSET_DATA);
        long number = address >>> WINDOW_BITS;
        return window(number).slice((int) (address - (number << WINDOW_BITS)), size);
    }

    private ByteBuffer window(long number) {
        int slot = Math.floorMod(number, WINDOW_CACHE_SIZE);
        AddressWindow window = windowCache[slot];
        if (window == null || window.number() != number) {
            window = new AddressWindow(number, MEMORY_IO.newDirectByteBuffer(number << WINDOW_BITS, Integer.MAX_VALUE));
            windowCache[slot] = window;
        }
        return window.memory();
    }
}
