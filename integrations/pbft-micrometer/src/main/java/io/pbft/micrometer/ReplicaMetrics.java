package io.pbft.micrometer;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Publishes {@link ReplicaServer#status} in the application's meter registry. The meters use the same names as the
 * replica's {@code /metrics} endpoint and have a {@code replica} tag.
 *
 * <pre>{@code
 * ReplicaMetrics metrics = new ReplicaMetrics(server);
 * metrics.bindTo(registry);
 * }</pre>
 *
 * <p>Closing this binder removes its meters. Do that before binding a new replica with the same ID. Not thread-safe.
 */
public final class ReplicaMetrics implements MeterBinder, AutoCloseable {
    private static final List<String> STATES =
            List.of("NORMAL", "NO_QUORUM", "VIEW_CHANGE", "REJOINING", "JOINING", "HALTED", "REMOVED", "STUCK");

    private record RegisteredMeter(MeterRegistry registry, Meter meter) {}

    private final ReplicaServer server;
    private final List<RegisteredMeter> registeredMeters = new ArrayList<>();

    public ReplicaMetrics(ReplicaServer server) {
        this.server = server;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        ReplicaStatus now = server.status();
        Tags tags = Tags.of("replica", Integer.toString(now.id()));
        registerGauge(registry, tags, "pbft.view", "the current or pending view", ReplicaStatus::view);
        registerGauge(
                registry, tags, "pbft.primary", "1 if this replica is the primary", ReplicaMetrics::primaryGaugeValue);
        registerGauge(
                registry, tags, "pbft.last.executed", "the last sequence number executed", ReplicaStatus::lastExecuted);
        registerGauge(
                registry, tags, "pbft.stable.checkpoint", "last stable checkpoint", ReplicaStatus::stableCheckpoint);
        registerGauge(registry, tags, "pbft.log.slots", "log window slots in use", ReplicaStatus::logSlots);
        registerGauge(registry, tags, "pbft.queued.requests", "queued client requests", ReplicaStatus::queued);
        registerGauge(
                registry,
                tags,
                "pbft.peers.connected",
                "connected peer replicas",
                status -> status.connectedReplicas().size());
        for (String state : STATES) {
            registerGauge(
                    registry,
                    tags.and("state", state),
                    "pbft.state",
                    "1 if the replica is in this state",
                    status -> status.state().equals(state) ? 1 : 0);
        }
        registerCounter(
                registry, tags, "pbft.executed.operations", "operations executed", ReplicaStatus::executedOperations);
        registerCounter(registry, tags, "pbft.view.changes", "view changes", ReplicaStatus::viewChanges);
        registerCounter(
                registry,
                tags,
                "pbft.disk.damaged",
                "corrupt state records detected",
                status -> status.disk().damaged());
        registerCounter(
                registry,
                tags,
                "pbft.disk.repaired",
                "corrupt state records refetched",
                status -> status.disk().repaired());
        for (String event : now.events().keySet()) {
            registerCounter(
                    registry,
                    tags.and("event", event),
                    "pbft.events",
                    "protocol events by type",
                    status -> status.events().getOrDefault(event, 0L));
        }
    }

    private static double primaryGaugeValue(ReplicaStatus status) {
        return status.role().equals("primary") ? 1 : 0;
    }

    private void registerGauge(
            MeterRegistry registry, Tags tags, String name, String what, ToDoubleFunction<ReplicaStatus> value) {
        registeredMeters.add(new RegisteredMeter(
                registry,
                Gauge.builder(name, server, replica -> value.applyAsDouble(replica.status()))
                        .description(what)
                        .tags(tags)
                        .register(registry)));
    }

    private void registerCounter(
            MeterRegistry registry, Tags tags, String name, String what, ToDoubleFunction<ReplicaStatus> value) {
        registeredMeters.add(new RegisteredMeter(
                registry,
                FunctionCounter.builder(name, server, replica -> value.applyAsDouble(replica.status()))
                        .description(what)
                        .tags(tags)
                        .register(registry)));
    }

    @Override
    public void close() {
        registeredMeters.forEach(one -> one.registry().remove(one.meter()));
        registeredMeters.clear();
    }
}
