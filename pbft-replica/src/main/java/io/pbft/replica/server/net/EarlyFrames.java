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
 * What others say in the next era while this replica is still in the one before: it would say nothing of it here, and the others
 * would say it again only after a while. Each has room for what a pipeline holds. Thread-safe.
 */
public final class EarlyFrames {
    private static final int FRAMES_MAX = 64;
    private static final long BYTES_MAX = 4L << 20;

    private final long next;

    @GuardedBy("this")
    private final Map<NodeId, Kept> kept = new TreeMap<>();

    private static final class Kept {
        final List<Bytes> frames = new ArrayList<>();
        long bytes;
    }

    /** @param era the one that this replica is in */
    public EarlyFrames(long era) {
        this.next = era + 1;
    }

    /** Keeps a frame that is refused here, if it belongs to the next era and there is room. */
    synchronized void offer(NodeId from, Message message, Bytes frame) {
        if (!from.isReplica() || Era.of(message) != next) {
            return;
        }
        Kept own = kept.computeIfAbsent(from, sender -> new Kept());
        if (own.frames.size() < FRAMES_MAX && own.bytes + frame.size() <= BYTES_MAX) {
            own.frames.add(frame);
            own.bytes += frame.size();
        }
    }

    /** Hands all of it over, once. */
    public synchronized void drain(BiConsumer<NodeId, Bytes> to) {
        kept.forEach((from, own) -> own.frames.forEach(frame -> to.accept(from, frame)));
        kept.clear();
    }
}
