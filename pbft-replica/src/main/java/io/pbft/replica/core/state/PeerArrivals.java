package io.pbft.replica.core.state;

import io.pbft.protocol.Quorum;

/**
 * Tracks which peers have arrived since this replica started. Replicas neither start nor change eras simultaneously,
 * and a primary cannot lead until both it and a quorum have arrived.
 *
 * <p>In the first era, a peer arrives when its connection opens. In later eras the connections are already open, so a
 * peer arrives with its first message of the new era. Not thread-safe.
 */
public final class PeerArrivals {
    private final boolean[] absentByReplica;
    private final long[] arrivalTick;
    private final Quorum quorum;

    /** When a quorum had arrived, or 0 if it was present from the start. */
    private long quorumArrivalTick;

    PeerArrivals(int end, Quorum quorum) {
        this.absentByReplica = new boolean[end];
        this.arrivalTick = new long[end];
        this.quorum = quorum;
    }

    /** Records that {@code replica} was absent when this replica started. */
    public void markAbsent(int replica) {
        absentByReplica[replica] = true;
    }

    public void onArrival(int replica, long tick) {
        if (!absentByReplica[replica]) {
            return;
        }
        boolean lacked = lacksQuorum();
        absentByReplica[replica] = false;
        arrivalTick[replica] = tick;
        if (lacked && !lacksQuorum()) {
            quorumArrivalTick = tick;
        }
    }

    /** Returns whether {@code primary} or a quorum has yet to arrive. */
    public boolean isPrimaryOrQuorumAbsent(int primary) {
        return absentByReplica[primary] || lacksQuorum();
    }

    /**
     * Returns the first tick at which {@code primary} could lead, or 0 if it always could. Reconnecting does not change
     * it.
     */
    public long readyToLeadTick(int primary) {
        return Math.max(arrivalTick[primary], quorumArrivalTick);
    }

    private boolean lacksQuorum() {
        int missing = 0;
        for (boolean isAbsent : absentByReplica) {
            missing += isAbsent ? 1 : 0;
        }
        return quorum.replicas() - missing < quorum.quorum();
    }
}
