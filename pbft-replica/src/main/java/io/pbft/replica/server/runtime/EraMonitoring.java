package io.pbft.replica.server.runtime;

import io.pbft.replica.core.Input;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.ServerMetrics;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.doctor.ClusterPicture;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.status.ClusterWatch;
import io.pbft.transport.Transport;
import java.net.InetSocketAddress;

/** Provides the status, the metrics and the admin endpoint's data for one era. Thread-safe. */
final class EraMonitoring {
    private final EraContext era;
    private final CoreLoop loop;
    private final EraStorage eraStorage;
    private final PeerConfigTracker neighbours;
    private final ServerMetrics metrics;
    private final ClusterWatch watch;
    private final AdminEndpoint.Sources sources;

    EraMonitoring(
            EraContext era, CoreLoop loop, EraStorage eraStorage, Transport transport, PeerConfigTracker neighbours) {
        this.era = era;
        this.loop = loop;
        this.eraStorage = eraStorage;
        this.neighbours = neighbours;
        this.metrics = era.resources.add(new ServerMetrics(
                loop::report,
                loop::transfer,
                era.counters,
                transport::stats,
                eraStorage.disk().journal(),
                eraStorage::status));
        this.watch = era.resources.add(
                new ClusterWatch(era.id, era.cluster, transport::send, this::status, era.folder.path()));
        watch.report(era.driver()::settings);
        this.sources = new AdminEndpoint.Sources(
                this::status,
                metrics::scrape,
                watch::news,
                () -> ClusterPicture.of(era.id, era.cluster, watch.sightings()),
                this::checkpoint,
                () -> metrics.latencyTotals().set("events", era.recentEvents.toJson()));
    }

    /** Registers the meters and starts to poll the peers. */
    void start(Admission admission, InetSocketAddress listenAddress) {
        metrics.register(admission, era.inbox, era.driver()::settings);
        metrics.add(era.cluster, era.id, watch);
        watch.start(listenAddress);
    }

    ServerMetrics metrics() {
        return metrics;
    }

    ClusterWatch watch() {
        return watch;
    }

    AdminEndpoint.Sources sources() {
        return sources;
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    ReplicaStatus status() {
        return era.ownStatus.of(loop.report(), loop.transfer(), eraStorage.status(), neighbours.differences());
    }

    /** Requests a checkpoint, because a backup must include everything executed so far, even on an idle cluster. */
    private CertifiedCheckpoint checkpoint() {
        long executed = loop.report().lastExecuted();
        era.submit(new Input.CheckpointAwaited(executed));
        return CertifiedCheckpoint.of(executed, eraStorage.stable());
    }
}
