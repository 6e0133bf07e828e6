package io.pbft.simulator.node;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.recovery.ExecutedBatches;
import io.pbft.replica.recovery.RepairAcceptance;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.world.DiskHealth;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SimJournal;
import io.pbft.simulator.world.SimNetwork;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A simulated replica, which runs the real driver and core on a virtual disk and network. It can crash, restart from
 * its disk, lose its disk and be paused. Not thread-safe.
 */
public final class ReplicaNode implements SimNetwork.Endpoint, ProcessHost {
    /**
     * The number of messages that a paused node buffers. Further messages are lost, as with full connection buffers.
     */
    private static final int QUEUE_WHILE_PAUSED_MAX = 4_096;

    /** The number of ticks between checks of a correct replica's status report. */
    private static final int REPORT_CHECK_INTERVAL_TICKS = 32;

    private final World world;
    private final boolean hasUserAttack;
    private final LinkMeter linkMeter;
    private final int index;
    private final NodeId node;
    private final String name;
    private final StartupFiles startupFiles;
    private final boolean correct;
    private final SimJournal.Disk journalDisk = new SimJournal.Disk();
    private final DiskHealth diskHealth = new DiskHealth();
    private final SimStateDisk stateDisk;
    private final SimLedger ledger;
    private final RunObserver runObserver;
    private final Deque<InFlightMessage> queuedWhilePaused = new ArrayDeque<>();
    private final int endpoint;
    private final NodeClock clock;
    private final SortedMap<Long, NewView> unrecordedNewViews = new TreeMap<>();
    private Outbox outbox;
    private TwinFilter twinFilter = (from, now) -> true;
    private InboundFilter inboundFilter = (from, message) -> true;
    private Runnable onTick = () -> {};
    private ToLongFunction<Effect.Execute> executionMillis = batch -> 0;
    private Function<Effect.Execute, Map<Integer, Long>> stepsByClient = batch -> Map.of();
    private @Nullable SimProcess process;
    private Optional<RepairFile> offeredRepair = Optional.empty();
    private Optional<RepairFile> acceptedRepair = Optional.empty();
    private ExecutedBatches executedBatches = ExecutedBatches.inMemory();
    private boolean byzantine;
    private boolean paused;

    /** Whether the replica is a stopping primary that is waiting for its successor to take over. */
    private boolean handingOver;

    private boolean tickWhilePaused;
    private boolean wasDiskLost;

    /** Corresponds to a server's rejoin marker. */
    private boolean mustRejoin;

    /** The era in which the replica last finished a rejoin, or -1. */
    private long rejoinedEra = -1;

    private boolean wasStoppedByDisk;
    private boolean waitingForJar;
    private Runnable onStoppedByDisk = () -> {};
    private Runnable onEraEnded = () -> {};

    /** Whether the replica is about to start in the next era. */
    private boolean enteringNextEra;

    /** Whether a recovery agent keeps the replica from starting. */
    private boolean startBlocked;

    private long startCount;
    private long ticks;

    /** Filters the incoming messages of a Byzantine replica. */
    @FunctionalInterface
    public interface InboundFilter {
        boolean shouldDeliver(NodeId from, Message message);
    }

    /** Decides whether an endpoint's messages reach this twin. */
    @FunctionalInterface
    public interface TwinFilter {
        boolean isReachableFrom(int fromEndpoint, long nowMicros);
    }

    /**
     * Creates a replica that is initially down.
     *
     * @param second whether this is the second of a pair of twins
     * @param sealer the replica's sealer, which twins share
     */
    public ReplicaNode(
            World world, int index, boolean second, Sealer sealer, boolean correct, RunObserver runObserver) {
        this.world = world;
        this.hasUserAttack = !world.options().userAttacks().isEmpty();
        this.linkMeter = new LinkMeter(world, NodeId.replica(index));
        this.index = index;
        this.node = NodeId.replica(index);
        this.name = "r" + index + (second ? "'" : "");
        this.startupFiles = new StartupFiles(world, index, sealer);
        this.correct = correct;
        this.stateDisk = new SimStateDisk(world, second ? ~index : index);
        this.ledger = new SimLedger(world, this);
        world.ledgers().putIfAbsent(node, ledger);
        this.runObserver = runObserver;
        this.endpoint = world.network().addEndpoint(this);
        this.clock = new NodeClock(world, index, endpoint);
        this.outbox = new HonestOutbox();
        diskHealth.setFaultObserver(kind -> world.faultCounts().addToActive(kind, index));
        if (correct) {
            journalDisk.setEntryObserver(entry -> runObserver.onJournalEntryDurable(index, entry));
        }
    }

