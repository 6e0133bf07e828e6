package io.pbft.replica.core.state;

import io.pbft.protocol.membership.RoundTrips;
import java.util.TreeMap;
import java.util.TreeSet;

/** Tracks the connections to the peers. A connection counts as open until the driver reports otherwise. Not thread-safe. */
public final class Connections {
    /** The round trips that TCP usually needs for a large message, such as a batch or a NEW-VIEW. */
    private static final int TRANSIT_ROUND_TRIPS = 8;

    /** The round trips that TCP may need for a large message despite packet loss. */
    private static final int TRANSFER_ROUND_TRIPS = 24;

    private static final int EXTENSION_TIMEOUTS_MAX = 3;

    private final ReplicaState state;

    /** The peers whose connections have never opened since this replica started. */
    private final TreeSet<Integer> neverConnectedPeers = new TreeSet<>();

    /** The tick at which each closed connection closed, by peer. */
    private final TreeMap<Integer, Long> closedTicks = new TreeMap<>();

    /** The tick at which data last arrived, by peer. */
    private final TreeMap<Integer, Long> heardTicks = new TreeMap<>();

    private final RoundTrips roundTrips = new RoundTrips();
    private int distanceTicks;

    Connections(ReplicaState state) {
        this.state = state;
    }

    public void markNeverOpened(int replica) {
        neverConnectedPeers.add(replica);
    }

    public void markOpen(int replica) {
        neverConnectedPeers.remove(replica);
        closedTicks.remove(replica);
    }

    /** Records that the connection is closed, and returns false if that was already known. */
    public boolean markClosed(int replica) {
        return closedTicks.putIfAbsent(replica, state.currentTick()) == null;
    }

    public void markHeard(int replica, int roundTripMillis) {
        heardTicks.put(replica, state.currentTick());
        roundTrips.record(replica, roundTripMillis);
        int millis = roundTrips.distanceMillis(state.members);
        distanceTicks = millis == 0 ? 0 : state.toTicks(millis);
    }

    /** Returns for how long no data has arrived from a peer, or 0 if none ever has. */
    public long silentTicks(int replica) {
        return state.currentTick() - heardTicks.getOrDefault(replica, state.currentTick());
    }

    /** Returns {@link RoundTrips#distanceMillis} in ticks. */
    public int distanceTicks() {
        return distanceTicks;
    }

    /**
     * Returns the ticks to add to a timeout for progress, such as the request timeout, because large messages take many
     * round trips between distant sites. Returns 0 on a local network.
     */
    public long extensionTicks() {
        return boundedTicks(TRANSFER_ROUND_TRIPS);
    }

    /** Returns the ticks of this many round trips. No measurement can extend a wait without bound. */
    private long boundedTicks(int count) {
        long limit = (long) EXTENSION_TIMEOUTS_MAX * state.toTicks(state.parameters.requestTimeoutMillis());
        return Math.min(limit, (long) count * distanceTicks);
    }

    /** Returns for how long a large message may be in transit between distant sites, or 0 on a local network. */
    public long transitTicks() {
        return boundedTicks(TRANSIT_ROUND_TRIPS);
    }

    public boolean isOpen(int replica) {
        return !neverConnectedPeers.contains(replica) && !closedTicks.containsKey(replica);
    }

    /**
     * Returns whether the connection has been closed for at least {@code disconnectedTimeoutMillis}. If the peer is the
     * primary, a backup may then leave the view without waiting for its full timeout.
     */
    public boolean isClosedPastTimeout(int replica) {
        Long closedTick = closedTicks.get(replica);
        return closedTick != null
                && state.currentTick() - closedTick >= state.toTicks(state.parameters.disconnectedTimeoutMillis());
    }
}
