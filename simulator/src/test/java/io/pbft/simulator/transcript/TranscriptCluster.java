package io.pbft.simulator.transcript;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.Operation;
import io.pbft.replica.Outbox;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.driver.DriverListener;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.node.SimStateDisk;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.DiskHealth;
import io.pbft.simulator.world.SimJournal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs real replicas and drivers on simulated disks, with a network that delivers messages only on command. It logs all
 * events in order.
 */
final class TranscriptCluster {
    private static final int DELIVERIES_MAX = 10_000;

    /** An in-flight message to replica {@code to}. */
    record QueuedMessage(NodeId from, int to, Message message) {}

    private final World world;
    private final SimOptions options;
    private final MessageText text = new MessageText();
    private final List<Node> nodes = new ArrayList<>();
    private final List<Sealer> clients = new ArrayList<>();
    private final Map<String, Signed<Request>> requests = new TreeMap<>();
    private final List<QueuedMessage> inFlight = new ArrayList<>();
    private final List<String> lines = new ArrayList<>();
    private long nowMillis;
    private int hiddenStatuses;

    /** @param byzantine the replica that acts only on explicit commands, or -1 for none */
    TranscriptCluster(SimOptions options, int byzantine) {
        this.options = options;
        this.world = new World(options, false);
        for (int i = 0; i < options.clients(); i++) {
            clients.add(world.takeSealer(NodeId.client(i)));
        }
        for (int i = 0; i < options.replicas(); i++) {
            nodes.add(new Node(i, i == byzantine));
        }
        nodes.forEach(node -> node.start(false));
    }

    /** Returns the lines logged since the last call. */
    List<String> drain() {
        if (hiddenStatuses > 0) {
            lines.add("(" + hiddenStatuses + " STATUS)");
            hiddenStatuses = 0;
        }
        List<String> drained = List.copyOf(lines);
        lines.clear();
        return drained;
    }

    private void appendLine(String line) {
        lines.add(line);
    }

    private void settleDisks() {
        while (world.eventQueue().nextEventMicros() <= world.now()) {
            world.eventQueue().runNextEvent();
        }
    }

    void request(int client, long number, String operation, List<Integer> to) {
        long epoch = World.START_WALL_MILLIS << 20;
        Request request = new Request(client, epoch, 1, number, -1, List.of(Bytes.utf8(operation)));
        Signed<Request> signed = clients.get(client).seal(request).message();
        requests.put("c" + client + "#" + number, signed);
        appendLine("c" + client + " -> " + to + " " + text.of(signed));
        for (int replica : to) {
            inFlight.add(new QueuedMessage(NodeId.client(client), replica, signed));
        }
    }

    /** Sends a Byzantine primary's PRE-PREPARE to selected replicas. */
    void propose(int by, long view, long seq, List<String> names, List<Integer> to) {
        List<Signed<Request>> chosen = names.stream().map(requests::get).toList();
        List<PublicKey> keys = chosen.stream()
                .map(request ->
                        world.clientKeysAtStart().get(request.statement().client()))
                .toList();
        Batch batch = new Batch(World.START_WALL_MILLIS + nowMillis, chosen, keys);
        Signed<PrePrepare> prePrepare = nodes.get(by)
                .sealer
                .seal(new PrePrepare(view, seq, batch.digest(), by))
                .message();
        ProposedBatch proposed = new ProposedBatch(prePrepare, batch);
        appendLine("r" + by + " -> " + to + " " + text.of(proposed));
        for (int replica : to) {
            inFlight.add(new QueuedMessage(NodeId.replica(by), replica, proposed));
        }
    }

    /** Delivers messages in the order sent until none is left. */
    void stabilize() {
        int delivered = 0;
        while (!inFlight.isEmpty()) {
            if (++delivered > DELIVERIES_MAX) {
                throw new IllegalStateException("the replicas keep sending messages");
            }
            deliver(inFlight.remove(0));
        }
    }

    /** Delivers the matching in-flight messages. Messages sent in response stay in flight. */
    void deliver(Predicate<QueuedMessage> which) {
        for (QueuedMessage letter : take(which)) {
            deliver(letter);
        }
    }

    void drop(Predicate<QueuedMessage> which) {
        for (QueuedMessage letter : take(which)) {
            appendLine("lost: " + name(letter.from) + " -> r" + letter.to + " " + text.of(letter.message));
        }
    }

    private List<QueuedMessage> take(Predicate<QueuedMessage> which) {
        List<QueuedMessage> taken = inFlight.stream().filter(which).toList();
        if (taken.isEmpty()) {
            throw new IllegalStateException("no matching message is in flight");
        }
        inFlight.removeIf(which);
        return taken;
    }

    private void deliver(QueuedMessage letter) {
        int before = lines.size();
        nodes.get(letter.to).receive(letter);
        settleDisks();
        // Log only deliveries that had an effect.
        if (lines.size() > before) {
            lines.add(before, name(letter.from) + " => r" + letter.to + " " + text.of(letter.message));
        }
    }

    /** Advances time without delivering messages. */
    void tick(long millis) {
        for (long i = 0; i < millis; i += options.parameters().tickMillis()) {
            nowMillis += options.parameters().tickMillis();
            for (Node node : nodes) {
                node.handle(new Input.Tick(World.START_WALL_MILLIS + nowMillis));
                settleDisks();
            }
        }
    }

    void crash(int replica) {
        nodes.get(replica).crash();
    }

    void restart(int replica) {
        nodes.get(replica).start(false);
        settleDisks();
    }

