package io.pbft.transport;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Resolves the replicas' host names on demand, because DNS records can change at any time. Thread-safe. */
final class ReplicaAddressResolver {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaAddressResolver.class);

    /** The minimum pause between lookups. Unauthenticated peers trigger them, and dialling needs the same thread. */
    private static final long LOOKUP_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Limits the addresses per host name, because a faulty replica's name could resolve to any number of them. */
    private static final int ADDRESSES_PER_HOST_MAX = 4;

    private final Executor resolver;
    private final Consumer<Set<InetAddress>> onResolved;
    private final AtomicBoolean lookupInFlight = new AtomicBoolean();
    private volatile long nextLookupNanos = System.nanoTime();

    ReplicaAddressResolver(Executor resolver, Consumer<Set<InetAddress>> onResolved) {
        this.resolver = resolver;
        this.onResolved = onResolved;
    }

    /** Starts an asynchronous lookup, unless one is running or finished recently. */
    void lookUp(Collection<InetSocketAddress> replicas) {
        if (System.nanoTime() - nextLookupNanos < 0 || !lookupInFlight.compareAndSet(false, true)) {
            return;
        }
        try {
            resolver.execute(() -> {
                try {
                    onResolved.accept(resolve(replicas));
                } finally {
                    nextLookupNanos = System.nanoTime() + LOOKUP_PAUSE_NANOS;
                    lookupInFlight.set(false);
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("skipping the DNS lookup because the transport is closing");
        }
    }

    private static Set<InetAddress> resolve(Collection<InetSocketAddress> replicas) {
        Set<InetAddress> addresses = new HashSet<>();
        for (InetSocketAddress replica : replicas) {
            try {
                Arrays.stream(InetAddress.getAllByName(replica.getHostString()))
                        .limit(ADDRESSES_PER_HOST_MAX)
                        .forEach(addresses::add);
            } catch (UnknownHostException e) {
                LOG.debug("cannot look up {}: {}", replica, e.getMessage());
            }
        }
        return addresses;
    }
}
