package io.pbft.checkpoint.lmdb;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Comparator;
import jnr.ffi.Pointer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.BufferProxy;
import org.lmdbjava.DbiFlagSet;

/**
 * Exposes LMDB's memory as {@link ByteBuffer}s on any JVM. The proxies of lmdbjava access private fields of {@code
 * java.nio}, which requires a JVM flag, and are not significantly faster.
 */
public final class LmdbBufferProxy extends BufferProxy<ByteBuffer> {
    /** The whole address space. Its accessors are faster than those of {@link Pointer}, which call native code. */
    @SuppressWarnings("restricted")
    private static final MemorySegment MEMORY = MemorySegment.NULL.reinterpret(Long.MAX_VALUE);

    /** A placeholder for buffers that LMDB has not filled yet, or that only convey a size. */
    private static final ByteBuffer EMPTY_BUFFER = ByteBuffer.allocateDirect(0);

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
        MEMORY.set(JAVA_LONG, value.address() + STRUCT_FIELD_OFFSET_SIZE, size);
        MEMORY.set(
                JAVA_LONG,
                value.address() + STRUCT_FIELD_OFFSET_DATA,
                MemorySegment.ofBuffer(buffer).address());
        return null;
    }

    @Override
    protected ByteBuffer out(ByteBuffer last, Pointer value) {
        long size = MEMORY.get(JAVA_LONG, value.address() + STRUCT_FIELD_OFFSET_SIZE);
        long address = MEMORY.get(JAVA_LONG, value.address() + STRUCT_FIELD_OFFSET_DATA);
        return MEMORY.asSlice(address, size).asByteBuffer();
    }
}
