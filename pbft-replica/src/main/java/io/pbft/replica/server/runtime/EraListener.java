package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.DriverListener;
import io.pbft.replica.OperationFailure;
import io.pbft.replica.Stage;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.disk.EvidenceFolder;
import io.pbft.replica.server.net.ConnectionFlow;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.replica.server.status.HaltCause;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Passes the driver's notifications to the storage, the network, the metrics and the log. Runs on the core's thread. */
final class EraListener implements DriverListener {
    private final EraContext era;
    private final EraStorage eraStorage;
    private final Journal journal;
    private final EvidenceFolder evidence;
    private final EraNetwork network;
    private final TransportOutbox outbox;
    private final JarVersionCheck jars;
    private final HandOver handOver;
    private final Supplier<EraMonitoring> monitoring;
    private final Consumer<Link> onBoundary;
    private final FailureLog failures;

    /**
     * @param monitoring supplies the monitoring, which is created after the driver
     * @param onBoundary receives the era transition proof when this era ends
     */
    EraListener(
            EraContext era,
            EraStorage eraStorage,
            EraNetwork network,
            TransportOutbox outbox,
            JarVersionCheck jars,
            HandOver handOver,
            Supplier<EraMonitoring> monitoring,
            Consumer<Link> onBoundary) {
        this.era = era;
        this.eraStorage = eraStorage;
        this.journal = eraStorage.disk().journal();
        this.evidence = new EvidenceFolder(era.folder.evidence());
        this.network = network;
        this.outbox = outbox;
        this.jars = jars;
        this.handOver = handOver;
        this.monitoring = monitoring;
        this.onBoundary = onBoundary;
        this.failures = new FailureLog(era.id, System::nanoTime);
    }

    @Override
    public void failed(OperationFailure failure) {
        failures.log(failure);
    }

    @Override
    public void note(Effect.Note note) {
        era.counters.noted(note.event());
        handOver.noted(note.event());
        NoteLog.log(era.id, era.cluster.era().members(), note, era.recentEvents);
        if (note.event() == CoreEvent.REMOVED) {
            monitoring.get().watch().ends();
        }
        if (note.event() == CoreEvent.STATUS_CHANGED
                && era.driver().report().status() != ReplicaReport.Status.REJOINING) {
            eraStorage.finishRejoin(journal);
            if (era.driver().transfer().isEmpty()) {
                jars.checkState();
            }
        }
    }

    @Override
    public void accuse(Signed<?> first, Signed<?> second) {
        evidence.keep(first, second);
    }

    @Override
    public void contradicts(int client) {
        network.verifiers().contradicts(NodeId.client(client));
    }

    @Override
    public void completes(NodeId from, Proposal proposal) {
        network.verifiers().submit(from, Codec.frame(proposal), ConnectionFlow.NONE);
    }

    @Override
    public void enters(long seq, Stage stage) {
        monitoring.get().metrics().stages().enters(seq, stage);
    }

    @Override
    public void answered(long seq, int operations) {
        monitoring.get().metrics().stages().answered(seq, operations);
    }

    @Override
    public void stable(CheckpointCertificate checkpoint) {
        jars.checkState();
        eraStorage.setStable(checkpoint);
    }

    @Override
    public void serves(Map<Integer, PublicKey> clients, List<Succession> successions) {
        network.serve(clients, successions);
    }

    @Override
    public void crosses(Link link) {
        onBoundary.accept(link);
    }

    @Override
    public void halted(Throwable cause) {
        era.ownStatus.halted(cause);
        outbox.stop();
        if (cause instanceof StorageFailure failure && failure.isDamageOf(StorageFailure.Part.STATE)) {
            eraStorage.recordStateDamaged();
        }
        HaltCause.log(era.id, cause);
        // Use a separate thread, because a handler that exits the process waits for this server, which waits for
        // the core.
        daemon(() -> era.options.onHalt().accept(cause), era.name() + "-halt").start();
    }

    private static Thread daemon(Runnable task, String name) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}
