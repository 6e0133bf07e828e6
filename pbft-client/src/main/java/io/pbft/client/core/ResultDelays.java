package io.pbft.client.core;

import io.pbft.protocol.Limits;

/**
 * Remembers how long calls have recently waited for each replica's full results, so that the client designates the
 * replicas that deliver promptly (rule: late results). Every tick of waiting counts, because a faulty replica would stay
 * just below any threshold. Not thread-safe.
 */
final class ResultDelays {
    /** A wait is remembered for this multiple of its length, so a slow replica delays calls for about 1 % of the time. */
    private static final int PENALTY_PER_TICK = 100;

    /** Limits the penalty after a network outage, which is not the replica's fault. */
    private static final int WAIT_TICKS_MAX = 32;

    private final int[] penaltyTicks = new int[Limits.REPLICAS_MAX];

    /** @param replica the designated replica, or -1 if there was none */
    void recordWait(int replica, long ticks) {
        if (replica >= 0) {
            int penalty = PENALTY_PER_TICK * (int) Math.min(ticks, WAIT_TICKS_MAX);
            penaltyTicks[replica] = Math.max(penaltyTicks[replica], penalty);
        }
    }

    /** Returns the number of ticks until the replica's waits are forgotten. */
    int penaltyTicks(int replica) {
        return penaltyTicks[replica];
    }

    /** Returns the longest recent wait for the replica, which decays over time. */
    int recentWaitTicks(int replica) {
        return penaltyTicks[replica] / PENALTY_PER_TICK;
    }

    void tick() {
        for (int i = 0; i < penaltyTicks.length; i++) {
            penaltyTicks[i] = Math.max(0, penaltyTicks[i] - 1);
        }
    }
}