    /** Restarts a replica in rejoin mode with an empty disk. */
    void rejoin(int replica) {
        nodes.get(replica).loseDisk();
        nodes.get(replica).start(true);
        settleDisks();
    }

    void state() {
        for (Node node : nodes) {
            appendLine("r" + node.index + " " + node.standing());
        }
    }

    private static String name(NodeId node) {
        return (node.isReplica() ? "r" : "c") + node.index();
    }

    /** Stores each operation under its payload as the key. */
    private static final class RecordingMachine implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.utf8("at " + operation.seq()));
            return operation.payload();
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(operation.payload()).orElse(Bytes.EMPTY);
        }
    }

    private final class Node implements Outbox, DriverListener, Core {
        private final int index;
        private final boolean byzantine;
        private final Sealer sealer;
        private final Config config;
        private final SimJournal.Disk disk = new SimJournal.Disk();
        private final DiskHealth health = new DiskHealth();
        private final SimStateDisk stores;
        private final Effects effects = new Effects();
        private @Nullable SimJournal journal;
        private @Nullable Core core;
        private @Nullable ReplicaDriver driver;

        Node(int index, boolean byzantine) {
            this.index = index;
            this.byzantine = byzantine;
            this.sealer = world.takeSealer(NodeId.replica(index));
            this.config = new Config(
                    index,
                    options.quorum(),
                    options.clients(),
                    options.parameters(),
                    List.of(ExecutionParameters.of(0, 0, options.parameters())),
                    world.genesis());
            this.stores = new SimStateDisk(world, index);
            disk.setEntryObserver(entry -> appendLine(
                    "  r" + index + " disk " + entry.kind() + " view " + entry.view() + " seq " + entry.seq()));
        }

        void start(boolean rejoining) {
            if (byzantine) {
                return;
            }
            SimJournal opened =
                    new SimJournal(disk, health, this::onHalted, world.eventQueue(), world.keyedRandom(), index, 0, 0);
            var store = stores.open(health, this::onHalted);
            Recovered recovered = JournalRecovery.recover(
                    config, opened, store, world.verifier().forLocalJournal(), "r" + index, rejoining);
            core = Replica.withInvariantChecks(config, recovered);
            journal = opened;
            driver = new ReplicaDriver(
                    config,
                    this,
                    recovered.reserved(),
                    new ReplicaDriver.Dependencies(
                            sealer, opened, store, new RecordingMachine(), this, this, Runnable::run));
            handle(new Input.Tick(World.START_WALL_MILLIS + nowMillis));
        }

        void crash() {
            if (journal != null) {
                journal.crash();
            }
            stores.crash();
            driver = null;
            core = null;
        }

        void loseDisk() {
            crash();
            disk.wipe();
            stores.loseDisk();
        }

        void handle(Input input) {
            if (driver != null) {
                driver.handle(input);
            }
        }

        void receive(QueuedMessage letter) {
            if (driver == null) {
                return;
            }
            switch (world.verifier().verify(letter.from, letter.message)) {
                case VerifierResult.Accepted(var message) -> handle(new Input.Received(message));
                case VerifierResult.Rejected(var reason, var _) -> appendLine("  r" + index + " rejects: " + reason);
            }
        }

        String standing() {
            if (byzantine) {
                return "Byzantine";
            }
            if (driver == null) {
                return "down";
            }
            ReplicaReport r = driver.report();
            return r.status() + " view " + r.view() + " executed " + r.lastExecuted() + " stable "
                    + r.stableCheckpoint() + " slots " + r.logSlots() + " journal " + disk.size();
        }

        @Override
        public void step(Input input, Effects out) {
            Core running = core;
            if (running == null) {
                return;
            }
            running.step(input, effects);
            for (Effect effect : effects.drain()) {
                if (effect instanceof Effect.Execute execute) {
                    appendLine("  r" + index + " executes seq " + execute.seq() + " "
                            + execute.calls().stream()
                                    .map(call -> call.operation().toUtf8())
                                    .toList());
                }
                out.add(effect);
            }
        }

        @Override
        public ReplicaReport report() {
            Core running = core;
            if (running == null) {
                throw new IllegalStateException("r" + index + " is down");
            }
            return running.report();
        }

        @Override
        public void send(NodeId to, Message message) {
            if (message.type() == MessageType.STATUS) {
                hiddenStatuses++;
            } else {
                appendLine("  r" + index + " -> " + name(to) + " " + text.of(message));
            }
            if (to.isReplica()) {
                inFlight.add(new QueuedMessage(NodeId.replica(index), to.index(), message));
            }
        }

        @Override
        public void broadcast(Message message) {
            if (message.type() == MessageType.STATUS) {
                hiddenStatuses++;
            } else {
                appendLine("  r" + index + " -> all " + text.of(message));
            }
            for (int i = 0; i < options.replicas(); i++) {
                if (i != index) {
                    inFlight.add(new QueuedMessage(NodeId.replica(index), i, message));
                }
            }
        }

        @Override
        public void onCoreEvent(Effect.ReportEvent note) {
            appendLine("  r" + index + " notes " + note.event() + " view " + note.view() + " seq " + note.seq());
        }

        @Override
        public void onEquivocation(Signed<?> first, Signed<?> second) {
            appendLine("  r" + index + " accuses " + name(first.statement().signer()) + ": " + text.of(first) + " and "
                    + text.of(second));
        }

        @Override
        public void onHalted(Throwable cause) {
            throw new IllegalStateException("r" + index + " halted", cause);
        }
    }
}
