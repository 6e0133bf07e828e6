package io.pbft.simulator.node;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.WrappedCore;
import io.pbft.replica.core.engine.Learner;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.driver.DriverListener;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.replica.server.disk.LostVoteDetector;
import io.pbft.replica.server.net.MessageCounters;
import io.pbft.replica.transfer.MemorySpoolFile;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.model.ModelStep;
import io.pbft.simulator.model.StepRecorder;
import io.pbft.simulator.world.SimJournal;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/**
 * One process of a replica, from start to exit. It hosts the real driver and core in place of a server, and sends
 * nothing after it has ended. Not thread-safe.
 */
final class SimProcess {
    /** The process's access to its disk and the network. */
    record Resources(SimJournal journal, StateStore store, Outbox outbox, Consumer<Throwable> onHalt) {}

    /** Small enough that a long transfer fills the spool. */
    private static final long SPOOL_BYTES_MAX = 1 << 20;

    private final World world;
    private final ProcessHost host;
    private final RunObserver observer;
    private final Resources resources;
    private final Era era;
    private Verifier verifier;

    /** The client keys that the replicated state authorizes. */
    private Map<Integer, PublicKey> clientKeys;

    private final LostVoteDetector lostVoteDetector;
    private final BiPredicate<Effect.Execute, OptionalLong> executionRecorder;
    private final ReplicaDriver driver;
    private final MessageCounters counters = new MessageCounters();
    private final Map<Integer, Equivocation> evidence = new TreeMap<>();
    private boolean ended;
    private boolean isRejoining;

    /** The store's checkpoint as last seen while a state transfer was replaying, or 0. */
    private long lastReplayedSeq;

    private boolean hasReplayed;

    /** The duration of the running batch, or 0 once it has elapsed. */
    private long busyMillis;

    /**
     * Recovers from the disk and starts the process.
     *
     * @throws RuntimeException if a real server would fail to start, for example with a {@link StorageFailure}
     */
    SimProcess(
            World world, ProcessHost host, RunObserver observer, Config config, Resources resources, boolean rejoin) {
        this.world = world;
        this.host = host;
        this.observer = observer;
        this.resources = resources;
        this.clientKeys = world.clientKeysAtStart();
        this.verifier = world.verifier(config);
        this.era = config.era();
        this.isRejoining = rejoin;
        // The journal may contain requests from clients that are no longer authorized.
        Verifier journalVerifier = verifier.forLocalJournal();
        Recovered recovered = host.withRepair(
                JournalRecovery.recover(
                        config, resources.journal(), resources.store(), journalVerifier, host.name(), rejoin),
                journalVerifier);
        host.correctProofs(recovered.system());
        this.executionRecorder = host.executedBatches().recorder(recovered);
        this.lostVoteDetector = new LostVoteDetector(host.index(), recovered, host.hasRejoined(era.number()));
        boolean isMember = config.era().members().has(host.index());
        if (isMember && era.number() > 0) {
            world.reactions().onEraStarted(NodeId.replica(host.index()), era);
        }
        Core core = new ObservedCore(
                isMember ? Replica.withInvariantChecks(config, recovered) : new Learner(config, recovered),
                world,
                host,
                observer);
        if (world.options().hasFault(NodeFault.Kind.DIVERGE)) {
            core = new DivergingCore(
                    core,
                    resources.store(),
                    () -> {
                        world.faultCounts().addToActive(NodeFault.Kind.DIVERGE, host.index());
                        return world.options().runsWrongVersion(host.index(), world.now());
                    },
                    observer);
        }
        if (rejoin
                && recovered.stateSeq()
                        > recovered.stable().seq() + config.parameters().window()) {
            world.hitProbe(CoverageProbes.REJOIN_ABOVE_WINDOW);
        }
        Outbox gate = new ObservedOutbox();
        if (host.isCorrect() && isMember) {
            StepRecorder tap = new StepRecorder(config, recovered, observer::onModelStep, host.unrecordedNewViews());
            core = tap.wrapCore(core);
            gate = tap.wrapOutbox(gate);
        }
        this.driver = new ReplicaDriver(
                config,
                new BusyCore(core),
                recovered.reserved(),
                new ReplicaDriver.Dependencies(
                        host.sealer(),
                        resources.journal(),
                        resources.store(),
                        world.application().newMachine(host.name(), host.isCorrect()),
                        gate,
                        new Listener(),
                        Runnable::run,
                        host.ledger().open(config, recovered, this::halt),
                        new MemorySpoolFile(SPOOL_BYTES_MAX),
                        false),
                world.readBudgetBytes());
    }

