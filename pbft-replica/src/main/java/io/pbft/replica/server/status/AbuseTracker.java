package io.pbft.replica.server.status;

import io.pbft.protocol.NodeId;
import java.net.InetAddress;
import java.time.Duration;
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
public final class AbuseTracker {
    /** The number of incidents, at least a second apart, after which a node is reported. */
    static final int INCIDENTS_MIN = 3;

    static final int TRACKED_MAX = 256;

    private static final long INCIDENT_GAP_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RETENTION_NANOS = TimeUnit.MINUTES.toNanos(1);

    private record IncidentCount(long count, long lastNanos) {}

    private final LongSupplier nanoClock;
    private final Map<Integer, IncidentCount> throttledClients = new LinkedHashMap<>();
    private final Map<Integer, IncidentCount> nonReadingClients = new LinkedHashMap<>();
    private final Map<Integer, IncidentCount> expensiveClients = new LinkedHashMap<>();
    private final Map<String, IncidentCount> unauthenticatedPeers = new LinkedHashMap<>();

    /** Counts all unauthenticated peers together, because each attempt may come from a different address. */
    private @Nullable IncidentCount unauthenticatedTotal;

    AbuseTracker(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    public synchronized void onClientThrottled(NodeId client) {
        recordIncident(throttledClients, client.index(), 1);
    }

    public synchronized void onClientNotReading(NodeId client) {
        recordIncident(nonReadingClients, client.index(), 1);
    }

    /** Each second counts as one incident. */
    public synchronized void onLongTurn(int client, Duration time) {
        recordIncident(expensiveClients, client, time.toSeconds());
    }

    public synchronized void onUnauthenticatedPeer(InetAddress address) {
        unauthenticatedTotal = addIncident(unauthenticatedTotal, 1);
        recordIncident(unauthenticatedPeers, address.getHostAddress(), 1);
    }

    synchronized AbuseReport recentReport() {
        boolean crowded = unauthenticatedTotal != null && unauthenticatedTotal.count() >= INCIDENTS_MIN;
        return new AbuseReport(
                offenders(throttledClients, INCIDENTS_MIN),
                offenders(nonReadingClients, INCIDENTS_MIN),
                crowded ? offenders(unauthenticatedPeers, 1) : List.of(),
                offenders(expensiveClients, INCIDENTS_MIN));
    }

    private <T> void recordIncident(Map<T, IncidentCount> all, T offender, long count) {
        all.put(offender, addIncident(all.remove(offender), count));
        if (all.size() > TRACKED_MAX) {
            all.remove(all.keySet().iterator().next());
        }
    }

    private IncidentCount addIncident(@Nullable IncidentCount before, long count) {
        long now = nanoClock.getAsLong();
        if (before == null || now - before.lastNanos() > RETENTION_NANOS) {
            return new IncidentCount(count, now);
        }
        return now - before.lastNanos() < INCIDENT_GAP_NANOS ? before : new IncidentCount(before.count() + count, now);
    }

    /** Returns the nodes with at least {@code times} incidents, the most frequent first. */
    private <T> List<T> offenders(Map<T, IncidentCount> all, int times) {
        long now = nanoClock.getAsLong();
        all.values().removeIf(seen -> now - seen.lastNanos() > RETENTION_NANOS);
        return all.entrySet().stream()
                .filter(offender -> offender.getValue().count() >= times)
                .sorted(Comparator.comparingLong(
                        offender -> -offender.getValue().count()))
                .map(Map.Entry::getKey)
                .toList();
    }
}
