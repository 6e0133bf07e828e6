package io.pbft.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.client.runtime.CallbackDispatcher;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.proof.EventChain;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An active subscription that delivers events to a {@link Follower}. Thread-safe. */
public final class Following implements AutoCloseable {
    /** A busy subscriber consumes this many bytes before they are acknowledged to the client's thread. */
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

    /** A queued call to the subscriber, or the queued completion of a {@link #sync}. */
    private record QueuedCallback(boolean isProgress, Runnable action) {}

    final SubscriptionRange range;
    private final Follower<Emitted> follower;
    private final CallbackDispatcher callbacks;
    private final SubscriptionControl loop;

    /** The core requests no events while the subscriber has too many unacknowledged bytes, which bounds this queue. */
    @GuardedBy("queue")
    private final ArrayDeque<QueuedCallback> queue = new ArrayDeque<>();

    @GuardedBy("queue")
    private boolean callbacksRunning;

    /** The syncs that have not completed. They fail outside the queue, because the subscriber may be blocked. */
    @GuardedBy("queue")
    private final Set<CompletableFuture<Place>> openSyncs = Collections.newSetFromMap(new IdentityHashMap<>());

    @GuardedBy("queue")
    private @Nullable PbftException endCause;

    private volatile boolean closed;
    private final AtomicInteger queuedDeliveries = new AtomicInteger();

    /** Accessed only from subscriber callbacks, which run one at a time. */
    private long unacknowledgedBytes;

    Following(
            SubscriptionRange range,
            Follower<Emitted> follower,
            CallbackDispatcher callbacks,
            SubscriptionControl loop) {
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
        synchronized (queue) {
            if (endCause != null) {
                return CompletableFuture.failedFuture(endCause);
            }
            openSyncs.add(seen);
        }
        loop.sync(this, seen);
        return seen;
    }

    /** Ends the subscription. A callback that is already running may finish. This method is idempotent. */
    @Override
    public void close() {
        close(new ClosedException("the subscription is closed"));
    }

    private void close(PbftException cause) {
        closed = true;
        synchronized (queue) {
            // The core stops counting these events, but a blocked subscriber would retain them.
            queue.clear();
        }
        loop.unsubscribe(this);
        failSyncs(cause);
    }

    private void failSyncs(PbftException cause) {
        List<CompletableFuture<Place>> failed;
        synchronized (queue) {
            endCause = endCause == null ? cause : endCause;
            failed = List.copyOf(openSyncs);
            openSyncs.clear();
        }
        failed.forEach(seen -> callbacks.complete(seen, null, cause));
    }

    // The following methods are called on the client's thread.

    void deliverEvents(List<Emitted> events) {
        queuedDeliveries.incrementAndGet();
        enqueueDelivery(false, () -> {
            follower.onEvents(events);
            unacknowledgedBytes += EventChain.encodedSize(events);
            if (queuedDeliveries.decrementAndGet() == 0 || unacknowledgedBytes >= ACK_THRESHOLD_BYTES) {
                loop.acknowledgeBytes(this, unacknowledgedBytes);
                unacknowledgedBytes = 0;
            }
        });
    }

    void deliverProgress(Place place, Instant asOf) {
        enqueueDelivery(true, () -> follower.onQuiet(place, asOf));
    }

    @SuppressWarnings("CollectionUndefinedEquality") // The set compares identities.
    void completeSync(CompletableFuture<Place> seen, Place place) {
        enqueueDelivery(false, () -> {
            synchronized (queue) {
                openSyncs.remove(seen);
            }
            seen.complete(place);
        });
    }

    void deliverEnd(PbftException cause) {
        enqueueCallback(false, () -> end(cause));
        failSyncs(cause);
    }

    private void enqueueDelivery(boolean isProgress, Runnable call) {
        if (callbacks.isShutDown()) {
            deliverEnd(new ClosedException("the subscription was closed, because the callback executor was shut down"));
        } else {
            enqueueCallback(isProgress, call);
        }
    }

    private void enqueueCallback(boolean isProgress, Runnable call) {
        synchronized (queue) {
            QueuedCallback last = queue.peekLast();
            if (isProgress && last != null && last.isProgress()) {
                // A slow subscriber needs only the latest progress notification.
                queue.removeLast();
            }
            queue.add(new QueuedCallback(isProgress, call));
            if (callbacksRunning) {
                return;
            }
            callbacksRunning = true;
        }
        callbacks.execute(this::runCallbacks);
    }

    private void runCallbacks() {
        for (QueuedCallback next = pollCallback(); next != null; next = pollCallback()) {
            try {
                if (!closed) {
                    next.action().run();
                }
            } catch (PbftException e) {
                end(e);
            } catch (Throwable e) {
                LOG.error("closing the subscription because its Follower threw an exception", e);
                end(new ClosedException("the subscription was closed, because its Follower threw " + e, e));
            }
        }
    }

    private void end(PbftException cause) {
        if (closed) {
            return;
        }
        close(cause);
        try {
            follower.onEnd(cause);
        } catch (Throwable e) {
            LOG.error("Follower.onEnd threw an exception", e);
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
