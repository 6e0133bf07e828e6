package io.pbft.replica.server.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Era;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.message.Message;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.StuckCall;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.net.MessageCounters;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.transport.Incident;
import io.pbft.transport.TransportStats;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/** Exposes a replica's reports and counters as Prometheus metrics. Thread-safe. */
public final class ServerMetrics implements AutoCloseable {
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final JvmGcMetrics gcMetrics = new JvmGcMetrics();

    /** A strong reference, because the registry references measured objects only weakly. */
    private final Supplier<ReplicaReport> report;

    private final Supplier<Optional<TransferReport>> transferReport;
    private final MessageCounters counters;

    private final Supplier<TransportStats> transportStats;
    private final Journal journal;
    private final Supplier<DiskStatus> diskStatus;
    private final AgreementTimer agreementTimer = new AgreementTimer(registry);
    private final ServiceMetrics services = new ServiceMetrics(registry);
    private final StageTimer stageTimer = new StageTimer(System::nanoTime);
    private final List<Runnable> beforeScrape = new CopyOnWriteArrayList<>();

    public ServerMetrics(
            Supplier<ReplicaReport> report,
            Supplier<Optional<TransferReport>> transferReport,
            MessageCounters counters,
            Supplier<TransportStats> transportStats,
            Journal journal,
            Supplier<DiskStatus> diskStatus) {
        this.report = report;
        this.transferReport = transferReport;
        this.counters = counters;
        this.transportStats = transportStats;
        this.journal = journal;
        this.diskStatus = diskStatus;
    }

    /** Registers the meters of a replica that has a ledger. */
    public void registerLedgerMetrics(Supplier<LedgerStatus> ledger) {
        Gauge.builder("pbft.ledger.entries", () -> ledger.get().entries())
                .description("Certified entries of the ledger")
                .register(registry);
        Gauge.builder("pbft.ledger.missing.entries", () -> ledger.get().missingEntries())
                .description("Certified entries that this replica has yet to fetch or verify")
                .register(registry);
        Gauge.builder("pbft.ledger.missing.proofs", () -> ledger.get().missingProofs())
                .description("Era transition proofs that this replica's ledger has yet to fetch or verify")
                .register(registry);
        FunctionCounter.builder(
                        "pbft.ledger.corruptions", this, unused -> ledger.get().corruptions())
                .description("Times that scrubbing found a corrupt ledger file")
                .register(registry);
    }

