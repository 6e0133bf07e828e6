package io.pbft.simulator;

import static io.pbft.simulator.RepairScenario.require;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.byzantine.ByzantineReplica;
import io.pbft.simulator.byzantine.CollusionState;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.check.SubscriptionCheck;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/**
 * A simulated cluster with a charter, a ledger and a buggy pinned jar, in which replica 0 is Byzantine. It checks the rules
 * of a repair on every message of a correct replica. Not thread-safe.
 */
final class RepairCluster {
    static final String SERVICE = "buggy";
    static final String POISON = "poison";
    static final String DIFFER = "differ";

    private static final long LIVENESS_BOUND_MICROS = 120_000_000;
    private static final long RESEND_MICROS = 200_000;

    final World world;
    final ClusterConfig genesis;
    final List<ReplicaNode> replicas = new ArrayList<>();

    /** The last reply of a correct replica in each session. A Byzantine replica can turn any reply into an acknowledgment. */
    final Map<Long, Effect.UnsignedReply> replies = new TreeMap<>();

    /** The payload that each session has written successfully, according to any correct replica. */
    final Map<Long, String> acknowledged = new TreeMap<>();

    /** Whether {@link #POISON} exhausts the memory. It is false once a slow operation has returned. */
    boolean isPoisonous = true;

    private final ReplicaProcesses processes;
    private final Map<Long, Signed<Request>> requests = new LinkedHashMap<>();
    private final Map<Integer, Integer> endpoints = new HashMap<>();
    private final Map<List<Long>, Checkpoint> signed = new HashMap<>();
    private final long[] stableSeqs = new long[4];
    private final List<Violation> violations = new ArrayList<>();
    private long nextResendMicros;

