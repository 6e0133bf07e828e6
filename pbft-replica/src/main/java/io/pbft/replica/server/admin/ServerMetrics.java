package io.pbft.replica.server.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.message.Message;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.Counters;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.status.ClusterWatch;
import io.pbft.transport.Incident;
import io.pbft.transport.TransportStats;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** The replica in numbers, as Prometheus reads them. Every value is read from a report or a counter. Thread-safe. */
public final class ServerMetrics implements AutoCloseable {
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final JvmGcMetrics gc = new JvmGcMetrics();

    /** Held here: the registry itself remembers what it measures only weakly. */
    private final Supplier<ReplicaReport> report;

    private final Supplier<Optional<TransferReport>> transfer;
    private final Counters counters;

    private final Supplier<TransportStats> network;
    private final Journal journal;
    private final Supplier<DiskStatus> disk;
    private final AgreementTimer agreement = new AgreementTimer(registry);
    private final StageTimer stages = new StageTimer(System::nanoTime);
    private volatile @Nullable ClusterMetrics cluster;

    public ServerMetrics(
            Supplier<ReplicaReport> report,
            Supplier<Optional<TransferReport>> transfer,
            Counters counters,
            Supplier<TransportStats> network,
            Journal journal,
            Supplier<DiskStatus> disk) {
        this.report = report;
        this.transfer = transfer;
        this.counters = counters;
        this.network = network;
        this.journal = journal;
        this.disk = disk;
    }

    /** Begins to measure. It takes its time, so a replica does it once it serves. */
    public void register(Admission admission, Inbox inbox) {
        gauge("pbft.view", "the view that this replica is in, or asks for", r -> Era.within(r.view()));
        gauge("pbft.era", "grows when members or parameters of the cluster change", r -> Era.of(r.view()));
        gauge("pbft.primary", "1: it is the primary of its view", r -> r.primary() ? 1 : 0);
        gauge("pbft.last.executed", "the last sequence number executed", ReplicaReport::lastExecuted);
        gauge("pbft.stable.checkpoint", "the last stable checkpoint", ReplicaReport::stableCheckpoint);
        gauge("pbft.log.slots", "sequence numbers of the window in use", ReplicaReport::logSlots);
        gauge("pbft.queued.requests", "requests that wait", ReplicaReport::queued);
        transfer(
                "pbft.transfer.received.bytes",
                "bytes that the current state transfer has received",
                TransferReport::bytesReceived);
        transfer("pbft.transfer.missing.entries", "entries that it still needs", TransferReport::entriesMissing);
        counter("pbft.executed.operations", "operations executed", ReplicaReport::executedOperations);
        counter("pbft.view.changes", "views that were changed", ReplicaReport::viewChanges);
        Gauge.builder("pbft.inbox.messages", inbox, Inbox::size)
                .description("messages that wait for the core")
                .register(registry);
        Gauge.builder("pbft.admitted.messages", admission, Admission::messages)
                .description("messages that have arrived and are not handled yet")
                .register(registry);
        FunctionCounter.builder("pbft.messages.accepted", counters, Counters::acceptedMessages)
                .description("messages that were verified and handed to the core")
                .register(registry);
        FunctionCounter.builder("pbft.votes.spent", counters, Counters::spentVotes)
                .description("votes that came after their quorum, and were not verified")
                .register(registry);
        for (Rejection reason : Rejection.values()) {
            refused(reason.name());
        }
        refused(Counters.MALFORMED);
        refused(Counters.NO_ROOM);
        refused(Counters.SHUT_OUT);
        refused(Counters.CONTRADICTION);
        refused(Counters.MORE_VOTES);
        refused(Counters.NOT_VERIFIABLE);
        for (CoreEvent event : CoreEvent.values()) {
            FunctionCounter.builder("pbft.events", counters, c -> c.events(event))
                    .description("events of the protocol")
                    .tag("event", event.name())
                    .register(registry);
        }
        network("bytes", "in", TransportStats::bytesIn);
        network("bytes", "out", TransportStats::bytesOut);
        network("frames", "in", TransportStats::framesIn);
        network("frames", "out", TransportStats::framesOut);
        for (Incident incident : Incident.values()) {
            FunctionCounter.builder(
                            "pbft.network.incidents",
                            network,
                            stats -> stats.get().count(incident))
                    .description("frames dropped, connections refused or closed")
                    .tag("reason", incident.name())
                    .register(registry);
        }
        journal("writes", "group commits, each of them synchronous", SegmentJournal.Counters::writes);
        journal("entries", "records written", SegmentJournal.Counters::entries);
        journal("bytes", "contents of the records written", SegmentJournal.Counters::bytes);
        disk("scrubs", "scans of the whole disk", DiskStatus::scrubs);
        disk("damaged", "records of the state that were found damaged", DiskStatus::damaged);
        disk("repaired", "damaged records of the state that were repaired", DiskStatus::repaired);
        stages.register(registry);
        new JvmMemoryMetrics().bindTo(registry);
        gc.bindTo(registry);
    }

