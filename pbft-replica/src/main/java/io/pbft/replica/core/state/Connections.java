package io.pbft.replica.core.state;

import java.util.TreeMap;
import java.util.TreeSet;

/** Tracks the connections to the peers. A connection counts as open until the driver reports otherwise. Not thread-safe. */
public final class Connections {
    private final ReplicaState state;

    /** The peers whose connections have never opened since this replica started. */
    private final TreeSet<Integer> neverConnectedPeers = new TreeSet<>();

    /** The tick at which each closed connection closed, by peer. */
    private final TreeMap<Integer, Long> closedTicks = new TreeMap<>();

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

    public boolean isOpen(int replica) {
        return !neverConnectedPeers.contains(replica) && !closedTicks.containsKey(replica);
    }

    /** Returns whether the connection has been closed long enough to shorten a timeout. */
    public boolean isClosedPastTimeout(int replica) {
        Long closedTick = closedTicks.get(replica);
        return closedTick != null
                && state.currentTick() - closedTick >= state.toTicks(state.parameters.disconnectedTimeoutMillis());
    }
}
