package io.pbft.zookeeper.core;

/**
 * Tracks whether the front end may respond to clients.
 *
 * <p>A heartbeat grants a lease for two seconds from the time it was sent, provided that it has been executed and the
 * mirror contains all earlier writes. The replicas add the same two seconds to each session timeout. A client therefore
 * stops receiving replies before its session can expire, and never reads data that is more than two seconds stale. Not
 * thread-safe.
 *
 * <p>Every heartbeat adds to the ledger, so an idle front end sends <i>probes</i> instead, which are unordered reads. A
 * probe shows that the cluster is available, but grants no lease. The next client therefore waits for a heartbeat.
 */
final class ServingLease {
    private static final long DURATION_MILLIS = 2_000;
    private static final long HEARTBEAT_MILLIS = 1_000;

    private boolean heartbeatInFlight;
    private long heartbeatSentMillis = Long.MIN_VALUE / 2;

    /** The zxid that the mirror must reach before the last heartbeat extends the lease. */
    private long requiredZxid;

    private long pendingExpiryMillis = Long.MIN_VALUE / 2;
    private long expiryMillis = Long.MIN_VALUE / 2;

    private boolean probeInFlight;
    private long probeSentMillis = Long.MIN_VALUE / 2;
    private long availableUntilMillis = Long.MIN_VALUE / 2;

    /** The front end's clock in its last heartbeat, and whether it has sent a probe since. */
    private long clockMillis;

    private boolean wasIdle = true;

    /** Returns whether a heartbeat should be sent. At most one is in flight. */
    boolean isHeartbeatDue(long nowMillis) {
        return !heartbeatInFlight && nowMillis - heartbeatSentMillis >= HEARTBEAT_MILLIS;
    }

    /** Returns the clock for the heartbeat. It omits idle time, so that a faulty primary cannot make up for that time. */
    long onHeartbeatSent(long nowMillis) {
        clockMillis += wasIdle ? 0 : nowMillis - heartbeatSentMillis;
        wasIdle = false;
        heartbeatInFlight = true;
        heartbeatSentMillis = nowMillis;
        return clockMillis;
    }

    boolean isProbeDue(long nowMillis) {
        return !probeInFlight && nowMillis - Math.max(probeSentMillis, heartbeatSentMillis) >= HEARTBEAT_MILLIS;
    }

    void onProbeSent(long nowMillis) {
        wasIdle = true;
        probeInFlight = true;
        probeSentMillis = nowMillis;
    }

    void onProbeEnded(boolean answered) {
        probeInFlight = false;
        if (answered) {
            availableUntilMillis = probeSentMillis + DURATION_MILLIS;
        }
    }

    /** Returns whether a probe has recently succeeded. */
    boolean isClusterAvailable(long nowMillis) {
        return nowMillis < availableUntilMillis;
    }

    /** Records that the replicas executed the heartbeat when the tree was at {@code zxid}. */
    void onHeartbeatExecuted(long zxid) {
        heartbeatInFlight = false;
        requiredZxid = zxid;
        pendingExpiryMillis = heartbeatSentMillis + DURATION_MILLIS;
    }

    void onHeartbeatFailed() {
        heartbeatInFlight = false;
    }

    /** Records that the mirror has reached {@code zxid}. */
    void onZxidReached(long zxid) {
        if (zxid >= requiredZxid) {
            expiryMillis = Math.max(expiryMillis, pendingExpiryMillis);
        }
    }

    boolean isValid(long nowMillis) {
        return nowMillis < expiryMillis;
    }
}
