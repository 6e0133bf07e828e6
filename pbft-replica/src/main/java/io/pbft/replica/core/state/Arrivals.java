package io.pbft.replica.core.state;

import io.pbft.protocol.Quorum;

/**
 * Who has come since this replica started. The processes of a cluster do not start at the same moment, and do not all pass from
 * one era to the next at the same moment: a primary can lead nobody before it is there itself, and a quorum with it.
 *
 * <p>One has come when its connection opens. Where an era follows another, connections are open from before; there it has come
 * when it says something in this era. NOT thread-safe.
 */
public final class Arrivals {
    private final boolean[] awaited;
    private final long[] cameTick;
    private final Quorum quorum;

    /** When a quorum was there; 0: from the start. */
    private long quorumTick;

    Arrivals(int end, Quorum quorum) {
        this.awaited = new boolean[end];
        this.cameTick = new long[end];
        this.quorum = quorum;
    }

    /** {@code replica} was not there when this one started. */
    public void awaits(int replica) {
        awaited[replica] = true;
    }

    public void comes(int replica, long tick) {
        if (!awaited[replica]) {
            return;
        }
        boolean lacked = lacksQuorum();
        awaited[replica] = false;
        cameTick[replica] = tick;
        if (lacked && !lacksQuorum()) {
            quorumTick = tick;
        }
    }

    /** Whether {@code primary} is not there yet, or has no quorum to lead. */
    public boolean areAwaited(int primary) {
        return awaited[primary] || lacksQuorum();
    }

    /** From when on {@code primary} could lead; 0: from the start. Coming again changes nothing. */
    public long sinceTick(int primary) {
        return Math.max(cameTick[primary], quorumTick);
    }

    private boolean lacksQuorum() {
        int missing = 0;
        for (boolean one : awaited) {
            missing += one ? 1 : 0;
        }
        return quorum.replicas() - missing < quorum.quorum();
    }
}