    /** Registers the meters. This is slow, so the replica calls it after it has started serving. */
    public void register(Admission admission, Inbox inbox, Supplier<ClusterSettings> settings) {
        registerProgressMetrics();
        Gauge.builder("pbft.state.limit.bytes", () -> settings.get().limitBytes())
                .description("Limit on the state's size, or 0 if there is none")
                .register(registry);
        Gauge.builder("pbft.state.size.bytes", () -> settings.get().stateBytes())
                .description("Size of the state as counted against its limit, or 0 if there is no limit")
                .register(registry);
        Gauge.builder("pbft.inbox.messages", inbox, Inbox::size)
                .description("Messages queued for the core thread")
                .register(registry);
        Gauge.builder("pbft.admitted.messages", admission, Admission::pendingMessageCount)
                .description("Messages received but not yet processed")
                .register(registry);
        FunctionCounter.builder("pbft.messages.accepted", counters, MessageCounters::acceptedCount)
                .description("Messages verified and passed to the core")
                .register(registry);
        FunctionCounter.builder("pbft.votes.spent", counters, MessageCounters::obsoleteVoteCount)
                .description("Votes discarded without verification because their quorum was already complete")
                .register(registry);
        FunctionCounter.builder("pbft.timers.failed", counters, MessageCounters::failedTimerCount)
                .description("Timers that failed when they fired")
                .register(registry);
        for (Rejection reason : Rejection.values()) {
            registerRejectionCounter(reason.name());
        }
        registerRejectionCounter(MessageCounters.MALFORMED);
        registerRejectionCounter(MessageCounters.SENDER_QUEUE_FULL);
        registerRejectionCounter(MessageCounters.SENDER_BLOCKED);
        registerRejectionCounter(MessageCounters.CLIENT_EQUIVOCATION);
        registerRejectionCounter(MessageCounters.VOTE_QUOTA_EXCEEDED);
        registerRejectionCounter(MessageCounters.APPROVAL_QUOTA_EXCEEDED);
        registerRejectionCounter(MessageCounters.VERIFIER_FAILED);
        for (CoreEvent event : CoreEvent.values()) {
            FunctionCounter.builder("pbft.events", counters, c -> c.eventCount(event))
                    .description("Protocol events by kind, for example EQUIVOCATION and STATES_DIFFER")
                    .tag("event", event.name())
                    .register(registry);
        }
        registerNetworkCounter("bytes", "in", TransportStats::bytesIn);
        registerNetworkCounter("bytes", "out", TransportStats::bytesOut);
        registerNetworkCounter("frames", "in", TransportStats::framesIn);
        registerNetworkCounter("frames", "out", TransportStats::framesOut);
        for (Incident incident : Incident.values()) {
            FunctionCounter.builder(
                            "pbft.network.incidents",
                            transportStats,
                            stats -> stats.get().count(incident))
                    .description("Dropped frames and failed, rejected or closed connections, for example REFUSED_KEY")
                    .tag("reason", incident.name())
                    .register(registry);
        }
        registerJournalCounter(
                "writes", "Group commits to the journal, each with one fsync", SegmentJournal.Counters::writes);
        registerJournalCounter("entries", "Journal records written", SegmentJournal.Counters::entries);
        registerJournalCounter("bytes", "Payload bytes of the journal records written", SegmentJournal.Counters::bytes);
        registerDiskCounter("scrubs", "Completed disk scrubs", DiskStatus::scrubs);
        registerDiskCounter(
                "damaged", "Corrupt state records found. Replace the disk if this is not 0", DiskStatus::damaged);
        registerDiskCounter("repaired", "Corrupt state records refetched", DiskStatus::repaired);
        DroppedLogLines.register("pbft.dropped.log.lines", registry);
        stageTimer.register(registry);
        new JvmMemoryMetrics().bindTo(registry);
        gcMetrics.bindTo(registry);
    }

    private void registerProgressMetrics() {
        registerGauge(
                "pbft.view",
                "Current view within the era, or the target view during a view change",
                r -> Era.within(r.view()));
        registerGauge("pbft.era", "Current era, which increases with every reconfiguration", r -> Era.of(r.view()));
        registerGauge("pbft.primary", "1 if the replica is the primary of its view", r -> r.primary() ? 1 : 0);
        registerGauge(
                "pbft.last.executed",
                "Last executed sequence number. The difference between replicas is their lag",
                ReplicaReport::lastExecuted);
        registerGauge(
                "pbft.stable.checkpoint",
                "Sequence number of the last stable checkpoint",
                ReplicaReport::stableCheckpoint);
        registerGauge(
                "pbft.log.slots",
                "Sequence numbers in use in the log. A value near the parameter window means that peers are lagging",
                ReplicaReport::logSlots);
        registerGauge("pbft.queued.requests", "Pending client requests", ReplicaReport::queuedRequests);
        registerTransferGauge(
                "pbft.transfer.received.bytes",
                "Bytes received by the current state transfer, or 0 if there is none",
                TransferReport::bytesReceived);
        registerTransferGauge(
                "pbft.transfer.missing.entries",
                "Entries that the current state transfer still needs",
                TransferReport::entriesMissing);
        registerCounter("pbft.executed.operations", "Operations executed", ReplicaReport::executedOperations);
        registerCounter("pbft.view.changes", "View changes, which replace the primary", ReplicaReport::viewChanges);
    }

    /** Registers the cluster-level metrics from {@code watch}. */
    public void registerClusterMetrics(ClusterConfig config, int self, ClusterMonitor watch) {
        ClusterMetrics metrics = new ClusterMetrics(registry, config, self, watch);
        beforeScrape.add(metrics::registerIgnoreCounters);
        beforeScrape.add(metrics::updateMargin);
    }

