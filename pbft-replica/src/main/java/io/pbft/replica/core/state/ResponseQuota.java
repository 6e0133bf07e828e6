package io.pbft.replica.core.state;

import java.util.TreeMap;

/**
 * Limits the work that one replica or client can cause with requests, because a request of a few bytes may cost megabytes.
 * Work is measured in bytes that are read, hashed or sent. Each requester may use {@link #BURST_BYTES} in a burst and
 * {@link #BYTES_PER_MILLI} afterwards. That is more than a cluster orders in the same time, so a lagging replica catches
 * up. NOT thread-safe.
 *
 * <p>docs/reference/wire-format.md lists the limits for clients. These limits apply to the requests of a replica:
 *
 * <ul>
 *   <li>A STATUS gets up to 64 DECISIONs or this replica's own votes, within the quota and four times per tick. The
 *       same data is not repeated within half a status interval. It gets a STABLE-PROOF, and within the quota a
 *       NEW-VIEW, once per status interval.
 *   <li>A BATCH-FETCH is served within the quota and four times per tick. A batch is not repeated within half a status
 *       interval, or within a request timeout if it is large.
 *   <li>A NOTICE from the primary gets one REQUEST per NOTICE that the backup sent, and none again within half a
 *       request timeout.
 *   <li>An OUTLINE causes one BATCH-FETCH immediately, and then one per tick for all missing batches together.
 *   <li>A STATE-FETCH gets up to 512 KiB plus one node, at 32 MiB/s for all replicas together. Each lookup costs 256
 *       bytes, even if it finds nothing. Eight requests per replica may be queued.
 *   <li>A vote for a different digest gets the accepted PRE-PREPARE once per signer, view and sequence number.
 * </ul>
 *
 * <p>Approvals and keys are verified before execution authorizes their sender, so a correct primary's batch contains at
 * most 320. A batch with more stays valid, but is verified in the background, and an expensive BATCH-BODY is verified
 * only if it was requested from its sender. A backup accepts a request with more than 8 only from its client, which
 * resends it if a view change drops it. The primary grants each backup three clients' quotas of such checks.
 */
public final class ResponseQuota {
    /** The burst size. The last response of a burst may exceed it. */
    public static final long BURST_BYTES = 4L << 20;

    public static final long BYTES_PER_MILLI = 64L << 10;

    private final ReplicaState state;
    private final int scale;

    /** The bytes charged to each requester. */
    private final TreeMap<Integer, Usage> usageByRequester = new TreeMap<>();

    private record Usage(long bytes, long tick) {}

    public ResponseQuota(ReplicaState state) {
        this(state, 1);
    }

    /** Creates a quota with {@code scale} times the usual burst and rate. */
    public ResponseQuota(ReplicaState state, int scale) {
        this.state = state;
        this.scale = scale;
    }

    public boolean hasCapacity(int requester) {
        return usedBytes(requester) < BURST_BYTES * scale;
    }

    public void charge(int requester, long bytes) {
        usageByRequester.put(requester, new Usage(usedBytes(requester) + bytes, state.currentTick()));
    }

    private long usedBytes(int requester) {
        Usage before = usageByRequester.get(requester);
        if (before == null) {
            return 0;
        }
        long drainedBytes =
                (state.currentTick() - before.tick()) * state.parameters.tickMillis() * BYTES_PER_MILLI * scale;
        return Math.max(0, before.bytes() - drainedBytes);
    }
}
