package io.pbft.replica.server.runtime;

import io.pbft.replica.core.Input;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.ServerMetrics;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.transport.Transport;
import java.net.InetSocketAddress;

/** Provides the status, the metrics and the admin endpoint's data for one era. Thread-safe. */
final class EraMonitoring {
    private final EraContext era;
    private final CoreLoop loop;
    private final EraStorage eraStorage;
    private final PeerConfigTracker peerConfigs;
    private final ServerMetrics metrics;
    private final ClusterMonitor clusterMonitor;
    private final AdminEndpoint.Sources sources;

    EraMonitoring(
            EraContext era, CoreLoop loop, EraStorage eraStorage, Transport transport, PeerConfigTracker peerConfigs) {
        this.era = era;
        this.loop = loop;
        this.eraStorage = eraStorage;
        this.peerConfigs = peerConfigs;
        this.metrics = era.resources.add(new ServerMetrics(
                loop::report,
                loop::transfer,
                era.counters,
                transport::stats,
                eraStorage.disk().journal(),
                eraStorage::status));
        this.clusterMonitor = era.resources.add(
                new ClusterMonitor(era.id, era.cluster, transport::send, this::status, era.folder.path()));
        clusterMonitor.setSettingsSource(era.driver()::settings);
        this.sources = new AdminEndpoint.Sources(
                this::status,
                metrics::scrape,
                clusterMonitor::healthReport,
                () -> ClusterHealth.of(era.id, era.cluster, clusterMonitor.probeResults()),
                this::checkpoint,
                () -> metrics.latencyTotals().set("events", era.recentEvents.toJson()));
    }

    /** Registers the meters and starts to poll the peers. */
    void start(Admission admission, InetSocketAddress listenAddress) {
        metrics.register(admission, era.inbox, era.driver()::settings);
        metrics.registerClusterMetrics(era.cluster, era.id, clusterMonitor);
        clusterMonitor.start(listenAddress);
    }

    ServerMetrics metrics() {
        return metrics;
    }

    ClusterMonitor clusterMonitor() {
        return clusterMonitor;
    }

    AdminEndpoint.Sources sources() {
        return sources;
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    ReplicaStatus status() {
        return era.localStatus.of(loop.report(), loop.transfer(), eraStorage.status(), peerConfigs.differences());
    }

    /** Requests a checkpoint, because a backup must include everything executed so far, even on an idle cluster. */
    private CertifiedCheckpoint checkpoint() {
        long executed = loop.report().lastExecuted();
        era.submit(new Input.CheckpointAwaited(executed));
        return CertifiedCheckpoint.of(executed, eraStorage.stable());
    }
}