    /** Registers gauges that have one series while a call is stuck. The client is a value, so that labels stay bounded. */
    public void registerStuckMetrics(Supplier<Optional<StuckCall>> stuck) {
        registerStuckGauge("pbft.stuck.seconds", "Time for which the stuck call has run", stuck, StuckCall::seconds);
        registerStuckGauge("pbft.stuck.client", "ID of the stuck call's client", stuck, StuckCall::client);
        registerStuckGauge("pbft.stuck.seq", "Sequence number of the stuck call", stuck, StuckCall::seq);
    }

    private void registerStuckGauge(
            String name, String description, Supplier<Optional<StuckCall>> stuck, ToLongFunction<StuckCall> value) {
        MultiGauge gauge = MultiGauge.builder(name).description(description).register(registry);
        beforeScrape.add(() -> gauge.register(
                stuck.get().stream()
                        .<MultiGauge.Row<?>>map(call -> MultiGauge.Row.of(
                                Tags.of("service", call.service(), "kind", call.kind(), "method", call.method()),
                                value.applyAsLong(call)))
                        .toList(),
                true));
    }

    /** Records that a message was sent at {@code nanos}. */
    public void onSent(Message message, long nanos) {
        agreementTimer.onSent(message, nanos);
        stageTimer.onSent(message);
    }

    /** Returns the cumulative agreement latency as JSON, for the status page. */
    public ObjectNode latencyTotals() {
        return agreementTimer.totals();
    }

    public ServiceMetrics services() {
        return services;
    }

    /** Returns the timer for per-stage latency. */
    public StageTimer stageTimer() {
        return stageTimer;
    }

    /** Returns all metrics in the Prometheus text format. */
    public String scrape() {
        beforeScrape.forEach(Runnable::run);
        return registry.scrape();
    }

    @Override
    public void close() {
        gcMetrics.close();
        registry.close();
    }

    private void registerGauge(String name, String description, ToDoubleFunction<ReplicaReport> value) {
        Gauge.builder(name, report, r -> value.applyAsDouble(r.get()))
                .description(description)
                .register(registry);
    }

    /** Registers a gauge that is 0 if no transfer is in progress. */
    private void registerTransferGauge(String name, String description, ToDoubleFunction<TransferReport> value) {
        Gauge.builder(
                        name,
                        transferReport,
                        t -> t.get().map(value::applyAsDouble).orElse(0.0))
                .description(description)
                .register(registry);
    }

    private void registerCounter(String name, String description, ToDoubleFunction<ReplicaReport> value) {
        FunctionCounter.builder(name, report, r -> value.applyAsDouble(r.get()))
                .description(description)
                .register(registry);
    }

    private void registerNetworkCounter(String subject, String direction, ToLongFunction<TransportStats> value) {
        FunctionCounter.builder("pbft.network." + subject, transportStats, stats -> value.applyAsLong(stats.get()))
                .description("Number of " + subject + " exchanged with replicas and clients, before encryption")
                .tag("direction", direction)
                .register(registry);
    }

    /** Registers a journal counter, unless the journal is in memory. */
    private void registerJournalCounter(
            String subject, String description, ToLongFunction<SegmentJournal.Counters> value) {
        if (journal instanceof SegmentJournal onDisk) {
            FunctionCounter.builder("pbft.journal." + subject, onDisk, counted -> value.applyAsLong(counted.counters()))
                    .description(description)
                    .register(registry);
        }
    }

    private void registerDiskCounter(String subject, String description, ToLongFunction<DiskStatus> value) {
        FunctionCounter.builder("pbft.disk." + subject, diskStatus, status -> value.applyAsLong(status.get()))
                .description(description)
                .register(registry);
    }

    private void registerRejectionCounter(String reason) {
        FunctionCounter.builder(
                        "pbft.messages.refused",
                        counters,
                        c -> c.rejectionsByReason().getOrDefault(reason, 0L))
                .description(
                        "Rejected messages, for example for an invalid signature, a malformed encoding or a full queue")
                .tag("reason", reason)
                .register(registry);
    }
}
