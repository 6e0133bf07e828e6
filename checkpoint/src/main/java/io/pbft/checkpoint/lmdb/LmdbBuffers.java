package io.pbft.checkpoint.lmdb;

import com.kenai.jffi.MemoryIO;
import java.nio.ByteBuffer;
import java.util.Comparator;
import jnr.ffi.Pointer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.BufferProxy;

/**
 * How LMDB's memory becomes a {@link ByteBuffer} on any JVM. The ways that lmdbjava has look into fields of {@code java.nio}, for
 * which a JVM has to be started with a flag, and are no faster to speak of.
 *
 * <p>JNI makes a buffer of any address, but a call into it costs more than a look at a record. So it makes large windows of the
 * address space, and a record is a slice of one. A window is an address and no memory: nothing looks at more of it than a record.
 */
public final class LmdbBuffers extends BufferProxy<ByteBuffer> {
    private static final MemoryIO MEMORY = MemoryIO.getInstance();

    /** A window begins at a multiple of this, and reaches as far as a buffer can: every record that begins here ends here. */
    private static final int WINDOW_BITS = 30;

    /**
     * Remembered windows: LMDB's map, and the heap where it keeps the pages that a transaction changes.
     * The two often lie the map's size apart, a power of two. So this is a prime, or they would take each other's place in turn.
     */
    private static final int WINDOWS = 61;

    /** Stands where LMDB has shown nothing yet, and where only a size is handed in. */
    private static final ByteBuffer NOTHING = ByteBuffer.allocateDirect(0);

    /** A part of the address space. */
    private record Window(long number, ByteBuffer memory) {}

    /** Any thread may put one there. To miss another's costs a call, and no more. */
    private final @Nullable Window[] windows = new Window[WINDOWS];

    @Override
    protected ByteBuffer allocate() {
        return NOTHING;
    }

    @Override
    protected void deallocate(ByteBuffer buffer) {
        // Its memory is LMDB's.
    }

    @Override
    protected byte[] getBytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return bytes;
    }

    @Override
    protected Comparator<ByteBuffer> getSignedComparator() {
        return Comparator.naturalOrder();
    }

    /** The order of LMDB's own keys. */
    @Override
    protected Comparator<ByteBuffer> getUnsignedComparator() {
        return (one, other) -> {
            int at = one.mismatch(other);
            boolean bothGoOn = at >= 0 && at < Math.min(one.remaining(), other.remaining());
            return bothGoOn
                    ? Byte.compareUnsigned(one.get(one.position() + at), other.get(other.position() + at))
                    : Integer.compare(one.remaining(), other.remaining());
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
        value.putLong(STRUCT_FIELD_OFFSET_DATA, MEMORY.getDirectBufferAddress(buffer) + buffer.position());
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
        int place = Math.floorMod(number, WINDOWS);
        Window window = windows[place];
        if (window == null || window.number() != number) {
            window = new Window(number, MEMORY.newDirectByteBuffer(number << WINDOW_BITS, Integer.MAX_VALUE));
            windows[place] = window;
        }
        return window.memory();
    }
}
