package io.pbft.simulator.node;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.DiskHealth;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.MessageKey;
import io.pbft.simulator.world.SimJournal;
import io.pbft.simulator.world.SimNetwork;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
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
    private static final int REPORT_TICKS = 32;

    private final World world;
    private final int index;
    private final NodeId node;
    private final String name;
    private final StartupFiles files;
    private final boolean correct;
    private final SimJournal.Disk disk = new SimJournal.Disk();
    private final DiskHealth health = new DiskHealth();
    private final MemoryStores stores;
    private final RunObserver runObserver;
    private final Deque<InFlightMessage> queue = new ArrayDeque<>();
    private final int endpoint;
    private final NodeClock clock;
    private final SortedMap<Long, NewView> enteredViews = new TreeMap<>();
    private Outbox outbox;
    private TwinFilter twinFilter = (from, now) -> true;
    private InboundFilter inboundFilter = (from, message) -> true;
    private Runnable onTick = () -> {};
    private @Nullable SimProcess process;
    private boolean byzantine;
    private boolean paused;

    /** Whether the replica is a stopping primary that is waiting for its successor to take over. */
    private boolean handingOver;

    private boolean tickWhilePaused;
    private boolean wasDiskLost;
    private boolean wasStoppedByDisk;
    private Runnable onStoppedByDisk = () -> {};
    private Runnable onEraEnded = () -> {};

    /** Whether the replica is about to start in the next era, and whether it will still be rejoining then. */
    private boolean enteringNextEra;

    private boolean rejoinInNextEra;
    /** Whether a recovery agent keeps the replica from starting. */
    private boolean heldDown;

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
        this.index = index;
        this.node = NodeId.replica(index);
        this.name = "r" + index + (second ? "'" : "");
        this.files = new StartupFiles(world, index, sealer);
        this.correct = correct;
        this.stores = new MemoryStores(world, second ? ~index : index);
        this.runObserver = runObserver;
        this.endpoint = world.network().add(this);
        this.clock = new NodeClock(world, index, endpoint);
        this.outbox = new HonestOutbox();
        if (correct) {
            disk.observe(entry -> runObserver.onDurable(index, entry));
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
        return files.sealer();
    }

    /** Installs the key that administrators are about to assign to this replica. */
    public void nextKey(NodeKey key) {
        files.nextKey(key);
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
    public SortedMap<Long, NewView> enteredViews() {
        return enteredViews;
    }

    @Override
    public boolean isByzantine() {
        return byzantine;
    }

    /**
     * Makes the replica Byzantine. Outgoing messages pass through {@code mouth}, and {@code ears} filters incoming
     * messages.
     */
    public void makeByzantine(Outbox mouth, InboundFilter ears, Runnable everyTick) {
        byzantine = true;
        outbox = mouth;
        inboundFilter = ears;
        onTick = everyTick;
    }

    public void setTwinFilter(TwinFilter half) {
        twinFilter = half;
    }

    public boolean isUp() {
        return process != null;
    }

    public boolean wasDiskLost() {
        return wasDiskLost;
    }

    public SimJournal.Disk disk() {
        return disk;
    }

    public DiskHealth health() {
        return health;
    }

    /** Returns whether the replica is down because it halted on a disk error, as a real server does. */
    public boolean wasStoppedByDisk() {
        return wasStoppedByDisk;
    }

    /** Calls {@code observer} whenever a disk error stops the replica. */
    public void onStoppedByDisk(Runnable observer) {
        onStoppedByDisk = observer;
    }

    /** Calls {@code observer} whenever the process ends in order to continue in the next era. */
    public void onEraEnded(Runnable observer) {
        onEraEnded = observer;
    }

    @Override
    public void onEraTransition(Link link) {
        long start = startCount;
        world.trace()
                .event("cross", name, link.border().seq(), link.plan().plan().era(), "");
        if (correct) {
            runObserver.onEraTransition(index, files.config(), link);
        }
        rejoinInNextEra &= report().filter(report -> report.status() == ReplicaReport.Status.REJOINING
                        || report.status() == ReplicaReport.Status.JOINING)
                .isPresent();
        files.enterEra(link);
        // Defer the shutdown until the current step has finished.
        world.events().after(0, () -> {
            SimProcess p = process;
            if (p != null && start == startCount) {
                p.leaveEra();
                onProcessEnded();
                enteringNextEra = true;
                onEraEnded.run();
            }
        });
    }

    /** Starts the process for the next era unless the replica was stopped meanwhile. Returns whether it started. */
    public boolean startNextEra() {
        boolean goesOn = enteringNextEra;
        if (goesOn) {
            start(rejoinInNextEra);
        }
        return goesOn;
    }

    /** Configures a new replica to start in the current era. */
    public void joinCurrentEra(AdminResult.EraStatus now) {
        files.join(now);
    }

    /** Keeps the replica from starting until {@link #reinstall}. */
    public void holdDown() {
        heldDown = true;
    }

    /** Replaces the key, configuration and disk. The replica stays correct, because its new key has never voted. */
    public void reinstall(NodeKey key, AdminResult.EraStatus now) {
        crash();
        world.trace().event("reinstall", name, startCount, now.number(), "");
        disk.lose();
        stores.loseDisk();
        runObserver.onReinstalled(index);
        files.reinstall(key, now);
        heldDown = false;
    }

    /** Returns whether {@code replica} is a member of this replica's current era. */
    public boolean hasMember(int replica) {
        return files.config().era().members().has(replica);
    }

    /** Returns whether this replica is in an era after the first. */
    public boolean isInLaterEra() {
        return files.config().era().number() > 0;
    }

    /** Returns the replica's status, or empty if it is down. */
    public Optional<ReplicaReport> report() {
        return Optional.ofNullable(process).map(SimProcess::report);
    }

    /** Starts the process from the data on its disk. */
    public void start(boolean rejoin) {
        if (process != null || heldDown) {
            return;
        }
        startCount++;
        enteringNextEra = false;
        rejoinInNextEra = rejoin;
        world.trace().event("start", name, startCount, rejoin ? 1 : 0, "");
        SimOptions.Disk latency = world.options().disk();
        wasStoppedByDisk = false;
        SimJournal journal = new SimJournal(
                disk,
                health,
                this::onDiskFailure,
                world.events(),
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
                    files.config(),
                    new SimProcess.Resources(
                            journal, stores.open(health, this::onDiskFailure), outbox, this::onFailure),
                    rejoin);
            process = started;
            started.reportStore();
            if (correct) {
                runObserver.onReport(index, started.report(), disk.size());
            }
        } catch (RuntimeException e) {
            onFailure(e);
            return;
        }
        long period = clock.tickMicros();
        scheduleTick(startCount, world.keyedRandom().between(DecisionKind.LATENCY, endpoint, -startCount, 0, period));
    }

    /** Returns the configuration for the next start. */
    public Config config() {
        return files.config();
    }

    /** Sets the configuration for the next start. */
    public void configure(Config next) {
        files.configure(next);
    }

    /** Returns the end of the log window. No replica that relied on this replica's vote has executed beyond it. */
    public long windowEnd() {
        long highest = 0;
        for (JournalEntry entry : disk.entries()) {
            highest = Math.max(highest, entry.seq());
            if (entry.kind() == JournalEntry.Kind.STABLE) {
                highest = Math.max(
                        highest,
                        Codec.decodeCheckpointCertificate(entry.content()).seq());
            }
        }
        return highest + files.config().parameters().window();
    }

    /** Kills the process. Data that is not durable is lost. */
    public void crash() {
        enteringNextEra = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().event("crash", name, startCount, 0, "");
            p.kill();
            onProcessEnded();
        }
    }

    /** Begins a graceful shutdown. Returns whether the process keeps running for now to hand over as primary. */
    public boolean startHandover() {
        handingOver = process != null && !paused && process.report().primary();
        if (handingOver) {
            world.trace().event("hand-over", name, startCount, 0, "");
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
        enteringNextEra = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().event("stop", name, startCount, 0, "");
            if (correct) {
                runObserver.onStopping(index);
            }
            p.stop();
            onProcessEnded();
        }
    }

    private void onProcessEnded() {
        stores.crash();
        process = null;
        paused = false;
        handingOver = false;
        tickWhilePaused = false;
        queue.clear();
    }

    public void loseDisk() {
        crash();
        world.trace().event("lose-disk", name, startCount, 0, "");
        runObserver.onDiskLost(index);
        disk.lose();
        stores.loseDisk();
        // The operator may restore any earlier cluster.json that still lists the replica's current key.
        if (files.hasOlderConfig() && world.keyedRandom().randomBits(DecisionKind.KEY, ~endpoint, startCount) < 0) {
            files.restoreInitialConfig();
        }
        wasDiskLost = true;
    }

    public void pause() {
        if (process != null) {
            paused = true;
            world.trace().event("pause", name, startCount, 0, "");
        }
    }

    /** Resumes the process and handles the queued messages. It sees at most one tick, however long the pause was. */
    public void resume() {
        if (!paused) {
            return;
        }
        paused = false;
        world.trace().event("resume", name, startCount, queue.size(), "");
        if (tickWhilePaused) {
            tickWhilePaused = false;
            handle(new Input.Tick(clock.wallMillis()));
        }
        while (!queue.isEmpty() && !paused) {
            receive(queue.remove());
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
            if (queue.size() < QUEUE_WHILE_PAUSED_MAX) {
                queue.add(parcel);
            }
            return;
        }
        receive(parcel);
    }

    private void receive(InFlightMessage parcel) {
        if (!inboundFilter.shouldDeliver(parcel.from(), parcel.message())) {
            return;
        }
        SimProcess p = process;
        // Replicas with even IDs model a server whose verifiers run ahead of its core, and so verify obsolete votes.
        if (p == null || (index % 2 == 1 && p.isObsoleteVote(parcel.message()))) {
            return;
        }
        onVerdict(parcel.from(), parcel.message(), verify(parcel));
    }

    @Override
    public void onProposalAssembled(NodeId from, Proposal proposal) {
        long start = startCount;
        world.events()
                .after(
                        world.keyedRandom().between(DecisionKind.LATENCY, endpoint, MessageKey.of(proposal), 0, 2_000),
                        () -> {
                            SimProcess p = process;
                            if (p != null && start == startCount && !paused) {
                                onVerdict(from, proposal, p.verifier().verify(from, proposal));
                            }
                        });
    }

    private void onVerdict(NodeId from, Message message, @Nullable Verdict verdict) {
        SimProcess p = process;
        if (p != null && verdict instanceof Verdict.Accepted accepted) {
            p.receive(new Input.Received(accepted.message()));
        } else if (verdict instanceof Verdict.Rejected rejected) {
            world.probe(CoverageProbes.rejected(rejected.reason()));
            world.trace()
                    .event(
                            "reject",
                            name,
                            MessageKey.of(message),
                            0,
                            rejected.reason().name());
            if (correct) {
                runObserver.onRejected(index, from, message, rejected);
            }
        }
    }

    @Override
    public void deliverCorrupted(InFlightMessage parcel) {
        verify(parcel);
    }

    private @Nullable Verdict verify(InFlightMessage parcel) {
        try {
            SimProcess p = process;
            return parcel.verdict(p == null ? world.verifier() : p.verifier());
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
        world.events().after(delayMicros, () -> {
            if (start == startCount && process != null) {
                tick();
                scheduleTick(start, clock.tickMicros());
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
        if (correct && ticks % REPORT_TICKS == 0) {
            report().ifPresent(report -> runObserver.onReport(index, report, disk.size()));
            Optional.ofNullable(process).ifPresent(SimProcess::reportStore);
        }
    }

    /** Halts the process immediately after a disk error, as a real server does. */
    private void onDiskFailure(Throwable cause) {
        SimProcess p = process;
        if (p != null) {
            // Any other exception from a store is a bug and is reported as a violation.
            wasStoppedByDisk = cause instanceof StorageFailure;
            p.halt(cause);
            stores.crash();
            paused = false;
            tickWhilePaused = false;
            queue.clear();
            if (wasStoppedByDisk) {
                onStoppedByDisk.run();
            }
        }
    }

    private void onFailure(Throwable cause) {
        world.trace().event("halt", name, startCount, 0, String.valueOf(cause));
        process = null;
        if (correct && !wasStoppedByDisk) {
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
            for (int i : files.config().era().members().ids()) {
                if (i != index) {
                    send(NodeId.replica(i), message);
                }
            }
        }

        @Override
        public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
            for (int i : files.config().era().members().ids()) {
                if (i != index) {
                    Outline outline = outlines.get(i);
                    send(NodeId.replica(i), outline == null ? proposal : outline);
                }
            }
        }
    }
}
