package io.pbft.zookeeper.core;

/**
 * Tracks whether the front end may respond to clients.
 *
 * <p>A heartbeat grants a lease for two seconds from the time it was sent, provided that it has been executed and the
 * mirror contains all earlier writes. The replicas add the same two seconds to each session timeout. A client therefore
 * stops receiving replies before its session can expire, and never reads data that is more than two seconds stale. Not
 * thread-safe.
 */
final class Lease {
    private static final long MILLIS = 2_000;
    private static final long BEAT_MILLIS = 1_000;

    private boolean outstanding;
    private long sentAt = Long.MIN_VALUE / 2;

    /** The zxid that the mirror must reach before the last heartbeat extends the lease. */
    private long needed;

    private long next = Long.MIN_VALUE / 2;
    private long until = Long.MIN_VALUE / 2;

    /** Returns whether a heartbeat should be sent. At most one is in flight. */
    boolean isDue(long nowMillis) {
        return !outstanding && nowMillis - sentAt >= BEAT_MILLIS;
    }

    void sent(long nowMillis) {
        outstanding = true;
        sentAt = nowMillis;
    }

    /** Records that the replicas executed the heartbeat when the tree was at {@code zxid}. */
    void executed(long zxid) {
        outstanding = false;
        needed = zxid;
        next = sentAt + MILLIS;
    }

    void failed() {
        outstanding = false;
    }

    /** Records that the mirror has reached {@code zxid}. */
    void reached(long zxid) {
        if (zxid >= needed) {
            until = Math.max(until, next);
        }
    }

    boolean holds(long nowMillis) {
        return nowMillis < until;
    }
}
