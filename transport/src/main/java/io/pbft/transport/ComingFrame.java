package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/**
 * A frame on its way in. What has come is copied once, into the array that is handed on; that grows with what comes, so that
 * nobody takes memory by announcing much. NOT thread-safe.
 */
final class ComingFrame {
    static final int FIRST_BYTES = 64 << 10;

    private static final int GROWTH = 4;

    private final int size;
    private byte[] bytes;
    private int filled;

    /**
     * @param size of the whole frame
     * @param there bytes that have come already
     */
    ComingFrame(int size, int there) {
        this.size = size;
        // So that the last step of growing is a whole one: a frame just over a megabyte is not copied for its last
        // bytes.
        int first = size;
        while (first > Math.max(there, FIRST_BYTES)) {
            first = (first - 1) / GROWTH + 1;
        }
        this.bytes = new byte[first];
    }

    /** Takes what there is of it. Whether it is whole. */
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

    /** What it takes in memory. */
    int allocated() {
        return bytes.length;
    }

    /** The frame, once it is whole. */
    byte[] whole() {
        if (filled < size) {
            throw new IllegalStateException(filled + " of " + size + " bytes have come");
        }
        return bytes;
    }
}