    @Override
    public NodeId node() {
        return node;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public int index() {
        return index;
    }

    /** Returns the number of times that the process was started. */
    public long startCount() {
        return startCount;
    }

    public int endpoint() {
        return endpoint;
    }

    @Override
    public Sealer sealer() {
        return startupFiles.sealer();
    }

    /** Installs the key that administrators are about to assign to this replica. */
    public void stageNextEraKey(NodeKey key) {
        startupFiles.stageNextEraKey(key);
    }

    @Override
    public boolean isCorrect() {
        return correct;
    }

    @Override
    public boolean faulty() {
        return !correct;
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return twinFilter.isReachableFrom(from, now);
    }

    /** A faulty replica accepts any connection. */
    @Override
    public boolean acceptsConnection(NodeId client, PublicKey key) {
        SimProcess p = process;
        return !correct || (p != null && p.acceptsClient(client, key));
    }

    @Override
    public SortedMap<Long, NewView> unrecordedNewViews() {
        return unrecordedNewViews;
    }

    @Override
    public boolean isByzantine() {
        return byzantine;
    }

    /**
     * Makes the replica Byzantine. Outgoing messages pass through {@code newOutbox}, and {@code filter} filters incoming
     * messages.
     */
    public void makeByzantine(Outbox newOutbox, InboundFilter filter, Runnable everyTick) {
        byzantine = true;
        outbox = newOutbox;
        inboundFilter = filter;
        onTick = everyTick;
    }

    public boolean isSecondTwin() {
        return name.endsWith("'");
    }

    public void setTwinFilter(TwinFilter half) {
        twinFilter = half;
    }

    public boolean isUp() {
        return process != null;
    }

    /** Returns whether the process runs, or is about to continue in the next era or with a missing jar. */
    public boolean isAlive() {
        return isUp() || enteringNextEra || waitingForJar;
    }

    /** Returns whether the replica has lost its journal, and has not finished a rejoin since. */
    public boolean mustRejoin() {
        return mustRejoin;
    }

    @Override
    public void markRejoined(long era) {
        mustRejoin = false;
        rejoinedEra = era;
    }

    @Override
    public boolean hasRejoined(long era) {
        return rejoinedEra == era;
    }

    public SimJournal.Disk journalDisk() {
        return journalDisk;
    }

    @Override
    public SimLedger ledger() {
        return ledger;
    }

    public DiskHealth diskHealth() {
        return diskHealth;
    }

    /** Returns whether the replica is down because it halted on a disk error, as a real server does. */
    public boolean wasStoppedByDisk() {
        return wasStoppedByDisk;
    }

    /** Returns whether the replica is down because it lacks an agreed jar. A real server continues once it has the jar. */
    public boolean isWaitingForJar() {
        return waitingForJar;
    }

    /** Calls {@code observer} whenever a disk error or a missing jar stops the replica. */
    public void onStoppedByDisk(Runnable observer) {
        onStoppedByDisk = observer;
    }

    /** Calls {@code observer} whenever the process ends in order to continue in the next era. */
    public void onEraEnded(Runnable observer) {
        onEraEnded = observer;
    }

    @Override
    public void onEraTransition(Link proof) {
        long start = startCount;
        world.trace()
                .recordEvent(
                        "cross", name, proof.border().seq(), proof.plan().plan().era(), "");
        if (correct) {
            runObserver.onEraTransition(index, startupFiles.config(), proof);
        }
        startupFiles.enterEra(proof);
        // Defer the shutdown until the current step has finished.
        world.eventQueue().scheduleAfter(0, () -> {
            SimProcess p = process;
            if (p != null && start == startCount) {
                p.flushBeforeNextEra();
                onProcessEnded();
                enteringNextEra = true;
                onEraEnded.run();
            }
        });
    }

    @Override
    public void correctProofs(List<StateView.Entry> systemEntries) {
        startupFiles.correctProofs(systemEntries);
    }

    /** Starts the process for the next era unless the replica was stopped meanwhile. Returns whether it started. */
    public boolean startNextEra() {
        boolean continues = enteringNextEra;
        if (continues) {
            start(mustRejoin);
        }
        return continues;
    }

    /** Configures a new replica to start in the current era. */
    public void joinCurrentEra(AdminResult.EraStatus now) {
        startupFiles.joinCurrentEra(now);
    }

    /** Keeps the replica from starting until {@link #reinstall}. */
    public void blockStartUntilReinstall() {
        startBlocked = true;
    }

    /** Replaces the key, configuration and disk. The replica stays correct, because its new key has never voted. */
    public void reinstall(NodeKey key, AdminResult.EraStatus now) {
        crash();
        world.trace().recordEvent("reinstall", name, startCount, now.number(), "");
        journalDisk.wipe();
        stateDisk.loseDisk();
        executedBatches = ExecutedBatches.inMemory();
        ledger.reinstall();
        runObserver.onReinstalled(index);
        startupFiles.reinstall(key, now);
        startBlocked = false;
    }

    /** Returns whether {@code replica} is a member of this replica's current era. */
    public boolean hasMember(int replica) {
        return startupFiles.config().era().members().has(replica);
    }

    /** Returns whether this replica is in an era after the first. */
    public boolean isInLaterEra() {
        return startupFiles.config().era().number() > 0;
    }

    /** Returns the replica's status, or empty if it is down. */
    public Optional<ReplicaReport> report() {
        return Optional.ofNullable(process).map(SimProcess::report);
    }

    /** Returns the data from which a server would build its status, or empty if the replica is down. */
    public Optional<Diagnostics> diagnostics() {
        return Optional.ofNullable(process).map(SimProcess::diagnostics);
    }

    /** Starts the process from the data on its disk. */
    public void start(boolean rejoin) {
        if (process != null || startBlocked) {
            return;
        }
        startCount++;
        if (!enteringNextEra) {
            world.recordProcessStart(NodeId.replica(index));
        }
        enteringNextEra = false;
        mustRejoin = rejoin;
        world.trace().recordEvent("start", name, startCount, rejoin ? 1 : 0, "");
        SimOptions.Disk latency = world.options().disk();
        wasStoppedByDisk = false;
        waitingForJar = false;
        SimJournal journal = new SimJournal(
                journalDisk,
                diskHealth,
                this::onDiskFailure,
                world.eventQueue(),
                world.keyedRandom(),
                endpoint,
                latency.latencyMinMicros(),
                latency.latencyMaxMicros());
        if (correct) {
            runObserver.onStarted(index);
        }
        try {
            SimProcess started = new SimProcess(
                    world,
                    this,
                    runObserver,
                    startupFiles.config(),
                    new SimProcess.Resources(
                            journal, stateDisk.open(diskHealth, this::onDiskFailure), outbox, this::onFailure),
                    rejoin);
            process = started;
            started.reportStableState();
            if (correct) {
                runObserver.onStatusReport(index, started.report(), journalDisk.size());
            }
        } catch (RuntimeException e) {
            onFailure(e);
            return;
        }
        long period = clock.tickIntervalMicros();
        scheduleTick(
                startCount,
                world.keyedRandom().randomBetween(RandomDecisionKind.LATENCY, endpoint, -startCount, 0, period));
    }

    /** Offers a repair, on which the replica decides at its next start. */
    public void offerRepair(RepairFile file) {
        offeredRepair = Optional.of(file);
    }

    public Optional<RepairFile> acceptedRepair() {
        return acceptedRepair;
    }

    @Override
    public Recovered withRepair(Recovered recovered, Verifier verifier) {
        acceptedRepair = offeredRepair
                .filter(file -> RepairAcceptance.of(
                                config(), recovered, verifier, acceptedRepair.map(RepairFile::repair), executedBatches)
                        .refusalAtStartup(file, config(), recovered, world.clusterId(), world.scheme())
                        .isEmpty())
                .or(() -> acceptedRepair);
        offeredRepair = Optional.empty();
        return acceptedRepair
                .map(file -> recovered.withRepair(file, config().era()))
                .orElse(recovered);
    }

    @Override
    public ExecutedBatches executedBatches() {
        return executedBatches;
    }

    /** Opens the durable state, without disturbing a running process. */
    public StateStore openDurableState() {
        return stateDisk.openCopy();
    }

    /** Returns the configuration for the next start. */
    public Config config() {
        return startupFiles.config();
    }

    /** Sets the configuration for the next start. */
    public void setNextStartConfig(Config next) {
        startupFiles.setConfig(next);
    }

    /** Returns the end of the log window. No replica that relied on this replica's vote has executed beyond it. */
    public long highWatermarkOnDisk() {
        return JournalContents.read(journalDisk.entries(), config().era()).highestSeq()
                + startupFiles.config().parameters().window();
    }

    /** Kills the process. Data that is not durable is lost. */
    public void crash() {
        waitingForJar = false;
        enteringNextEra = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().recordEvent("crash", name, startCount, 0, "");
            p.kill();
            onProcessEnded();
        }
    }