    Verifier verifier() {
        return verifier;
    }

    /** Returns whether the process accepts a connection from a client or administrator that presents this key. */
    boolean acceptsClient(NodeId client, PublicKey key) {
        return key.equals(clientKeys.get(client.index()));
    }

    ReplicaReport report() {
        return driver.report();
    }

    Diagnostics diagnostics() {
        return new Diagnostics(
                driver.report(), driver.transferReport(), driver.voteReport(verifier), counters, evidence);
    }

    void countRejection(NodeId from, Rejection reason) {
        counters.countRejection(from, reason.name());
    }

    /** Reports to the checkers whether the store can serve the root of the stable checkpoint. */
    void reportStableState() {
        if (host.isCorrect()) {
            long stable = driver.report().stableCheckpoint();
            observer.onStableStateReport(
                    host.index(),
                    stable,
                    resources.store().node(stable, Bytes.EMPTY).isPresent());
        }
    }

    void handle(Input input) {
        reportReplayedCheckpoint();
        driver.handle(input);
    }

    private void reportReplayedCheckpoint() {
        boolean isReplaying = driver.transferReport()
                .filter(transfer -> transfer.phase().equals("REPLAYING"))
                .isPresent();
        long seq = isReplaying ? resources.store().durableSeq() : 0;
        if (lastReplayedSeq > 0 && seq > lastReplayedSeq && host.isCorrect()) {
            observer.onReplayedCheckpoint(
                    host.index(),
                    seq,
                    resources.store().durableRoot(),
                    era.members().has(host.index()));
        }
        lastReplayedSeq = seq;
        hasReplayed |= isReplaying;
    }

    /**
     * Reports the checkpoint that an interrupted replay leaves on disk. The model treats it as an installed state, and
     * therefore checks that f + 1 replicas have signed its sequence number.
     */
    private void reportInterruptedReplay() {
        if (hasReplayed && !ended && host.isCorrect() && era.members().has(host.index())) {
            long seq = resources.store().durableSeq();
            if (seq > report().lastExecuted()) {
                observer.onModelStep(new ModelStep.Install(host.index(), seq));
            }
        }
    }

    /** Returns whether a vote is obsolete. A server skips such votes unless its verifiers run ahead of its core. */
    boolean isObsoleteVote(NodeId from, Message message) {
        return driver.discardIfObsolete(from, message);
    }

    /**
     * Delivers a verified message after checking it against this replica's own votes. Byzantine replicas skip the
     * check, because their core is unaware of the votes that the behaviours sent.
     */
    void receive(Input.Received received) {
        if (!host.isByzantine()) {
            try {
                lostVoteDetector.check(received.message().message());
            } catch (StorageFailure lost) {
                if (!host.isCorrect()) {
                    observer.onLostVotesDetected(host.index(), lost);
                }
                driver.halt(lost);
                return;
            }
        }
        driver.handle(received);
    }

    void halt(Throwable cause) {
        driver.halt(cause);
    }

    /** Kills the process. A random part of the write in progress survives. */
    void kill() {
        reportStableState();
        reportInterruptedReplay();
        ended = true;
        resources.journal().crash();
    }

    /** Shuts down gracefully and flushes the journal. */
    void stop() {
        reportStableState();
        reportInterruptedReplay();
        ended = true;
        driver.releaseReservation();
        resources.journal().flushAndClose();
    }

    /** Flushes the journal before the replica continues in the next era. */
    void flushBeforeNextEra() {
        resources.journal().flushAndClose();
    }

    /** Forwards outgoing messages while the process runs, and reports them to the checkers. */
    private final class ObservedOutbox implements Outbox {
        @Override
        public void send(NodeId to, Message message) {
            if (reportIfRunning(message)) {
                resources.outbox().send(to, message);
            }
        }

        @Override
        public void broadcast(Message message) {
            if (reportIfRunning(message)) {
                lostVoteDetector.recordSent(message);
                resources.outbox().broadcast(message);
            }
        }

