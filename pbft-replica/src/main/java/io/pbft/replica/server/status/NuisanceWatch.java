package io.pbft.replica.server.status;

import io.pbft.protocol.NodeId;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Builds the {@link AbuseReport} by separating repeated incidents from isolated ones. The report only informs operators
 * and triggers no action. Thread-safe.
 */
public final class NuisanceWatch {
    /** The number of incidents, at least a second apart, after which a node is reported. */
    static final int TIMES = 3;

    static final int KEPT_MAX = 256;

    private static final long APART_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long KEPT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private record Seen(long times, long nanos) {}

    private final LongSupplier nanoClock;
    private final Map<Integer, Seen> greedy = new LinkedHashMap<>();
    private final Map<Integer, Seen> deaf = new LinkedHashMap<>();
    private final Map<String, Seen> strangers = new LinkedHashMap<>();

    /** Counts all unauthenticated peers together, because each attempt may come from a different address. */
    private @Nullable Seen crowd;

    NuisanceWatch(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    public synchronized void greedy(NodeId client) {
        note(greedy, client.index());
    }

    public synchronized void deaf(NodeId client) {
        note(deaf, client.index());
    }

    public synchronized void stranger(InetAddress address) {
        crowd = again(crowd);
        note(strangers, address.getHostAddress());
    }

    synchronized AbuseReport lately() {
        boolean crowded = crowd != null && crowd.times() >= TIMES;
        return new AbuseReport(named(greedy, TIMES), named(deaf, TIMES), crowded ? named(strangers, 1) : List.of());
    }

    private <T> void note(Map<T, Seen> all, T one) {
        all.put(one, again(all.remove(one)));
        if (all.size() > KEPT_MAX) {
            all.remove(all.keySet().iterator().next());
        }
    }

    private Seen again(@Nullable Seen before) {
        long now = nanoClock.getAsLong();
        if (before == null || now - before.nanos() > KEPT_NANOS) {
            return new Seen(1, now);
        }
        return now - before.nanos() < APART_NANOS ? before : new Seen(before.times() + 1, now);
    }

    /** Returns the nodes with at least {@code times} incidents, the most frequent first. */
    private <T> List<T> named(Map<T, Seen> all, int times) {
        long now = nanoClock.getAsLong();
        all.values().removeIf(seen -> now - seen.nanos() > KEPT_NANOS);
        return all.entrySet().stream()
                .filter(one -> one.getValue().times() >= times)
                .sorted(Comparator.comparingLong(one -> -one.getValue().times()))
                .map(Map.Entry::getKey)
                .toList();
    }
}