    /** Begins a graceful shutdown. Returns whether the process keeps running for now to hand over as primary. */
    public boolean startHandover() {
        handingOver = process != null && !paused && process.report().primary();
        if (handingOver) {
            world.trace().recordEvent("hand-over", name, startCount, 0, "");
            handle(new Input.ShutdownRequested());
        }
        return isHandingOver();
    }

    /** Returns whether the process is still running after the start of a handover. */
    public boolean isHandingOver() {
        return handingOver && process != null;
    }

    /** Shuts the process down gracefully. */
    public void stop() {
        waitingForJar = false;
        enteringNextEra = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().recordEvent("stop", name, startCount, 0, "");
            if (correct) {
                runObserver.onStopping(index);
            }
            p.stop();
            onProcessEnded();
        }
    }

    private void onProcessEnded() {
        stateDisk.crash();
        ledger.crash();
        process = null;
        paused = false;
        handingOver = false;
        tickWhilePaused = false;
        queuedWhilePaused.clear();
    }

    public void loseDisk() {
        crash();
        world.trace().recordEvent("lose-disk", name, startCount, 0, "");
        runObserver.onDiskLost(index);
        journalDisk.wipe();
        stateDisk.loseDisk();
        executedBatches = ExecutedBatches.inMemory();
        ledger.loseDisk();
        // The operator may restore any earlier cluster.json that still lists the replica's current key.
        if (startupFiles.hasOlderConfig()
                && world.keyedRandom().randomBits(RandomDecisionKind.KEY, ~endpoint, startCount) < 0) {
            startupFiles.restoreInitialConfig();
        }
        wasDiskLost = true;
        mustRejoin = true;
        rejoinedEra = -1;
    }

    /** Erases the journal, including the proof of the stable checkpoint, but not the state or the ledger. */
    public void loseJournal() {
        crash();
        world.trace().recordEvent("lose-journal", name, startCount, 0, "");
        runObserver.onDiskLost(index);
        journalDisk.wipe();
        wasDiskLost = true;
        mustRejoin = true;
    }

    public void setExecutionMillis(ToLongFunction<Effect.Execute> millis) {
        executionMillis = millis;
    }

    @Override
    public long executionMillis(Effect.Execute batch) {
        return executionMillis.applyAsLong(batch);
    }

    public void setStepsByClient(Function<Effect.Execute, Map<Integer, Long>> steps) {
        stepsByClient = steps;
    }

    @Override
    public Map<Integer, Long> stepsByClient(Effect.Execute batch) {
        return stepsByClient.apply(batch);
    }

    @Override
    public void pause() {
        if (process != null) {
            paused = true;
            world.trace().recordEvent("pause", name, startCount, 0, "");
        }
    }

    /** Resumes the process and handles the queued messages. It sees at most one tick, however long the pause was. */
    @Override
    public void resume() {
        if (!paused) {
            return;
        }
        paused = false;
        world.trace().recordEvent("resume", name, startCount, queuedWhilePaused.size(), "");
        if (tickWhilePaused) {
            tickWhilePaused = false;
            handle(new Input.Tick(clock.wallMillis()));
        }
        while (!queuedWhilePaused.isEmpty() && !paused) {
            receive(queuedWhilePaused.remove());
        }
    }

    /** Reports that the connection to a peer was established or lost. */
    public void onConnectionChange(int replica, boolean up) {
        if (process != null && !paused) {
            handle(new Input.ConnectionChanged(replica, up));
        }
    }

    /** Reports that a peer was not running when this replica started. */
    public void onPeerAbsent(int replica) {
        if (process != null && !paused) {
            handle(new Input.PeerNotConnected(replica));
        }
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        if (process == null) {
            return;
        }
        if (paused) {
            if (queuedWhilePaused.size() < QUEUE_WHILE_PAUSED_MAX) {
                queuedWhilePaused.add(parcel);
            }
            return;
        }
        receive(parcel);
    }

    private void receive(InFlightMessage parcel) {
        linkMeter.onMessage(
                parcel.from(),
                millis -> handle(new Input.PeerHeard(parcel.from().index(), millis)));
        if (!inboundFilter.shouldDeliver(parcel.from(), parcel.message())) {
            return;
        }
        SimProcess p = process;
        // Replicas with even IDs model a server whose verifiers run ahead of its core, and so verify obsolete votes.
        if (p == null || (index % 2 == 1 && p.isObsoleteVote(parcel.from(), parcel.message()))) {
            return;
        }
        onVerdict(parcel.from(), parcel.message(), verify(parcel));
    }

    @Override
    public void onPrePrepareAssembled(NodeId from, ProposedBatch proposed) {
        long start = startCount;
        world.eventQueue()
                .scheduleAfter(
                        world.keyedRandom()
                                .randomBetween(
                                        RandomDecisionKind.LATENCY,
                                        endpoint,
                                        MessageHash.decisionKey(proposed),
                                        0,
                                        2_000),
                        () -> {
                            SimProcess p = process;
                            if (p != null && start == startCount && !paused) {
                                onVerdict(from, proposed, p.verifier().verify(from, proposed));
                            }
                        });
    }

    private void onVerdict(NodeId from, Message message, @Nullable VerifierResult verdict) {
        SimProcess p = process;
        switch (verdict) {
            case VerifierResult.Accepted accepted -> {
                if (p != null) {
                    p.receive(new Input.Received(accepted.message()));
                }
            }
            case VerifierResult.Rejected rejected -> {
                world.hitProbe(CoverageProbes.rejectionProbe(rejected.reason()));
                world.reactions().onRejected(node, from, rejected.reason());
                if (p != null) {
                    p.countRejection(from, rejected.reason());
                }
                world.trace()
                        .recordEvent(
                                "reject",
                                name,
                                MessageHash.of(message),
                                0,
                                rejected.reason().name());
                if (correct) {
                    runObserver.onMessageRejected(index, from, message, rejected);
                }
            }
            case null -> {}
        }
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {
        verify(parcel);
    }

    private @Nullable VerifierResult verify(InFlightMessage parcel) {
        try {
            SimProcess p = process;
            return parcel.verifyCached(p == null ? world.verifier() : p.verifier());
        } catch (RuntimeException e) {
            runObserver.onFailure(name, e);
            return null;
        }
    }

    private void handle(Input input) {
        SimProcess p = process;
        if (p != null) {
            p.handle(input);
        }
    }

    private void scheduleTick(long start, long delayMicros) {
        world.eventQueue().scheduleAfter(delayMicros, () -> {
            if (start == startCount && process != null) {
                tick();
                scheduleTick(start, clock.tickIntervalMicros());
            }
        });
    }

    private void tick() {
        ticks++;
        if (paused) {
            tickWhilePaused = true;
            return;
        }
        onTick.run();
        handle(new Input.Tick(clock.wallMillis()));
        if (correct && ticks % REPORT_CHECK_INTERVAL_TICKS == 0) {
            report().ifPresent(report -> runObserver.onStatusReport(index, report, journalDisk.size()));
            Optional.ofNullable(process).ifPresent(SimProcess::reportStableState);
        }
    }

    /** Halts the process immediately after a disk error, as a real server does. */
    private void onDiskFailure(Throwable cause) {
        SimProcess p = process;
        if (p != null) {
            // Any other exception from a store is a bug and is reported as a violation.
            wasStoppedByDisk = cause instanceof StorageFailure;
            p.halt(cause);
            stateDisk.crash();
            paused = false;
            tickWhilePaused = false;
            queuedWhilePaused.clear();
            if (wasStoppedByDisk) {
                onStoppedByDisk.run();
            }
        }
    }

    private void onFailure(Throwable cause) {
        if (cause instanceof OutOfMemoryError && hasUserAttack) {
            // The attack shares the heap with all replicas, so the halt is no finding about this replica.
            world.eventQueue().abort(cause);
            return;
        }
        world.trace().recordEvent("halt", name, startCount, 0, String.valueOf(cause));
        if (cause instanceof MissingJarError) {
            // If the replica does have the jar, nothing restarts it, and the liveness check fails.
            world.hitProbe("halted for a missing jar");
            onProcessEnded();
            waitingForJar = true;
            onStoppedByDisk.run();
            return;
        }
        ledger.crash();
        process = null;
        // A replica that rejoins counts as faulty, but only a corrupt disk may make it halt.
        if (correct ? !wasStoppedByDisk : wasDiskLost && !byzantine && !(cause instanceof StorageFailure)) {
            runObserver.onFailure(name, cause);
        }
    }

    /** Sends messages to their recipients unchanged. */
    private final class HonestOutbox implements Outbox {
        @Override
        public void send(NodeId to, Message message) {
            world.network().send(endpoint, to, message, 0);
        }

        @Override
        public void broadcast(Message message) {
            for (int i : startupFiles.config().era().members().ids()) {
                if (i != index) {
                    send(NodeId.replica(i), message);
                }
            }
        }

        @Override
        public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
            for (int i : startupFiles.config().era().members().ids()) {
                if (i != index) {
                    Outline outline = outlines.get(i);
                    send(NodeId.replica(i), outline == null ? proposed : outline);
                }
            }
        }
    }
}