        @Override
        public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
            if (reportIfRunning(proposed)) {
                lostVoteDetector.recordSent(proposed);
                resources.outbox().propose(proposed, outlines);
            }
        }

        private boolean reportIfRunning(Message message) {
            if (ended) {
                return false;
            }
            if (host.isCorrect()) {
                observer.onSent(host.index(), message);
            } else if (!host.isByzantine()) {
                observer.onSentByDiskFaultReplica(host.index(), driver.report().stableCheckpoint(), message);
            }
            return true;
        }
    }

    /** Pauses the process for the duration of a batch, and withholds the results until then. */
    private final class BusyCore implements WrappedCore {
        private final Core core;

        BusyCore(Core core) {
            this.core = core;
        }

        @Override
        public void step(Input input, Effects out) {
            if (busyMillis == 0 || !(input instanceof Input.Executed)) {
                core.step(input, out);
                return;
            }
            host.pause();
            world.eventQueue().scheduleAfter(1_000 * busyMillis, () -> {
                if (!ended) {
                    busyMillis = 0;
                    driver.handle(input);
                    // The next batch may have started.
                    if (busyMillis == 0) {
                        host.resume();
                    }
                }
            });
        }

        @Override
        public Core delegate() {
            return core;
        }
    }

    private final class Listener implements DriverListener {
        @Override
        public long onCallsEnded(Effect.Execute batch) {
            busyMillis = host.executionMillis(batch);
            Map<Integer, Long> steps = host.stepsByClient(batch);
            if (!steps.isEmpty()) {
                driver.handle(new Input.WorkMeasured(steps));
            }
            return busyMillis;
        }

        @Override
        public boolean onBatchExecuted(Effect.Execute batch, OptionalLong checksum) {
            return executionRecorder.test(batch, checksum);
        }

        @Override
        public void onCoreEvent(Effect.ReportEvent note) {
            counters.countEvent(note.event());
            world.hitProbe(CoverageProbes.coreEventProbe(note.event()));
            world.reactions().onCoreEvent(NodeId.replica(host.index()), era, note);
            world.trace()
                    .recordEvent("note", host.name(), note.view(), note.seq(), note.event() + ": " + note.detail());
            if (host.isCorrect()) {
                observer.onCoreEvent(host.index(), note);
            }
            if (isRejoining
                    && note.event() == CoreEvent.STATUS_CHANGED
                    && report().status() != ReplicaReport.Status.REJOINING) {
                // Like a server, wait until the checkpoint from which the replica votes is durable.
                isRejoining = false;
                resources.journal().append(List::of, () -> host.markRejoined(era.number()));
            }
            // A replica that fetches the stable checkpoint may hold a wrong state at that sequence number.
            if ((note.event() == CoreEvent.STATE_TRANSFER_STARTED && note.seq() != report().stableCheckpoint())
                    || note.event() == CoreEvent.STATE_TRANSFER_FINISHED) {
                reportStableState();
            }
        }

        @Override
        public void onEquivocation(Signed<?> first, Signed<?> second) {
            world.trace()
                    .recordEvent(
                            "accuse",
                            host.name(),
                            0,
                            0,
                            String.valueOf(first.statement().signer()));
            world.reactions().onEvidence(NodeId.replica(host.index()), second);
            observer.onEvidenceStored(host.index(), first, second);
            if (Equivocation.conflicts(first.statement(), second.statement())) {
                evidence.put(first.statement().signer().index(), new Equivocation(first, second));
            }
        }

        @Override
        public void onPrePrepareReconstructed(NodeId from, ProposedBatch proposed) {
            host.onPrePrepareAssembled(from, proposed);
        }

        @Override
        public void onClientsChanged(Map<Integer, PublicKey> clients, List<Succession> successions) {
            clientKeys = clients;
            verifier = world.eras().verifierFor(era.number(), clients);
        }

        @Override
        public void onStateInstalled(List<StateView.Entry> systemEntries) {
            host.correctProofs(systemEntries);
        }

        @Override
        public void onEraEnded(Link proof) {
            ended = true;
            host.onEraTransition(proof);
        }

        @Override
        public void onHalted(Throwable cause) {
            reportInterruptedReplay();
            ended = true;
            resources.journal().crash();
            resources.onHalt().accept(cause);
        }
    }
}
