package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/**
 * Assembles an incoming frame directly in the array that is passed to the handler. The array grows as data arrives, so
 * a peer cannot consume memory merely by announcing a large frame. Not thread-safe.
 */
final class ComingFrame {
    static final int FIRST_BYTES = 64 << 10;

    private static final int GROWTH = 4;

    private final int size;
    private byte[] bytes;
    private int filled;

    /**
     * @param size the size of the whole frame
     * @param there the number of bytes that have already arrived
     */
    ComingFrame(int size, int there) {
        this.size = size;
        // Derive the initial size from the final size, so that the array is never copied for only a few last bytes.
        int first = size;
        while (first > Math.max(there, FIRST_BYTES)) {
            first = (first - 1) / GROWTH + 1;
        }
        this.bytes = new byte[first];
    }

    /** Consumes the available bytes of this frame, and returns whether the frame is complete. */
    boolean take(ByteBuf in) {
        while (filled < size && in.isReadable()) {
            if (filled == bytes.length) {
                bytes = Arrays.copyOf(bytes, (int) Math.min(size, (long) GROWTH * bytes.length));
            }
            int count = Math.min(in.readableBytes(), bytes.length - filled);
            in.readBytes(bytes, filled, count);
            filled += count;
        }
        return filled == size;
    }

    int size() {
        return size;
    }

    /** Returns the size of the current array. */
    int allocated() {
        return bytes.length;
    }

    /** Returns the frame, which must be complete. */
    byte[] whole() {
        if (filled < size) {
            throw new IllegalStateException(filled + " of " + size + " bytes have come");
        }
        return bytes;
    }
}
