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
 * A replica in an application's own registry: what {@link ReplicaServer#status} says, under the names that the replica's own
 * {@code /metrics} has for it, with the tag {@code replica}.
 *
 * <pre>{@code
 *   ReplicaMetrics metrics = new ReplicaMetrics(server);
 *   metrics.bindTo(registry);
 * }</pre>
 *
 * <p>To close it takes the meters out of the registry: before another replica with the same id is bound to it. NOT thread-safe.
 */
public final class ReplicaMetrics implements MeterBinder, AutoCloseable {
    private static final List<String> STATES =
            List.of("NORMAL", "NO_QUORUM", "VIEW_CHANGE", "REJOINING", "JOINING", "HALTED", "REMOVED");

    private record Bound(MeterRegistry registry, Meter meter) {}

    private final ReplicaServer server;
    private final List<Bound> bound = new ArrayList<>();

    public ReplicaMetrics(ReplicaServer server) {
        this.server = server;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        ReplicaStatus now = server.status();
        Tags tags = Tags.of("replica", Integer.toString(now.id()));
        gauge(registry, tags, "pbft.view", "the view this replica is in, or wants", ReplicaStatus::view);
        gauge(registry, tags, "pbft.primary", "1: it is the primary of its view", ReplicaMetrics::primary);
        gauge(registry, tags, "pbft.last.executed", "the last sequence number executed", ReplicaStatus::lastExecuted);
        gauge(registry, tags, "pbft.stable.checkpoint", "the last stable one", ReplicaStatus::stableCheckpoint);
        gauge(registry, tags, "pbft.log.slots", "sequence numbers of the window in use", ReplicaStatus::logSlots);
        gauge(registry, tags, "pbft.queued.requests", "requests that wait", ReplicaStatus::queued);
        gauge(
                registry,
                tags,
                "pbft.peers.connected",
                "other replicas that it has a connection with",
                status -> status.connectedReplicas().size());
        for (String state : STATES) {
            gauge(
                    registry,
                    tags.and("state", state),
                    "pbft.state",
                    "1: it is in this state",
                    status -> status.state().equals(state) ? 1 : 0);
        }
        counter(registry, tags, "pbft.executed.operations", "operations run", ReplicaStatus::executedOperations);
        counter(registry, tags, "pbft.view.changes", "views that were changed", ReplicaStatus::viewChanges);
        counter(
                registry,
                tags,
                "pbft.disk.damaged",
                "records of the state that were found damaged",
                status -> status.disk().damaged());
        counter(
                registry,
                tags,
                "pbft.disk.repaired",
                "those of them that were put back",
                status -> status.disk().repaired());
        for (String event : now.events().keySet()) {
            counter(
                    registry,
                    tags.and("event", event),
                    "pbft.events",
                    "what the core noted",
                    status -> status.events().getOrDefault(event, 0L));
        }
    }

    private static double primary(ReplicaStatus status) {
        return status.role().equals("primary") ? 1 : 0;
    }

    private void gauge(
            MeterRegistry registry, Tags tags, String name, String what, ToDoubleFunction<ReplicaStatus> value) {
        bound.add(new Bound(
                registry,
                Gauge.builder(name, server, replica -> value.applyAsDouble(replica.status()))
                        .description(what)
                        .tags(tags)
                        .register(registry)));
    }

    private void counter(
            MeterRegistry registry, Tags tags, String name, String what, ToDoubleFunction<ReplicaStatus> value) {
        bound.add(new Bound(
                registry,
                FunctionCounter.builder(name, server, replica -> value.applyAsDouble(replica.status()))
                        .description(what)
                        .tags(tags)
                        .register(registry)));
    }

    @Override
    public void close() {
        bound.forEach(one -> one.registry().remove(one.meter()));
        bound.clear();
    }
}
