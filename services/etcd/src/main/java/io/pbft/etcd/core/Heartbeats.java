package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Result;
import io.pbft.protocol.ProtocolParameters;
import org.jspecify.annotations.Nullable;

/**
 * Sends heartbeats, which advance the lease clock, expire leases and remove compacted history. They also reveal whether
 * the cluster can execute writes. Not thread-safe.
 *
 * <p>Every heartbeat adds to the ledger, so the front end is <i>idle</i> while the store has no leases and does not change.
 * It then sends <i>probes</i> instead, which are unordered reads of the leases and the revision.
 */
final class Heartbeats {
    private static final int INTERVAL_MILLIS = 500;

    /** The interval while the cluster has more expired leases or compacted history than one heartbeat can remove. */
    private static final int BACKLOG_INTERVAL_MILLIS = 20;

    /** The interval of an idle front end. It starts work that no probe reveals, such as a new version's index. */
    private static final int IDLE_INTERVAL_MILLIS = 3_600_000;

    /**
     * The heartbeats before the next probe, after a compaction or a probe that found leases. They cover the delay before
     * history is removed, and keep the lists of leases rare.
     */
    private static final int FOLLOW_UP_HEARTBEATS = 20;

    private static final int LEADER_TIMEOUT_MILLIS = 2_000;

    /** A longer gap between two ticks is a pause of the front end, which reveals nothing about the cluster. */
    private static final int TICK_GAP_MILLIS_MAX = 500;

    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private boolean inFlight;
    private boolean registered;
    private long dueMillis = Long.MIN_VALUE;
    private long lastTickMillis = Long.MIN_VALUE;
    private boolean idle;
    private boolean probeInFlight;
    private long probeDueMillis = Long.MIN_VALUE;

    /** The heartbeats that must succeed before a probe may end them. */
    private int requiredHeartbeats = FOLLOW_UP_HEARTBEATS;

    /** The time that heartbeats omit from the front end's clock, so that a faulty primary cannot make up for it. */
    private long idleMillis;

    /** Whether a heartbeat has succeeded since the front end was last idle, during which it may have been evicted. */
    private boolean mayUpload;

    /** The time for which the front end has run since the last heartbeat or probe succeeded, or since its start. */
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
            idleMillis += idle ? dispatcher.nowMillis() - lastTickMillis : 0;
        }
        lastTickMillis = dispatcher.nowMillis();
        if (idle && dispatcher.nowMillis() >= dueMillis + IDLE_INTERVAL_MILLIS) {
            require(1);
        }
        if (!idle && !inFlight && dispatcher.nowMillis() >= dueMillis) {
            inFlight = true;
            dueMillis = dispatcher.nowMillis() + INTERVAL_MILLIS;
            dispatcher.heartbeat(
                    dispatcher.nowMillis() - idleMillis,
                    Callback.of(result -> onResponse((Result.StoreStatus) result), error -> {
                        inFlight = false;
                        lastFailure = error;
                    }));
        }
        if (requiredHeartbeats == 0 && !probeInFlight && dispatcher.nowMillis() >= probeDueMillis) {
            probeInFlight = true;
            probeDueMillis = dispatcher.nowMillis() + INTERVAL_MILLIS;
            dispatcher.probe(Callback.of(result -> onProbeResponse((Result.LeaseList) result), error -> {
                probeInFlight = false;
                require(1);
            }));
        }
    }

    /** Makes sure that a heartbeat follows, because a write may create a lease or leave work for heartbeats. */
    void onWrite() {
        require(inFlight ? 2 : 1);
    }

    private void require(int heartbeats) {
        idle = false;
        requiredHeartbeats = Math.max(requiredHeartbeats, heartbeats);
    }

    private void onResponse(Result.StoreStatus store) {
        inFlight = false;
        registered = true;
        mayUpload = !idle;
        lastFailure = null;
        millisSinceSuccess = 0;
        requiredHeartbeats = Math.max(0, requiredHeartbeats - 1);
        if (store.compactRevision() != lastStatus.compactRevision()) {
            require(FOLLOW_UP_HEARTBEATS);
        } else if (store.hasBacklog() || store.revision() != lastStatus.revision()) {
            require(1);
        }
        lastStatus = store;
        headers.observeRevision(store.revision());
        if (store.hasBacklog()) {
            dueMillis = dispatcher.nowMillis() + BACKLOG_INTERVAL_MILLIS;
        }
    }

    private void onProbeResponse(Result.LeaseList list) {
        probeInFlight = false;
        millisSinceSuccess = 0;
        headers.observeRevision(list.revision());
        if (!list.leases().isEmpty() || list.hasMoreLeases()) {
            require(FOLLOW_UP_HEARTBEATS);
        } else if (list.revision() > lastStatus.revision()) {
            require(1);
        } else if (requiredHeartbeats == 0) {
            idle = true;
            mayUpload = false;
            lastFailure = null;
        }
    }

    /** Returns whether this front end is certainly registered, without which the cluster rejects uploads. */
    boolean mayUpload() {
        return mayUpload;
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
