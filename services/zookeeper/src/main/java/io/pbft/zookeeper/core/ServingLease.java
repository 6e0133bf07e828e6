package io.pbft.zookeeper.core;

/**
 * Tracks whether the front end may respond to clients.
 *
 * <p>A heartbeat grants a lease for two seconds from the time it was sent, provided that it has been executed and the
 * mirror contains all earlier writes. The replicas add the same two seconds to each session timeout. A client therefore
 * stops receiving replies before its session can expire, and never reads data that is more than two seconds stale. Not
 * thread-safe.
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

    /** Returns whether a heartbeat should be sent. At most one is in flight. */
    boolean isHeartbeatDue(long nowMillis) {
        return !heartbeatInFlight && nowMillis - heartbeatSentMillis >= HEARTBEAT_MILLIS;
    }

    void onHeartbeatSent(long nowMillis) {
        heartbeatInFlight = true;
        heartbeatSentMillis = nowMillis;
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
