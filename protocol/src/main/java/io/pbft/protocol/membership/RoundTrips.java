package io.pbft.protocol.membership;

import io.pbft.protocol.Limits;

/** The network round trips from one node to the replicas, as the transport measures them. Not thread-safe. */
public final class RoundTrips {
    /** Shorter round trips are those of a local network. */
    private static final int DISTANT_MILLIS_MIN = 10;

    private final int[] millisByReplica = new int[Limits.REPLICAS_MAX];

    public void record(int replica, int millis) {
        millisByReplica[replica] = millis;
    }

    /**
     * Returns the round trip within which this node reaches all but f members, or 0 on a local network. Faulty replicas
     * can delay their acknowledgements, but cannot raise the result above the round trip to a correct replica.
     */
    public int distanceMillis(Members members) {
        int[] sorted = members.ids().stream()
                .mapToInt(id -> millisByReplica[id])
                .sorted()
                .toArray();
        int millis = sorted[sorted.length - members.quorum().weak()];
        return millis < DISTANT_MILLIS_MIN ? 0 : millis;
    }
}
