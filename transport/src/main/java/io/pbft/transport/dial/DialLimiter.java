package io.pbft.transport.dial;

import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;

/**
 * Limits the concurrent connection attempts of the transports that share threads. Thread-safe.
 *
 * <p>Concurrent handshakes share one thread on each side, so they all finish at about the same time. If there are too many,
 * they all exceed the handshake timeout and start again. An attempt that waits here has no running timeout. The limit
 * applies to each replica separately, so that a silent replica cannot delay the connections to other replicas.
 */
public final class DialLimiter {
    /** An attempt takes two round trips, so this allows 100 connections per second to a replica that is 80 ms away. */
    public static final int ATTEMPTS_MAX = 16;

    private final Map<InetSocketAddress, Attempts> attempts = new HashMap<>();

    private static final class Attempts {
        final Queue<Runnable> waiting = new ArrayDeque<>();
        int running;
    }

    /** Starts an attempt now or in its turn. The task must not block, and must lead to one call of {@link #release}. */
    public synchronized void acquire(InetSocketAddress address, Runnable start) {
        Attempts known = attempts.computeIfAbsent(address, key -> new Attempts());
        if (known.running < ATTEMPTS_MAX) {
            known.running++;
            start.run();
        } else {
            known.waiting.add(start);
        }
    }

    public synchronized void release(InetSocketAddress address) {
        Attempts known = Objects.requireNonNull(attempts.get(address), "no attempt is running");
        Runnable next = known.waiting.poll();
        if (next != null) {
            next.run();
        } else if (--known.running == 0) {
            attempts.remove(address);
        }
    }
}
