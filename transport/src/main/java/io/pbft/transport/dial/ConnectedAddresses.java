package io.pbft.transport.dial;

import io.pbft.protocol.NodeId;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Records the IP addresses at which replicas have authenticated on connections that are still open, for the transports
 * that share threads. Thread-safe.
 *
 * <p>A faulty member can point its host name at a correct replica. Every attempt to dial that name would fail in the
 * handshake, and occupy one of the correct replica's handshake slots until the timeout. A few dozen clients would thus lock
 * all new clients of their machine out of that replica, so the dialer skips such an attempt.
 */
public final class ConnectedAddresses {
    private record Endpoint(NodeId replica, InetSocketAddress address) {}

    private final Map<Endpoint, Integer> connectionCounts = new ConcurrentHashMap<>();

    public void add(NodeId replica, InetSocketAddress address) {
        connectionCounts.merge(new Endpoint(replica, address), 1, Integer::sum);
    }

    public void remove(NodeId replica, InetSocketAddress address) {
        connectionCounts.computeIfPresent(
                new Endpoint(replica, address), (key, count) -> count == 1 ? null : count - 1);
    }

    public boolean contains(NodeId replica, InetSocketAddress address) {
        return connectionCounts.containsKey(new Endpoint(replica, address));
    }
}
