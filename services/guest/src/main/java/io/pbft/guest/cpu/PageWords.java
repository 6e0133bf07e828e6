package io.pbft.guest.cpu;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Accesses the content of a page, which is an array of little-endian 64-bit words. A byte array would need a {@link
 * VarHandle} for each access, and the JIT compiler takes several times as long to compile translated code that uses them.
 * Offsets are in bytes.
 */
final class PageWords {
    static final int PER_PAGE = Memory.PAGE_SIZE / Long.BYTES;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private PageWords() {}

    /** Returns the bytes from the offset to the end of its word. */
    static long get(long[] page, int offset) {
        return page[offset >>> 3] >>> (offset << 3);
    }

    /** Stores the bytes of the value that {@link #mask} selects, as far as they fit into the offset's word. */
    static void set(long[] page, int offset, long value, long mask) {
        int index = offset >>> 3;
        int shift = offset << 3;
        page[index] ^= (page[index] ^ value << shift) & mask << shift;
    }

    /** Returns a mask for the lowest {@code size} bytes. */
    static long mask(int size) {
        return -1L >>> -(size << 3);
    }

    static void read(long[] page, int offset, byte[] into, int position, int length) {
        int i = 0;
        for (; i < length && ((offset + i) & 7) != 0; i++) {
            into[position + i] = (byte) get(page, offset + i);
        }
        for (; i <= length - Long.BYTES; i += Long.BYTES) {
            LONG.set(into, position + i, page[(offset + i) >>> 3]);
        }
        for (; i < length; i++) {
            into[position + i] = (byte) get(page, offset + i);
        }
    }

    static void write(long[] page, int offset, byte[] from, int position, int length) {
        int i = 0;
        for (; i < length && ((offset + i) & 7) != 0; i++) {
            set(page, offset + i, from[position + i], 0xff);
        }
        for (; i <= length - Long.BYTES; i += Long.BYTES) {
            page[(offset + i) >>> 3] = (long) LONG.get(from, position + i);
        }
        for (; i < length; i++) {
            set(page, offset + i, from[position + i], 0xff);
        }
    }
}
