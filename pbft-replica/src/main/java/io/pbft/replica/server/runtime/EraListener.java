package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Threads;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.driver.DriverListener;
import io.pbft.replica.driver.OperationFailure;
import io.pbft.replica.driver.Stage;
import io.pbft.replica.server.disk.EvidenceStore;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.net.ConnectionFlow;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.replica.server.status.HaltCause;
import io.pbft.transport.DaemonThreads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Passes the driver's notifications to the storage, the network, the metrics and the log. Runs on the core's thread. */
final class EraListener implements DriverListener {
    private final EraContext context;
    private final EraStorage eraStorage;
    private final Journal journal;
    private final EvidenceStore evidence;
    private final EraNetwork network;
    private final TransportOutbox outbox;
    private final JarVersionCheck jarCheck;
    private final PrimaryHandover primaryHandover;
    private final Supplier<EraMonitoring> monitoring;
    private final Consumer<Link> eraEndHandler;
    private final FailureLog failureLog;
    private final BiPredicate<Effect.Execute, OptionalLong> executionRecorder;
    private final Consumer<Throwable> haltRecorder = this::recordAndLogHalt;
    private final Consumer<Throwable> haltHandlerStarter = this::startHaltHandler;

    /**
     * @param monitoring supplies the monitoring, which is created after the driver
     * @param eraEndHandler receives the era transition proof when this era ends
     */
    EraListener(
            EraContext context,
            Recovered recovered,
            EraStorage eraStorage,
            EraNetwork network,
            TransportOutbox outbox,
            JarVersionCheck jarCheck,
            PrimaryHandover primaryHandover,
            Supplier<EraMonitoring> monitoring,
            Consumer<Link> eraEndHandler) {
        this.context = context;
        this.eraStorage = eraStorage;
        this.journal = eraStorage.openStores().journal();
        this.evidence = new EvidenceStore(context.directory.evidence());
        this.network = network;
        this.outbox = outbox;
        this.jarCheck = jarCheck;
        this.primaryHandover = primaryHandover;
        this.monitoring = monitoring;
        this.eraEndHandler = eraEndHandler;
        this.failureLog = new FailureLog(context.id, System::nanoTime);
        this.executionRecorder = context.executedBatches.orElseThrow().recorder(recovered);
    }

    @Override
    public boolean onBatchExecuted(Effect.Execute batch, OptionalLong checksum) {
        return executionRecorder.test(batch, checksum);
    }

    @Override
    public void onOperationFailed(OperationFailure failure) {
        failureLog.log(failure);
        if (failure.kind() == OperationFailure.Kind.TIMER) {
            context.counters.countFailedTimer();
        }
    }

    @Override
    public long onCallsEnded(Effect.Execute batch) {
        return context.stopwatch.stop(this::onLongTurn).toMillis();
    }

    /** An administrator's migration is expected to take long, and the timers have no key to revoke. */
    private void onLongTurn(int client, Duration time) {
        if (client == FiredTimer.CLIENT) {
            failureLog.logTurn("the timers", time);
        } else if (client < Administrators.FIRST_ID) {
            failureLog.logTurn("client " + client, time);
            monitoring.get().clusterMonitor().abuseTracker().onLongTurn(client, time);
        }
    }

    @Override
    public void onCoreEvent(Effect.ReportEvent note) {
        context.counters.countEvent(note.event());
        primaryHandover.onCoreEvent(note.event());
        CoreEventLog.log(context.id, context.cluster.era().members(), note, context.recentEvents);
        if (note.event() == CoreEvent.REMOVED) {
            monitoring.get().clusterMonitor().stopPolling();
        }
        if (note.event() == CoreEvent.STATUS_CHANGED
                && context.driver().report().status() != ReplicaReport.Status.REJOINING) {
            eraStorage.finishRejoin(journal, context.cluster.era().number());
            if (context.driver().transferReport().isEmpty()) {
                jarCheck.checkActiveVersions();
            }
        }
    }

    @Override
    public void onEquivocation(Signed<?> first, Signed<?> second) {
        evidence.store(first, second);
    }

    @Override
    public void onClientEquivocation(int client) {
        network.verifiers().penalizeEquivocation(NodeId.client(client));
    }

    @Override
    public void onPrePrepareReconstructed(NodeId from, ProposedBatch proposed) {
        network.verifiers().submit(from, Codec.encodeShared(proposed), ConnectionFlow.NONE);
    }

    @Override
    public void onStageEntered(long seq, Stage stage) {
        monitoring.get().metrics().stageTimer().onStageEntered(seq, stage);
        if (stage == Stage.EXECUTE) {
            // Peers may need this replica's COMMIT to start the batch too (rule: execution grace).
            context.stopwatch.start(() -> outbox.peers().forEach(network.transport()::flush));
        }
    }

    @Override
    public void onRepliesSent(long seq, int operations) {
        monitoring.get().metrics().stageTimer().onRepliesSent(seq, operations);
    }

    @Override
    public void onCheckpointStable(CheckpointCertificate checkpoint) {
        jarCheck.checkActiveVersions();
        eraStorage.setStableCheckpoint(checkpoint);
    }

    @Override
    public void onStateInstalled(List<StateView.Entry> systemEntries) {
        new EraStore(context.directory).correctProofs(systemEntries, 1);
    }

    @Override
    public void onVersionsMayHaveChanged() {
        context.services.readVersions(eraStorage.openStores().store().state());
        context.javaRelease.update(context.driver().jars());
    }

    @Override
    public void onClientsChanged(Map<Integer, PublicKey> clients, List<Succession> successions) {
        network.setClients(clients, successions);
        context.checkHeap(clients.keySet().stream()
                .filter(id -> id < Administrators.FIRST_ID)
                .count());
    }

    @Override
    public void onEraEnded(Link proof) {
        eraEndHandler.accept(proof);
    }

    @Override
    public void onHalted(Throwable cause) {
        context.localStatus.recordHalt(cause);
        outbox.stop();
        try {
            Threads.reportFailure(cause, haltRecorder);
        } finally {
            // Without the handler, the process would stay alive and its supervisor would not restart it.
            Threads.reportFailure(cause, haltHandlerStarter);
        }
    }

    private void recordAndLogHalt(Throwable cause) {
        if (cause instanceof VirtualMachineError) {
            context.syncExecutedBatches();
        }
        if (cause instanceof StorageFailure failure) {
            eraStorage.recordDamage(failure);
        }
        HaltCause.log(context.id, cause);
    }

    private void startHaltHandler(Throwable cause) {
        // Use a separate thread, because a handler that exits the process waits for this server, which waits for
        // the core.
        DaemonThreads.create(
                        context.threadNamePrefix() + "-halt",
                        () -> context.options.onHalt().accept(cause))
                .start();
    }
}