    RepairCluster(long seed, String behaviour) {
        SimOptions options = SimOptions.parse(List.of(
                "--seed",
                "" + seed,
                "--byzantine",
                "0=" + behaviour,
                "--parameters",
                "checkpointInterval=8,window=32,ledger=1,eventBytesMax=65536"));
        world = new World(
                options,
                false,
                unused -> new Buggy(),
                (scheme, keys) -> Optional.of(Genesis.build(
                        IntStream.range(0, 4)
                                .mapToObj(id -> CharterCluster.descriptor(scheme, id, keys.get(id)))
                                .toList(),
                        3,
                        options.parameters(),
                        List.of(jar(1, "").version()))));
        genesis = world.charteredConfig().orElseThrow();
        processes = new ReplicaProcesses(options, world, replicas);
        RunObserver observer = observer(new RunCheckers(world, replicas::get).subscriptionCheck());
        for (int id = 0; id < 4; id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), id > 0, observer));
            processes.registerExitHandlers(replicas.get(id));
        }
        ByzantineReplica.install(
                world,
                replicas.get(0),
                options.byzantineReplicas().get(0),
                new CollusionState(options.quorum(), about -> 0));
        replicas.forEach(replica -> replica.start(false));
    }

    private RunObserver observer(SubscriptionCheck subscriptions) {
        InvocationHandler handler = (proxy, method, args) -> {
            try {
                switch (method.getName()) {
                    case "onEffect" -> onEffect((int) args[0], (Effect) args[1]);
                    case "onSent" -> onSent((int) args[0], (Message) args[1]);
                    case "onEvidenceStored" ->
                        require(
                                ((Signed<?>) args[1]).statement().signer().index() == 0,
                                "a correct replica is accused");
                    case "onFailure" ->
                        require(args[1] instanceof OutOfMemoryError, args[0] + " fails with " + args[1]);
                    default -> {}
                }
            } catch (Violation violation) {
                violations.add(violation);
            }
            return method.getReturnType() == SubscriptionCheck.class ? subscriptions : null;
        };
        return (RunObserver)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {RunObserver.class}, handler);
    }

    private void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.TruncateJournal truncate) {
            stableSeqs[replica] =
                    Math.max(stableSeqs[replica], truncate.stable().seq());
        } else if (effect instanceof Effect.PersistStableProof proof) {
            stableSeqs[replica] = Math.max(stableSeqs[replica], proof.stable().seq());
        } else if (effect instanceof Effect.JournalAndSend send && isBound(replica)) {
            long end = endOfRepair(replica);
            require(
                    send.promise() instanceof Promise.EnterView
                            || (send.promise() instanceof Promise.SendCheckpoint vote
                                    && vote.checkpoint().seq() == end),
                    "replica " + replica + " votes before a quorum has certified its repair");
        } else if (effect instanceof Effect.ReportEvent note && note.event() == CoreEvent.STATES_DIFFER) {
            require(
                    !isBound(replica) || note.seq() >= endOfRepair(replica),
                    "replica " + replica + " reports the divergence that it is repairing");
        } else if (effect instanceof Effect.SendReplies sent) {
            for (Effect.UnsignedReply reply : sent.replies()) {
                replies.put(reply.epoch(), reply);
                if (reply.client() == 0 && reply.outcome() == Outcome.EXECUTED) {
                    acknowledged.put(
                            reply.epoch(),
                            Service.withoutPrefix(requests.get(reply.epoch())
                                            .statement()
                                            .operation(0))
                                    .toUtf8());
                }
            }
        }
    }

    private void onSent(int replica, Message message) {
        require(
                !(message instanceof Reply && isBound(replica)),
                "replica " + replica + " replies from an uncertified repair");
        if (message instanceof Signed<?> vote && vote.statement() instanceof Checkpoint checkpoint) {
            require(
                    signed.computeIfAbsent(List.of((long) replica, checkpoint.seq()), first -> checkpoint)
                            .equals(checkpoint),
                    "replica " + replica + " signs two states at " + checkpoint.seq());
        }
    }

    private long endOfRepair(int replica) {
        return replicas.get(replica).acceptedRepair().orElseThrow().repair().resumeSeq();
    }

    private boolean isBound(int replica) {
        return replicas.get(replica)
                .acceptedRepair()
                .filter(file -> stableSeqs[replica] < file.repair().resumeSeq())
                .isPresent();
    }

    Optional<Checkpoint> signed(int replica, long seq) {
        return Optional.ofNullable(signed.get(List.of((long) replica, seq)));
    }

    long stableSeq(int replica) {
        return stableSeqs[replica];
    }

    void stop(int id) {
        processes.stopAndNotifyPeers(replicas.get(id), replicas.get(id)::crash);
    }

    void restart(int id) {
        stop(id);
        processes.startAndNotifyPeers(replicas.get(id));
    }

    long nowMillis() {
        return World.START_WALL_MILLIS + world.now() / 1_000;
    }

    Signer signer(String name) {
        return CharterCluster.signer(world.scheme(), name);
    }

    /** Sends an operation in a separate session, and returns that session. It is sent again until it has a reply. */
    long submit(int client, String keyName, Bytes operation) {
        long session = nowMillis() << 20 | requests.size();
        Request request = new Request(client, session, 1, 1, -1, List.of(operation));
        requests.put(
                session,
                new Sealer(world.clusterId(), NodeId.client(client), signer(keyName))
                        .seal(request)
                        .message());
        send(session);
        return session;
    }

    void send(long session) {
        Signed<Request> request = requests.get(session);
        int endpoint = endpoints.computeIfAbsent(
                request.statement().client(),
                id -> world.network().addEndpoint(new SendOnlyEndpoint(NodeId.client(id), "c" + id, false)));
        replicas.forEach(replica -> world.network().send(endpoint, replica.node(), request, 0));
    }

    Effect.UnsignedReply await(long session) {
        runUntil("a reply", () -> replies.containsKey(session));
        return replies.get(session);
    }

    void sleep(long millis) {
        long end = nowMillis() + millis;
        world.eventQueue().scheduleAfter(1_000 * millis, () -> {});
        runUntil("a time", () -> nowMillis() >= end);
    }

    void runUntil(String goal, BooleanSupplier isReached) {
        long deadline = world.now() + LIVENESS_BOUND_MICROS;
        while (!isReached.getAsBoolean()) {
            if (world.eventQueue().nextEventMicros() > deadline) {
                throw new Violation(
                        "liveness",
                        "the run waits in vain for " + goal + ": "
                                + replicas.stream()
                                        .map(node -> node.report()
                                                .map(now -> now.status() + " in " + now.view() + " at "
                                                        + now.lastExecuted() + "/" + now.stableCheckpoint())
                                                .orElse("down"))
                                        .toList());
            }
            if (world.now() >= nextResendMicros) {
                nextResendMicros = world.now() + RESEND_MICROS;
                requests.keySet().stream()
                        .filter(session -> !replies.containsKey(session))
                        .forEach(this::send);
            }
            world.eventQueue().runNextEvent();
            if (!violations.isEmpty()) {
                throw violations.get(0);
            }
        }
    }

    PinnedJar jar(int version, String node) {
        return PinnedJar.of(SERVICE, version, () -> new Writer(version == 1, node));
    }

    /** Stores and emits each payload. The buggy version runs out of memory, or stores the name of its replica. */
    private final class Writer implements ServiceProvider, StateMachine {
        private final boolean isBuggy;
        private final String node;

        Writer(boolean isBuggy, String node) {
            this.isBuggy = isBuggy;
            this.node = node;
        }

        @Override
        public String name() {
            return SERVICE;
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            String payload = operation.payload().toUtf8();
            if (isBuggy && isPoisonous && payload.equals(POISON)) {
                throw new OutOfMemoryError("simulated");
            }
            Bytes value = Bytes.utf8(isBuggy && payload.equals(DIFFER) ? node : payload);
            state.put(operation.payload(), value);
            state.emit(operation.payload(), value);
            return value;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    private final class Buggy implements Application {
        @Override
        public StateMachine newMachine(String node, boolean correct) {
            return Services.of(new Writer(false, node))
                    .withJars(JarStore.of().add(jar(1, node)).add(jar(2, node)));
        }

        @Override
        public Call generateCall(long number) {
            throw new UnsupportedOperationException("the scenario submits all operations");
        }

        @Override
        public boolean isFastRead(long number) {
            return false;
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }
}
