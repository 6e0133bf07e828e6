package io.pbft.cli.recover;

import io.pbft.protocol.ClusterConfig;

/**
 * The part of each period in which one replica may recover. The members' slots follow each other in order of their IDs,
 * counted from 1970, so agents need only roughly synchronized clocks. A recovery starts in the first half of its slot,
 * which leaves the second half for the state transfer.
 */
record RecoverySlot(long periodMillis, int rank, int memberCount) {
    static RecoverySlot of(ClusterConfig cluster, int replica) {
        return new RecoverySlot(
                cluster.era().recovery().periodMillis(),
                cluster.era().members().rank(replica),
                cluster.replicas().size());
    }

    /** Returns the most recent start of this slot. */
    long lastStartMillis(long nowMillis) {
        return nowMillis - Math.floorMod(nowMillis - periodMillis * rank / memberCount, periodMillis);
    }

    /** Returns whether a recovery may start now. */
    boolean isOpen(long nowMillis) {
        return nowMillis - lastStartMillis(nowMillis) < periodMillis / memberCount / 2;
    }

    long nextStartMillis(long nowMillis) {
        return lastStartMillis(nowMillis) + periodMillis;
    }
}
