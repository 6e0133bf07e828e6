package io.pbft.client.runtime;

import io.pbft.crypto.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Buffers replies that the client cannot use until it has proven or confirmed the current era. Dropping them would
 * delay their operations until the next retransmission. If the buffer is full, the oldest replies are discarded. Not
 * thread-safe.
 */
public final class DeferredReplies {
    static final long BYTES_MAX = 4 << 20;

    /** A buffered frame and its sender. */
    public record DeferredFrame(int replica, Bytes frame) {}

    private final Deque<DeferredFrame> frames = new ArrayDeque<>();
    private long bytes;

    public void add(int replica, Bytes frame) {
        frames.add(new DeferredFrame(replica, frame));
        bytes += frame.size();
        while (bytes > BYTES_MAX) {
            bytes -= frames.remove().frame().size();
        }
    }

    /** Removes and returns all frames in arrival order. */
    public List<DeferredFrame> drain() {
        List<DeferredFrame> all = new ArrayList<>(frames);
        frames.clear();
        bytes = 0;
        return all;
    }
}
