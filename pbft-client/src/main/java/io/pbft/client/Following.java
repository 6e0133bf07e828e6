package io.pbft.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.proof.EventChain;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An active subscription that delivers events to a {@link Follower}. Thread-safe. */
public final class Following implements AutoCloseable {
    /** The number of bytes that the subscriber consumes before they are acknowledged to the client's thread. */
    private static final long ACK_THRESHOLD_BYTES = 256 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(Following.class);

    /** The operations of the client loop that a subscription uses. None of them blocks. */
    interface SubscriptionControl {
        void acknowledgeBytes(Following following, long bytes);

        void sync(Following following, CompletableFuture<Place> seen);

        void unsubscribe(Following following);
    }

    /** The key range and start position of a subscription. */
    record SubscriptionRange(Bytes prefix, Bytes upperBound, Place after) {}

    private enum CallbackKind {
        EVENTS,
        PROGRESS,
        SYNCED
    }

    /** A queued call to the subscriber, or the queued completion of a {@link #sync}. */
    private record QueuedCallback(CallbackKind kind, Runnable action) {}

    final SubscriptionRange range;
    private final Follower<Emitted> follower;
    private final Executor callbacks;
    private final SubscriptionControl loop;

    @GuardedBy("queue")
    private final ArrayDeque<QueuedCallback> queue = new ArrayDeque<>();

    @GuardedBy("queue")
    private boolean callbacksRunning;

    private volatile boolean closed;

    /** Accessed only from subscriber callbacks, which run one at a time. */
    private long unacknowledgedBytes;

    Following(SubscriptionRange range, Follower<Emitted> follower, Executor callbacks, SubscriptionControl loop) {
        this.range = range;
        this.follower = follower;
        this.callbacks = callbacks;
        this.loop = loop;
    }

    /**
     * Returns a future that completes once the subscriber has received the events of all operations, by any client,
     * that completed before this call. The future completes in order with the subscriber's callbacks.
     *
     * @return the position reached. The future fails with the exception passed to {@link Follower#onEnd}, or with a
     *     {@link ClosedException}
     */
    public CompletableFuture<Place> sync() {
        CompletableFuture<Place> seen = new CompletableFuture<>();
        loop.sync(this, seen);
        return seen;
    }

    /** Ends the subscription. A callback that is already running may finish. This method is idempotent. */
    @Override
    public void close() {
        closed = true;
        loop.unsubscribe(this);
    }

    // The following methods are called on the client's thread.

    void deliverEvents(List<Emitted> events) {
        enqueueCallback(CallbackKind.EVENTS, () -> {
            follower.onEvents(events);
            unacknowledgedBytes += EventChain.encodedSize(events);
            if (unacknowledgedBytes >= ACK_THRESHOLD_BYTES) {
                loop.acknowledgeBytes(this, unacknowledgedBytes);
                unacknowledgedBytes = 0;
            }
        });
    }

    void deliverProgress(Place place, Instant asOf) {
        enqueueCallback(CallbackKind.PROGRESS, () -> follower.onQuiet(place, asOf));
    }

    void completeSync(CompletableFuture<Place> seen, Place place) {
        enqueueCallback(CallbackKind.SYNCED, () -> {
            if (closed) {
                seen.completeExceptionally(new ClosedException("the subscription is closed"));
            } else {
                seen.complete(place);
            }
        });
    }

    void deliverEnd(PbftException cause) {
        enqueueCallback(CallbackKind.EVENTS, () -> {
            closed = true;
            follower.onEnd(cause);
        });
    }

    private void enqueueCallback(CallbackKind kind, Runnable call) {
        synchronized (queue) {
            QueuedCallback last = queue.peekLast();
            if (kind == CallbackKind.PROGRESS && last != null && last.kind() == CallbackKind.PROGRESS) {
                // A slow subscriber needs only the latest progress notification.
                queue.removeLast();
            }
            queue.add(new QueuedCallback(kind, call));
            if (callbacksRunning) {
                return;
            }
            callbacksRunning = true;
        }
        try {
            callbacks.execute(this::runCallbacks);
        } catch (RejectedExecutionException e) {
            LOG.debug("closing the subscription because the callback executor is shut down");
            close();
            runCallbacks();
        }
    }

    private void runCallbacks() {
        for (QueuedCallback next = pollCallback(); next != null; next = pollCallback()) {
            if (closed && next.kind() != CallbackKind.SYNCED) {
                continue;
            }
            try {
                next.action().run();
            } catch (PbftException e) {
                close();
                follower.onEnd(e);
            } catch (RuntimeException e) {
                LOG.error("closing the subscription because its Follower threw an exception", e);
                close();
            }
        }
    }

    private @Nullable QueuedCallback pollCallback() {
        synchronized (queue) {
            QueuedCallback next = queue.poll();
            callbacksRunning = next != null;
            return next;
        }
    }
}
