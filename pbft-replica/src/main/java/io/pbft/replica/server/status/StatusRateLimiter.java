package io.pbft.replica.server.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.TransportConfig;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;

/**
 * Responds to each node's requests one at a time, with a pause after each response. Several processes may share a
 * client key, so the latest request of each connection is queued. A node therefore cannot cause more load by opening
 * more connections. Thread-safe.
 *
 * @param <Q> the request type
 */
final class StatusRateLimiter<Q> {
    /** The minimum pause. A response is several hundred times larger than its request. */
    static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** After an expensive response the pause is this many times as long as the response took. */
    static final int PAUSE_FACTOR = 9;

    /** Bounds the effect of a process pause that falls into a response. */
    static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** Equals the highest connection limit per client. If more requests are queued, some of their connections are closed. */
    static final int QUEUED_MAX = Limits.SESSIONS_PER_CLIENT_MAX + TransportConfig.AdmissionLimits.SPARE_CONNECTIONS;

    /** Runs a task after a delay, on a thread that may block. */
    interface Scheduler {
        void run(long nanos, Runnable task);
    }

    private final Scheduler scheduler;
    private final LongSupplier nanoClock;
    private final BiConsumer<InboundConnection, Q> responder;

    /** The queued requests by node. A node that is still in its pause has an entry even if nothing is queued. */
    @GuardedBy("this")
    private final Map<NodeId, Map<InboundConnection, Q>> queuedRequests = new HashMap<>();

    StatusRateLimiter(Scheduler scheduler, BiConsumer<InboundConnection, Q> responder) {
        this(scheduler, System::nanoTime, responder);
    }

    StatusRateLimiter(Scheduler scheduler, LongSupplier nanoClock, BiConsumer<InboundConnection, Q> responder) {
        this.nanoClock = nanoClock;
        this.scheduler = scheduler;
        this.responder = responder;
    }

    synchronized void submit(InboundConnection from, Q request) {
        Map<InboundConnection, Q> ofNode = queuedRequests.get(from.peer());
        if (ofNode == null) {
            ofNode = new LinkedHashMap<>();
            queuedRequests.put(from.peer(), ofNode);
            scheduleNext(0, from.peer());
        }
        ofNode.keySet().removeIf(InboundConnection::isClosed);
        ofNode.put(from, request);
        if (ofNode.size() > QUEUED_MAX) {
            ofNode.remove(ofNode.keySet().iterator().next());
        }
    }

    private void respondToNext(NodeId node) {
        InboundConnection to;
        Q request;
        synchronized (this) {
            Iterator<Map.Entry<InboundConnection, Q>> ofNode =
                    queuedRequests.getOrDefault(node, Map.of()).entrySet().iterator();
            if (!ofNode.hasNext()) {
                queuedRequests.remove(node);
                return;
            }
            Map.Entry<InboundConnection, Q> next = ofNode.next();
            to = next.getKey();
            request = next.getValue();
            ofNode.remove();
        }
        long started = nanoClock.getAsLong();
        try {
            responder.accept(to, request);
        } finally {
            long earned = Math.min(PAUSE_FACTOR * (nanoClock.getAsLong() - started), PAUSE_NANOS_MAX);
            scheduleNext(Math.max(PAUSE_NANOS, earned), node);
        }
    }

    private synchronized void scheduleNext(long nanos, NodeId node) {
        try {
            scheduler.run(nanos, () -> respondToNext(node));
        } catch (OutOfMemoryError e) {
            // While the node has an entry, none of its requests would start a new task.
            queuedRequests.remove(node);
            throw e;
        }
    }
}
