package io.pbft.transport.dial;

import io.pbft.protocol.NodeId;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Records the IP addresses at which replicas have authenticated on connections that are still open, for the transports
 * that share threads. Thread-safe.
 *
 * <p>A faulty member can point its host name at a correct replica. Every attempt to dial that name would fail in the
 * handshake, and occupy one of the correct replica's handshake slots until the timeout. A few dozen clients would thus lock
 * all new clients of their machine out of that replica, so the dialer skips such an attempt. It does so only after
 * a handshake has reached the wrong replica, because a router can serve several replicas at one IP address and port.
 */
public final class ConnectedAddresses {
    private record Endpoint(NodeId replica, InetSocketAddress address) {}

    private record Misdirection(Endpoint dialled, Endpoint found) {}

    private final Map<Endpoint, Integer> connectionCounts = new ConcurrentHashMap<>();
    private final Set<Misdirection> misdirections = ConcurrentHashMap.newKeySet();

    public void add(NodeId replica, InetSocketAddress address) {
        connectionCounts.merge(new Endpoint(replica, address), 1, Integer::sum);
    }

    public synchronized void remove(NodeId replica, InetSocketAddress address) {
        connectionCounts.computeIfPresent(
                new Endpoint(replica, address), (key, count) -> count == 1 ? null : count - 1);
        misdirections.removeIf(known -> !connectionCounts.containsKey(known.found()));
    }

    public boolean contains(NodeId replica, InetSocketAddress address) {
        return connectionCounts.containsKey(new Endpoint(replica, address));
    }

    /** Records that an attempt reached the wrong replica, for as long as that replica stays connected at the address. */
    public synchronized void recordMisdirection(NodeId dialled, InetSocketAddress address, NodeId found) {
        if (contains(found, address)) {
            misdirections.add(new Misdirection(new Endpoint(dialled, address), new Endpoint(found, address)));
        }
    }

    public boolean leadsToOtherReplica(NodeId replica, InetSocketAddress address) {
        return misdirections.stream().map(Misdirection::dialled).anyMatch(new Endpoint(replica, address)::equals);
    }
}
