package io.pbft.replica.server.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * Buffers peers' messages for the next era until this replica reaches it. They would otherwise be rejected and
 * retransmitted only after a delay. Each peer's buffer is large enough for one pipeline. Thread-safe.
 */
public final class NextEraFrames {
    private static final int FRAMES_MAX = 64;
    private static final long BYTES_MAX = 4L << 20;

    private final long nextEra;

    @GuardedBy("this")
    private final Map<NodeId, PeerBuffer> buffers = new TreeMap<>();

    private static final class PeerBuffer {
        final List<Bytes> frames = new ArrayList<>();
        long bytes;
    }

    /** Creates a buffer for the era after {@code era}. */
    public NextEraFrames(long era) {
        this.nextEra = era + 1;
    }

    /** Buffers a rejected frame if it belongs to the next era and fits. */
    synchronized void offer(NodeId from, Message message, Bytes frame) {
        if (!from.isReplica() || Era.of(message) != nextEra) {
            return;
        }
        PeerBuffer buffer = buffers.computeIfAbsent(from, sender -> new PeerBuffer());
        if (buffer.frames.size() < FRAMES_MAX && buffer.bytes + frame.size() <= BYTES_MAX) {
            buffer.frames.add(frame);
            buffer.bytes += frame.size();
        }
    }

    /** Passes all buffered frames to {@code to} and clears the buffer. */
    public synchronized void drain(BiConsumer<NodeId, Bytes> to) {
        buffers.forEach((from, buffer) -> buffer.frames.forEach(frame -> to.accept(from, frame)));
        buffers.clear();
    }
}
