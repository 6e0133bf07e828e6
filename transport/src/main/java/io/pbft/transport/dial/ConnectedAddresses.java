package io.pbft.transport.dial;

import io.pbft.protocol.NodeId;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Records the IP addresses at which replicas have authenticated on connections that are still open, for the transports
 * that share threads. Thread-safe.
 *
 * <p>A faulty member can point its host name at a correct replica. Every attempt to dial that name would fail in the
 * handshake, and occupy one of the correct replica's handshake slots until the timeout. A few dozen clients would thus lock
 * all new clients of their machine out of that replica, so the dialer skips such an attempt. It does so only after
 * a handshake has reached the wrong replica, because a router can serve several replicas at one IP address and port.
 *
 * <p>One attempt per minute is not skipped. A router may have used its default route only while the replica was down, and
 * the handshake fails before the server has proved that it owns the key. One such response must not cut a replica off for good.
 */
public final class ConnectedAddresses {
    private static final long RECHECK_NANOS = TimeUnit.MINUTES.toNanos(1);

    private record Endpoint(NodeId replica, InetSocketAddress address) {}

    private record Misdirection(Endpoint found, long lastAttemptNanos) {}

    private final Map<Endpoint, Integer> connectionCounts = new HashMap<>();
    private final Map<Endpoint, Misdirection> misdirections = new HashMap<>();
    private final LongSupplier nanoClock;

    public ConnectedAddresses(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    public synchronized void add(NodeId replica, InetSocketAddress address) {
        connectionCounts.merge(new Endpoint(replica, address), 1, Integer::sum);
        misdirections.remove(new Endpoint(replica, address));
    }

    public synchronized void remove(NodeId replica, InetSocketAddress address) {
        connectionCounts.computeIfPresent(
                new Endpoint(replica, address), (key, count) -> count == 1 ? null : count - 1);
        misdirections.values().removeIf(known -> !connectionCounts.containsKey(known.found()));
    }

    public synchronized boolean contains(NodeId replica, InetSocketAddress address) {
        return connectionCounts.containsKey(new Endpoint(replica, address));
    }

    /** Records that an attempt reached the wrong replica, for as long as that replica stays connected at the address. */
    public synchronized void recordMisdirection(NodeId dialled, InetSocketAddress address, NodeId found) {
        if (contains(found, address)) {
            misdirections.put(
                    new Endpoint(dialled, address),
                    new Misdirection(new Endpoint(found, address), nanoClock.getAsLong()));
        }
    }

    /** Returns whether the address led to a different replica and was tried recently. If not, the caller must dial it. */
    public synchronized boolean shouldSkipAttempt(NodeId replica, InetSocketAddress address) {
        Misdirection known = misdirections.get(new Endpoint(replica, address));
        if (known != null && nanoClock.getAsLong() - known.lastAttemptNanos() >= RECHECK_NANOS) {
            recordMisdirection(replica, address, known.found().replica());
            return false;
        }
        return known != null;
    }
}
