package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.Verifier;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.ServerMetrics;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.replica.server.status.DiskWatchdog;
import io.pbft.transport.Transport;
import java.net.InetSocketAddress;
import java.util.Optional;

/** Provides the status, the metrics and the admin endpoint's data for one era. Thread-safe. */
final class EraMonitoring {
    private final EraContext context;
    private final CoreLoop loop;
    private final EraStorage eraStorage;
    private final PeerConfigTracker peerConfigs;
    private final DiskWatchdog diskWatchdog;
    private final ServerMetrics metrics;
    private final ClusterMonitor clusterMonitor;
    private final AdminEndpoint.Sources adminSources;

    EraMonitoring(
            EraContext context,
            CoreLoop loop,
            EraStorage eraStorage,
            Transport transport,
            EraConfiguration configuration,
            Verifier verifier) {
        this.context = context;
        this.loop = loop;
        this.eraStorage = eraStorage;
        this.peerConfigs = configuration.peerConfigs();
        this.diskWatchdog = new DiskWatchdog(
                context.id,
                context.directory.journal(),
                eraStorage.openStores().journal() instanceof SegmentJournal journal ? journal::pendingWrite : () -> 0);
        this.metrics = context.resources.add(new ServerMetrics(
                loop::report,
                loop::transferReport,
                context.counters,
                transport::stats,
                eraStorage.openStores().journal(),
                eraStorage::diskStatus));
        this.clusterMonitor = context.resources.add(new ClusterMonitor(
                context.id, context.cluster, transport::send, this::status, context.directory.path()));
        ReplicaDriver driver = context.driver();
        RegistryReporter registry = new RegistryReporter(driver, loop::report, configuration.editGuard());
        loop.setOnReport(registry::update);
        clusterMonitor.setSettingsSource(registry::settings);
        clusterMonitor.setHighestCommitSource(() -> highestCommit(driver));
        clusterMonitor.setVoteSource(() -> driver.voteReport(verifier));
        clusterMonitor.setDivergenceSource(loop::divergentBatch);
        clusterMonitor.setHeapBytes(context.heap.heapBytes());
        clusterMonitor.setRoundTripSource(context.roundTripMillis);
        this.adminSources = new AdminEndpoint.Sources(
                this::status,
                metrics::scrape,
                clusterMonitor::healthReport,
                () -> ClusterHealth.of(context.id, context.cluster, clusterMonitor.probeResults()),
                this::requestBackupCheckpoint,
                () -> metrics.latencyTotals().set("events", context.recentEvents.toJson()));
    }

    /** Registers the meters and starts to poll the peers. */
    void start(Admission admission, InetSocketAddress listenAddress) {
        metrics.register(admission, context.inbox, context.driver()::settings);
        metrics.registerClusterMetrics(context.cluster, context.id, clusterMonitor);
        metrics.registerStuckMetrics(context.watchdog::stuckCall);
        context.ledger.ifPresent(ledger -> metrics.registerLedgerMetrics(ledger::status));
        context.watchdog.watch(diskWatchdog);
        clusterMonitor.start(listenAddress);
    }

    ServerMetrics metrics() {
        return metrics;
    }

    ClusterMonitor clusterMonitor() {
        return clusterMonitor;
    }

    AdminEndpoint.Sources adminSources() {
        return adminSources;
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    ReplicaStatus status() {
        return context.localStatus.buildStatus(
                loop.report(),
                loop.transferReport(),
                eraStorage.diskStatus(),
                peerConfigs.differences(),
                context.ledger.map(VoterLedger::status),
                context.services.report(
                        context.driver().jars(),
                        context.driver().jarRules(),
                        context.driver().featureLevel()),
                context.watchdog.stuckCall(),
                diskWatchdog.concern());
    }

    /** A replica that lost its journal has no bound until it has rejoined. Its stable checkpoint then covers the lost COMMITs. */
    private Optional<Long> highestCommit(ReplicaDriver driver) {
        ReplicaReport report = loop.report();
        return report.status() == ReplicaReport.Status.NORMAL || report.status() == ReplicaReport.Status.VIEW_CHANGE
                ? Optional.of(Math.max(driver.highestCommitSentSeq(), report.stableCheckpoint()))
                : Optional.empty();
    }

    /** Requests a checkpoint, because a backup must include everything executed so far, even on an idle cluster. */
    private CertifiedCheckpoint requestBackupCheckpoint() {
        // The report may predate acknowledged writes, but only it covers a state that was recovered or transferred.
        long executed = Math.max(loop.report().lastExecuted(), context.driver().executedSeq());
        context.submit(new Input.CheckpointAwaited(executed));
        return CertifiedCheckpoint.of(executed, eraStorage.stableCheckpoint(), clusterMonitor.commitHorizon());
    }
}
