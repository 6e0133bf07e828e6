package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Result;
import org.jspecify.annotations.Nullable;

/**
 * Sends heartbeats, which advance the lease clock, expire leases and remove compacted history. They also reveal whether
 * the cluster can execute writes. Not thread-safe.
 */
final class Heartbeats {
    private static final int INTERVAL_MILLIS = 500;

    /** The interval while the cluster has more expired leases or compacted history than one heartbeat can remove. */
    private static final int BACKLOG_INTERVAL_MILLIS = 20;

    private static final int LEADER_MILLIS = 2_000;

    private final Dispatcher dispatcher;
    private final Headers headers;
    private boolean inFlight;
    private boolean registered;
    private long dueMillis = Long.MIN_VALUE;
    private long answeredMillis;
    private long compacted = -1;
    private @Nullable EtcdException failure;

    Heartbeats(Dispatcher dispatcher, Headers headers) {
        this.dispatcher = dispatcher;
        this.headers = headers;
    }

    void tick() {
        if (!inFlight && dispatcher.nowMillis() >= dueMillis) {
            inFlight = true;
            dueMillis = dispatcher.nowMillis() + INTERVAL_MILLIS;
            dispatcher.beat(Callback.of(result -> answered((Result.Store) result), error -> {
                inFlight = false;
                failure = error;
            }));
        }
    }

    private void answered(Result.Store store) {
        inFlight = false;
        registered = true;
        failure = null;
        answeredMillis = dispatcher.nowMillis();
        compacted = store.compactRevision();
        headers.observe(store.revision());
        if (store.backlog()) {
            dueMillis = answeredMillis + BACKLOG_INTERVAL_MILLIS;
        }
    }

    boolean isRegistered() {
        return registered;
    }

    boolean hasLeader() {
        return registered && dispatcher.nowMillis() - answeredMillis < LEADER_MILLIS;
    }

    /** Returns the compacted revision at the last heartbeat. */
    long compacted() {
        return compacted;
    }

    /** Returns why the last heartbeat failed, or null if it succeeded. */
    @Nullable
    EtcdException failure() {
        return failure;
    }
}
