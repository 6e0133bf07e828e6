package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/**
 * Assembles an incoming frame directly in the array that is passed to the handler. The array grows as data arrives, so
 * a peer cannot consume memory merely by announcing a large frame. Not thread-safe.
 */
final class FrameAssembler {
    static final int INITIAL_BYTES = 64 << 10;

    private static final int GROWTH_FACTOR = 4;

    private final int size;
    private byte[] bytes;
    private int receivedBytes;

    /**
     * @param size the size of the whole frame
     * @param availableBytes the number of bytes that have already arrived
     */
    FrameAssembler(int size, int availableBytes) {
        this.size = size;
        // Derive the initial size from the final size, so that the array is never copied for only a few last bytes.
        int first = size;
        while (first > Math.max(availableBytes, INITIAL_BYTES)) {
            first = (first - 1) / GROWTH_FACTOR + 1;
        }
        this.bytes = new byte[first];
    }

    /** Consumes the available bytes of this frame, and returns whether the frame is complete. */
    boolean readFrom(ByteBuf in) {
        while (receivedBytes < size && in.isReadable()) {
            if (receivedBytes == bytes.length) {
                bytes = Arrays.copyOf(bytes, (int) Math.min(size, (long) GROWTH_FACTOR * bytes.length));
            }
            int count = Math.min(in.readableBytes(), bytes.length - receivedBytes);
            in.readBytes(bytes, receivedBytes, count);
            receivedBytes += count;
        }
        return receivedBytes == size;
    }

    int size() {
        return size;
    }

    /** Returns the size of the current array. */
    int allocatedBytes() {
        return bytes.length;
    }

    /** Returns the frame, which must be complete. */
    byte[] completeFrame() {
        if (receivedBytes < size) {
            throw new IllegalStateException(receivedBytes + " of " + size + " bytes have come");
        }
        return bytes;
    }
}
