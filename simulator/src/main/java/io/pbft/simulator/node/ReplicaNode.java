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
import io.pbft.simulator.check.Probes;
import io.pbft.simulator.world.DiskHealth;
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.MessageKey;
import io.pbft.simulator.world.Parcel;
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
 * One replica of the world: the real driver around the real core, on a virtual disk and the virtual network. It can crash, start
 * again from its disk, lose the disk, and be paused. NOT thread-safe.
 */
public final class ReplicaNode implements SimNetwork.Endpoint {
    /** What a paused node keeps: what more arrives is lost, as it is when the buffers of a connection are full. */
    private static final int QUEUE_WHILE_PAUSED_MAX = 4_096;

    /** Ticks between two looks at the report of a correct replica. */
    private static final int REPORT_TICKS = 32;

    private final World world;
    private final int index;
    private final NodeId node;
    private final String name;
    private final StartFiles files;
    private final boolean correct;
    private final SimJournal.Disk disk = new SimJournal.Disk();
    private final DiskHealth health = new DiskHealth();
    private final MemoryStores stores;
    private final Watch watch;
    private final Deque<Parcel> queue = new ArrayDeque<>();
    private final int endpoint;
    private final NodeClock clock;
    private final SortedMap<Long, NewView> entered = new TreeMap<>();
    private Outbox outbox;
    private Side side = (from, now) -> true;
    private Hearing hearing = (from, message) -> true;
    private Runnable onTick = () -> {};
    private @Nullable SimProcess process;
    private boolean lies;
    private boolean paused;

    /** It was told to stop, and is a primary that has the next one begin first. */
    private boolean handingOver;

    private boolean tickWhilePaused;
    private boolean wasDiskLost;
    private boolean wasStoppedByDisk;
    private Runnable onStoppedByDisk = () -> {};
    private Runnable onEraEnded = () -> {};

    /** Whether it is about to go on in the next era, and whether it was still without its promises then. */
    private boolean crosses;

    private boolean rejoins;
    private long starts;
    private long ticks;

    /** Decides what a Byzantine replica wants to hear. */
    @FunctionalInterface
    public interface Hearing {
        boolean hears(NodeId from, Message message);
    }

    /** Decides which half of a pair of twins an endpoint's messages get to. */
    @FunctionalInterface
    public interface Side {
        boolean hears(int fromEndpoint, long nowMicros);
    }

