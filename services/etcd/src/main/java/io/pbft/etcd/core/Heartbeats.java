package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Result;
import io.pbft.protocol.ProtocolParameters;
import org.jspecify.annotations.Nullable;

/**
 * Sends heartbeats, which advance the lease clock, expire leases and remove compacted history. They also reveal whether
 * the cluster can execute writes. Not thread-safe.
 */
final class Heartbeats {
    private static final int INTERVAL_MILLIS = 500;

    /** The interval while the cluster has more expired leases or compacted history than one heartbeat can remove. */
    private static final int BACKLOG_INTERVAL_MILLIS = 20;

    private static final int LEADER_TIMEOUT_MILLIS = 2_000;

    /** A longer gap between two ticks is a pause of the front end, which reveals nothing about the cluster. */
    private static final int TICK_GAP_MILLIS_MAX = 500;

    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private boolean inFlight;
    private boolean registered;
    private long dueMillis = Long.MIN_VALUE;
    private long lastTickMillis = Long.MIN_VALUE;

    /** The time for which the front end has run since the last heartbeat was executed, or since its start. */
    private long millisSinceSuccess;

    private Result.StoreStatus lastStatus = new Result.StoreStatus(1, -1, 0, false);
    private @Nullable EtcdException lastFailure;

    Heartbeats(CallDispatcher dispatcher, ResponseHeaders headers) {
        this.dispatcher = dispatcher;
        this.headers = headers;
    }

    void tick() {
        if (lastTickMillis != Long.MIN_VALUE) {
            millisSinceSuccess += Math.min(TICK_GAP_MILLIS_MAX, dispatcher.nowMillis() - lastTickMillis);
        }
        lastTickMillis = dispatcher.nowMillis();
        if (!inFlight && dispatcher.nowMillis() >= dueMillis) {
            inFlight = true;
            dueMillis = dispatcher.nowMillis() + INTERVAL_MILLIS;
            dispatcher.heartbeat(Callback.of(result -> onResponse((Result.StoreStatus) result), error -> {
                inFlight = false;
                lastFailure = error;
            }));
        }
    }

    private void onResponse(Result.StoreStatus store) {
        inFlight = false;
        registered = true;
        lastFailure = null;
        millisSinceSuccess = 0;
        lastStatus = store;
        headers.observeRevision(store.revision());
        if (store.hasBacklog()) {
            dueMillis = dispatcher.nowMillis() + BACKLOG_INTERVAL_MILLIS;
        }
    }

    boolean isRegistered() {
        return registered;
    }

    boolean hasLeader() {
        return registered && !isOverdue();
    }

    boolean isOverdue() {
        return millisSinceSuccess >= LEADER_TIMEOUT_MILLIS;
    }

    /**
     * Returns whether the cluster has executed no heartbeat for longer than it needs to replace its faulty primaries.
     * The first heartbeat also has to connect and open a session, so only its failure counts.
     */
    boolean isLeaderLost(ProtocolParameters parameters, int faulty) {
        // The heartbeat becomes due, the client broadcasts it, and the backups suspect the primary of censoring it.
        long limit =
                (long) INTERVAL_MILLIS + parameters.requestTimeoutMillis() / 2 + parameters.fairnessTimeoutMillis();
        long viewChange = parameters.viewChangeTimeoutMillis();
        for (int i = 0; i < faulty; i++) {
            limit += viewChange;
            viewChange = Math.min(2 * viewChange, parameters.viewChangeTimeoutMaxMillis());
        }
        return (registered || lastFailure != null) && millisSinceSuccess >= Math.max(LEADER_TIMEOUT_MILLIS, limit);
    }

    /** Returns the state of the store at the last heartbeat. */
    Result.StoreStatus lastStatus() {
        return lastStatus;
    }

    /** Returns why the last heartbeat failed, or null if it succeeded. */
    @Nullable
    EtcdException lastFailure() {
        return lastFailure;
    }
}