    /** Adds what {@code watch} knows of the others. */
    public void add(ClusterConfig config, int self, ClusterWatch watch) {
        cluster = new ClusterMetrics(registry, config, self, watch);
    }

    /** A message leaves, at {@code nanos}. */
    public void leaves(Message message, long nanos) {
        agreement.leaves(message, nanos);
        stages.leaves(message);
    }

    /** Returns the cumulative agreement latency as JSON, for the status page. */
    public ObjectNode latencyTotals() {
        return agreement.totals();
    }

    /** Where the time goes. */
    public StageTimer stages() {
        return stages;
    }

    /** Everything, in Prometheus' text format. */
    public String scrape() {
        ClusterMetrics others = cluster;
        if (others != null) {
            others.refresh();
        }
        return registry.scrape();
    }

    @Override
    public void close() {
        gc.close();
        registry.close();
    }

    private void gauge(String name, String description, ToDoubleFunction<ReplicaReport> value) {
        Gauge.builder(name, report, r -> value.applyAsDouble(r.get()))
                .description(description)
                .register(registry);
    }

    /** 0 while there is no transfer. */
    private void transfer(String name, String description, ToDoubleFunction<TransferReport> value) {
        Gauge.builder(name, transfer, t -> t.get().map(value::applyAsDouble).orElse(0.0))
                .description(description)
                .register(registry);
    }

    private void counter(String name, String description, ToDoubleFunction<ReplicaReport> value) {
        FunctionCounter.builder(name, report, r -> value.applyAsDouble(r.get()))
                .description(description)
                .register(registry);
    }

    private void network(String what, String direction, ToLongFunction<TransportStats> value) {
        FunctionCounter.builder("pbft.network." + what, network, stats -> value.applyAsLong(stats.get()))
                .description("frames from and to replicas and clients, before encryption")
                .tag("direction", direction)
                .register(registry);
    }

    /** A journal that is not on a disk counts nothing. */
    private void journal(String what, String description, ToLongFunction<SegmentJournal.Counters> value) {
        if (journal instanceof SegmentJournal onDisk) {
            FunctionCounter.builder("pbft.journal." + what, onDisk, counted -> value.applyAsLong(counted.counters()))
                    .description(description)
                    .register(registry);
        }
    }

    private void disk(String what, String description, ToLongFunction<DiskStatus> value) {
        FunctionCounter.builder("pbft.disk." + what, disk, status -> value.applyAsLong(status.get()))
                .description(description)
                .register(registry);
    }

    private void refused(String reason) {
        FunctionCounter.builder(
                        "pbft.messages.refused",
                        counters,
                        c -> c.refusedByReason().getOrDefault(reason, 0L))
                .description("messages that were refused")
                .tag("reason", reason)
                .register(registry);
    }
}