    /**
     * @param second whether this is the second of a pair of twins
     * @param sealer its own: the halves of a pair share it
     */
    public ReplicaNode(World world, int index, boolean second, Sealer sealer, boolean correct, Watch watch) {
        this.world = world;
        this.index = index;
        this.node = NodeId.replica(index);
        this.name = "r" + index + (second ? "'" : "");
        this.files = new StartFiles(world, index, sealer);
        this.correct = correct;
        this.stores = new MemoryStores(world, second ? ~index : index);
        this.watch = watch;
        this.endpoint = world.network().add(this);
        this.clock = new NodeClock(world, index, endpoint);
        this.outbox = new HonestOutbox();
        if (correct) {
            disk.watch(entry -> watch.durable(index, entry));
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

    public int index() {
        return index;
    }

    /** How often its process was started. */
    public long starts() {
        return starts;
    }

    public int endpoint() {
        return endpoint;
    }

    /** Signs as the replica, in the era that it is in. */
    public Sealer sealer() {
        return files.sealer();
    }

    /** Administrators are about to give it this key. */
    public void nextKey(NodeKey key) {
        files.nextKey(key);
    }

    /** Whether it does what the protocol says; its disk may fail all the same. */
    public boolean correct() {
        return correct;
    }

    @Override
    public boolean faulty() {
        return !correct;
    }

    @Override
    public boolean reachableFrom(int from, long now) {
        return side.hears(from, now);
    }

    /** A faulty one talks to anybody. */
    @Override
    public boolean takes(NodeId client, PublicKey key) {
        SimProcess p = process;
        return !correct || (p != null && p.serves(client, key));
    }

    /** Views that its processes entered without having said anything in them: see {@link io.pbft.simulator.model.Tap}. */
    SortedMap<Long, NewView> entered() {
        return entered;
    }

    /** Whether it was made to say what its core does not. */
    boolean lies() {
        return lies;
    }

    /** A Byzantine replica: what it sends goes through {@code mouth}, what it hears is up to {@code hearing}. */
    public void corrupt(Outbox mouth, Hearing ears, Runnable everyTick) {
        lies = true;
        outbox = mouth;
        hearing = ears;
        onTick = everyTick;
    }

    public void listenOn(Side half) {
        side = half;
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

    /** Whether it is down because its disk reported an error, as a server that halts for that and ends. */
    public boolean wasStoppedByDisk() {
        return wasStoppedByDisk;
    }

    /** Tells {@code observer} each time that an error of the disk has stopped it. */
    public void onStoppedByDisk(Runnable observer) {
        onStoppedByDisk = observer;
    }

    /** Tells {@code observer} each time that it has ended to go on in the next era. */
    public void onEraEnded(Runnable observer) {
        onEraEnded = observer;
    }

    /** The link is on the disk: whatever happens to the process, the next one belongs to the next era. */
    void crosses(Link link) {
        long start = starts;
        world.trace()
                .event("cross", name, link.border().seq(), link.plan().plan().era(), "");
        if (correct) {
            watch.crosses(index, files.config(), link);
        }
        rejoins &= report().filter(report -> report.status() == ReplicaReport.Status.REJOINING
                        || report.status() == ReplicaReport.Status.JOINING)
                .isPresent();
        files.cross(link);
        // Not in the midst of what it does.
        world.events().after(0, () -> {
            SimProcess p = process;
            if (p != null && start == starts) {
                p.leave();
                ended();
                crosses = true;
                onEraEnded.run();
            }
        });
    }

    /** Goes on in the next era, unless it was stopped meanwhile, and returns whether it does. */
    public boolean goOn() {
        boolean goesOn = crosses;
        if (goesOn) {
            start(rejoins);
        }
        return goesOn;
    }

    /** A new replica is told which era is in force: it begins there. */
    public void joins(AdminResult.Standing now) {
        files.join(now);
    }

    /** Whether another replica is a member of the era that this one is in. */
    public boolean knows(int replica) {
        return files.config().era().members().has(replica);
    }

    /** Whether other eras came before the one that this one is in. */
    public boolean isLate() {
        return files.config().era().number() > 0;
    }

    /** Where it stands; empty while it is down. */
    public Optional<ReplicaReport> report() {
        return Optional.ofNullable(process).map(SimProcess::report);
    }

    /** Starts the process from what is on its disk. */
    public void start(boolean rejoin) {
        if (process != null) {
            return;
        }
        starts++;
        crosses = false;
        rejoins = rejoin;
        world.trace().event("start", name, starts, rejoin ? 1 : 0, "");
        SimOptions.Disk latency = world.options().disk();
        wasStoppedByDisk = false;
        SimJournal journal = new SimJournal(
                disk,
                health,
                this::diskFailed,
                world.events(),
                world.keyed(),
                endpoint,
                latency.latencyMinMicros(),
                latency.latencyMaxMicros());
        if (correct) {
            watch.started(index);
        }
        try {
            SimProcess started = new SimProcess(
                    world,
                    this,
                    watch,
                    files.config(),
                    new SimProcess.Machine(journal, stores.open(health, this::diskFailed), outbox, this::failed),
                    rejoin);
            process = started;
            if (correct) {
                watch.reported(index, started.report(), disk.size());
            }
        } catch (RuntimeException e) {
            failed(e);
            return;
        }
        long period = clock.tickMicros();
        scheduleTick(starts, world.keyed().between(Fault.LATENCY, endpoint, -starts, 0, period));
    }

    /** What its next start reads. */
    public Config config() {
        return files.config();
    }

    /** Changes what its next start reads. */
    public void configure(Config next) {
        files.configure(next);
    }

    /** The end of its window: nobody who counted on its vote has executed more. */
    public long reached() {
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

    /** The process ends at once. What was not durable is gone. */
    public void crash() {
        crosses = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().event("crash", name, starts, 0, "");
            p.kill();
            ended();
        }
    }

    /** The process is told to stop. Returns whether it stays a while, since it is a primary that hands over. */
    public boolean handsOver() {
        handingOver = process != null && !paused && process.report().primary();
        if (handingOver) {
            world.trace().event("hand-over", name, starts, 0, "");
            handle(new Input.Stopping());
        }
        return isHandingOver();
    }

    /** Whether it was told to stop, and still runs. */
    public boolean isHandingOver() {
        return handingOver && process != null;
    }

    /** The process ends in order, as a server that was told to stop. */
    public void stop() {
        crosses = false;
        SimProcess p = process;
        if (p != null) {
            world.trace().event("stop", name, starts, 0, "");
            if (correct) {
                watch.stops(index);
            }
            p.stop();
            ended();
        }
    }

    private void ended() {
        stores.crash();
        process = null;
        paused = false;
        handingOver = false;
        tickWhilePaused = false;
        queue.clear();
    }

    public void loseDisk() {
        crash();
        world.trace().event("lose-disk", name, starts, 0, "");
        watch.losesDisk(index);
        disk.lose();
        stores.lose();
        // Whoever sets it up again may have its cluster.json of any time, as long as its key is that of the replica.
        if (files.hasOlder() && world.keyed().bits(Fault.KEY, ~endpoint, starts) < 0) {
            files.goBack();
        }
        wasDiskLost = true;
    }

    public void pause() {
        if (process != null) {
            paused = true;
            world.trace().event("pause", name, starts, 0, "");
        }
    }

    /** Wakes up: what arrived meanwhile is handled, and however long it slept, one tick passed. */
    public void resume() {
        if (!paused) {
            return;
        }
        paused = false;
        world.trace().event("resume", name, starts, queue.size(), "");
        if (tickWhilePaused) {
            tickWhilePaused = false;
            handle(new Input.Tick(clock.wallMillis()));
        }
        while (!queue.isEmpty() && !paused) {
            hear(queue.remove());
        }
    }

    /** The connection to another replica came up or went down. */
    public void connection(int replica, boolean up) {
        if (process != null && !paused) {
            handle(new Input.Connection(replica, up));
        }
    }

    /** Another replica was not there when this one started. */
    public void absent(int replica) {
        if (process != null && !paused) {
            handle(new Input.Absent(replica));
        }
    }

    @Override
    public void deliver(Parcel parcel) {
        if (process == null) {
            return;
        }
        if (paused) {
            if (queue.size() < QUEUE_WHILE_PAUSED_MAX) {
                queue.add(parcel);
            }
            return;
        }
        hear(parcel);
    }

    private void hear(Parcel parcel) {
        if (!hearing.hears(parcel.from(), parcel.message())) {
            return;
        }
        SimProcess p = process;
        // Every other replica is one whose verifiers are ahead of its core.
        if (p == null || (index % 2 == 1 && p.isSpent(parcel.message()))) {
            return;
        }
        judged(parcel.from(), parcel.message(), verdict(parcel));
    }

    /** As in a server it waits for the verifier, and other messages may overtake it. */
    void completes(NodeId from, Proposal proposal) {
        long start = starts;
        world.events().after(world.keyed().between(Fault.LATENCY, endpoint, MessageKey.of(proposal), 0, 2_000), () -> {
            SimProcess p = process;
            if (p != null && start == starts && !paused) {
                judged(from, proposal, p.verifier().verify(from, proposal));
            }
        });
    }

    private void judged(NodeId from, Message message, @Nullable Verdict verdict) {
        SimProcess p = process;
        if (p != null && verdict instanceof Verdict.Accepted accepted) {
            p.receive(new Input.Received(accepted.message()));
        } else if (verdict instanceof Verdict.Rejected rejected) {
            world.probe(Probes.rejected(rejected.reason()));
            world.trace()
                    .event(
                            "reject",
                            name,
                            MessageKey.of(message),
                            0,
                            rejected.reason().name());
            if (correct) {
                watch.refused(index, from, message, rejected);
            }
        }
    }

    @Override
    public void deliverSpoilt(Parcel parcel) {
        verdict(parcel);
    }

    private @Nullable Verdict verdict(Parcel parcel) {
        try {
            SimProcess p = process;
            return parcel.verdict(p == null ? world.verifier() : p.verifier());
        } catch (RuntimeException e) {
            watch.failed(name, e);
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
            if (start == starts && process != null) {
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
            report().ifPresent(report -> watch.reported(index, report, disk.size()));
        }
    }

    /** What a server does when its disk reports an error: it halts, whatever it was about to do. */
    private void diskFailed(Throwable cause) {
        SimProcess p = process;
        if (p != null) {
            // Anything else that a store has to say is a mistake of the product, and a finding.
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

    private void failed(Throwable cause) {
        world.trace().event("halt", name, starts, 0, String.valueOf(cause));
        process = null;
        if (correct && !wasStoppedByDisk) {
            watch.failed(name, cause);
        }
    }

    /** To everybody else, as it is. */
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
