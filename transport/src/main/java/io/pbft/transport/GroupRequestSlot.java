package io.pbft.transport;

import io.pbft.crypto.Bytes;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Buffers a client's request that a different connection of its {@linkplain ReplyGroupMember group} carried. The request waits
 * while the client's own connection is not being read, so backpressure applies to its sender and not to its carrier.
 */
final class GroupRequestSlot {
    private final AtomicReference<@Nullable Bytes> latest = new AtomicReference<>();
    private final PeerConnection sender;
    private final TransportCounters counters;

    GroupRequestSlot(PeerConnection sender, TransportCounters counters) {
        this.sender = sender;
        this.counters = counters;
    }

    /** Retains only the latest request, because a correct client first completes the previous one. Thread-safe. */
    void offer(Bytes request) {
        if (latest.getAndSet(request) == null) {
            sender.onEventLoop(this::deliver);
        } else {
            counters.count(Incident.DROPPED_BULK_FULL);
        }
    }

    /** Runs on the sender's event loop. */
    void deliver() {
        Bytes request = sender.isReadingSuspended() ? null : latest.getAndSet(null);
        if (request != null) {
            sender.deliverForwardedRequest(request);
        }
    }
}
