package io.pbft.simulator;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.simulator.byzantine.ByzantineReplica;
import io.pbft.simulator.byzantine.CollusionState;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.check.SubscriptionCheck;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.SimulatedIds;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A simulated cluster with a charter, in which replica 0 is Byzantine and the others crash at random. It observes the
 * correct replicas itself, because the checkers of other runs model administrators. Not thread-safe.
 */
final class CharterCluster {
    /** The first failed check, which ends the run. */
    static final class Violation extends RuntimeException {
        private static final long serialVersionUID = 1;

        Violation(String check, String text) {
            super(check + ": " + text);
        }
    }

    /** A signed request with one operation. */
    record Submission(int client, long epoch, Message request) {}

    static final int NEWCOMER = 4;
    private static final long LIVENESS_BOUND_MICROS = 120_000_000;
    private static final long RESEND_MICROS = 200_000;
    private static final List<String> BEHAVIOURS = List.of("equivocate", "mute", "replay", "random");

    final World world;
    final ClusterConfig genesis;
    final NodeKey newcomerKey;

    /** The transition proofs by era. */
    final TreeMap<Long, Link> links = new TreeMap<>();

    /** The payloads that the application has executed on correct replicas, including those of timers. */
    final Set<Bytes> applied = new HashSet<>();

    /** The state roots and the ledger's entries by sequence number. */
    final TreeMap<Long, Digest> checkpoints = new TreeMap<>();

    final TreeMap<Long, Effect.AppendLedger> ledger = new TreeMap<>();

    /** The system entries of the latest checkpoint. */
    private final Map<Bytes, Optional<Bytes>> systemEntries = new TreeMap<>();

    private long snapshotSeq;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final ReplicaProcesses processes;
    private final Random random;
    private final Map<Integer, Integer> endpoints = new HashMap<>();

    private final Map<Integer, Map<Integer, PublicKey>> acceptedKeys = new HashMap<>();
    private final List<Effect.UnsignedReply> replies = new ArrayList<>();
    private final List<Violation> violations = new ArrayList<>();
    private long lastSeq;
    private int lastReplier;
    private long sessionCount;
    private boolean isReplicaDown;

    CharterCluster(long seed, Random random) {
        this(seed, random, "--byzantine 0=" + BEHAVIOURS.get(Math.floorMod(seed, BEHAVIOURS.size())));
    }

    CharterCluster(long seed, Random random, String commandLine) {
        this.random = random;
        SimOptions options = SimOptions.parse(List.of(("--seed " + seed + " " + commandLine).split(" ")));
        world = new World(options, false, unused -> new Recorder(), (scheme, keys) -> found(scheme, keys, options));
        genesis = world.charteredConfig().orElseThrow();
        newcomerKey = world.newKey(NodeId.replica(NEWCOMER));
        processes = new ReplicaProcesses(options, world, replicas);
        RunObserver observer = observer(new RunCheckers(world, replicas::get).subscriptionCheck());
        for (int id = 0; id <= NEWCOMER; id++) {
            Sealer sealer = id == NEWCOMER ? newcomerKey.sealer() : world.takeSealer(NodeId.replica(id));
            replicas.add(new ReplicaNode(world, id, false, sealer, id > 0, observer));
            processes.registerExitHandlers(replicas.get(id));
        }
        CollusionState collusion = new CollusionState(options.quorum(), about -> 0);
        ByzantineReplica.install(
                world, replicas.get(0), options.byzantineReplicas().get(0), collusion);
        replicas.subList(0, NEWCOMER).forEach(replica -> replica.start(false));
    }

    private static Optional<ClusterConfig> found(SignatureScheme scheme, List<PublicKey> keys, SimOptions options) {
        List<Descriptor> founders = IntStream.range(0, keys.size())
                .mapToObj(id -> descriptor(scheme, id, keys.get(id)))
                .toList();
        return Optional.of(
                SimulatedIds.atLevel(options.featureLevel(), Genesis.build(founders, 3, options.parameters())));
    }

    /** Describes the organization, named a to e, that owns the replica. */
    static Descriptor descriptor(SignatureScheme scheme, int replica, PublicKey replicaKey) {
        String name = Character.toString('a' + replica);
        return new Descriptor(
                name,
                signer(scheme, name).publicKey(),
                signer(scheme, name + " operator").publicKey(),
                List.of(new Descriptor.Replica("127.0.0.1", 7_000 + replica, replicaKey)));
    }

    static Signer signer(SignatureScheme scheme, String name) {
        return scheme.signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    @SuppressWarnings("unchecked")
    private RunObserver observer(SubscriptionCheck subscriptions) {
        InvocationHandler handler = (proxy, method, args) -> {
            switch (method.getName()) {
                case "onEffect" -> onEffect((int) args[0], (Effect) args[1]);
                case "onCheckpoint" -> onCheckpoint((long) args[1], (Digest) args[2]);
                case "onAcceptedKeys" -> acceptedKeys.put((int) args[0], (Map<Integer, PublicKey>) args[2]);
                case "onEraTransition" ->
                    links.putIfAbsent(((Link) args[2]).plan().plan().era(), (Link) args[2]);
                case "onFailure" -> violations.add(new Violation("robustness", args[0] + " fails with " + args[1]));
                default -> {}
            }
            return method.getReturnType() == SubscriptionCheck.class ? subscriptions : null;
        };
        return (RunObserver)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {RunObserver.class}, handler);
    }

    /** Runs {@code work} until a checkpoint includes all earlier operations, and returns its system entries. */
    List<StateView.Entry> backUp(Runnable work) {
        long executed = lastSeq;
        while (snapshotSeq < executed) {
            work.run();
        }
        return SuccessorCheck.toList(systemEntries);
    }

    private void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.AppendLedger append) {
            ledger.putIfAbsent(append.entry().seq(), append);
        } else if (effect instanceof Effect.TakeSnapshot snapshot && snapshot.seq() > snapshotSeq) {
            snapshotSeq = snapshot.seq();
            systemEntries.putAll(snapshot.systemChanges());
        } else if (effect instanceof Effect.SendReplies sent) {
            long before = lastSeq;
            for (Effect.UnsignedReply reply : sent.replies()) {
                if (reply.seq() > before) {
                    replies.add(reply);
                    lastSeq = reply.seq();
                    lastReplier = replica;
                }
            }
        }
    }

    private void onCheckpoint(long seq, Digest state) {
        if (!checkpoints.computeIfAbsent(seq, first -> state).equals(state)) {
            violations.add(new Violation("checkpoints", "correct replicas have different states at " + seq));
        }
    }

    long nowMillis() {
        return World.START_WALL_MILLIS + world.now() / 1_000;
    }

    /** Returns the client keys that the most advanced correct replica accepts. */
    Set<PublicKey> acceptedKeys() {
        return Set.copyOf(acceptedKeys.get(lastReplier).values());
    }

    /** Returns the configuration that follows from the genesis, the transition proofs and then {@code more}. */
    ClusterConfig proven(Link... more) {
        List<Link> chain =
                Stream.concat(links.values().stream(), Stream.of(more)).toList();
        return EraProofChain.verifyChain(genesis, new EraProofChain.ProofResponse(chain, List.of()), world.scheme())
                .provenConfig();
    }

    /** Returns the proof that an attacker with a quorum of replica keys can make for any plan. */
    Link forge(Plan.Approved approved) {
        Era era = proven().era();
        long seq = era.base().seq() + 2L * genesis.parameters().window();
        Optional<Checkpoint.Boundary> boundary =
                Optional.of(new Checkpoint.Boundary(seq, approved.plan().digest()));
        List<Signed<Checkpoint>> votes = era.members().ids().stream()
                .filter(id -> replicas.get(id).isCorrect())
                .limit(era.members().quorum().quorum())
                .map(id -> awaitCurrentEra(id)
                        .sealer()
                        .seal(new Checkpoint(seq, Digest.ZERO, id, era.number(), boundary))
                        .message())
                .toList();
        return new Link(approved, new CheckpointCertificate(seq, Digest.ZERO, votes));
    }

    /** Returns the replica once it is in the latest era. The Byzantine one need not ever get there. */
    ReplicaNode awaitCurrentEra(int id) {
        ReplicaNode replica = replicas.get(id);
        runUntil(
                "replica " + id + " to enter era " + links.size(),
                () -> !replica.isCorrect() || replica.config().era().number() == links.size());
        return replica;
    }

    void startNewcomer() {
        Config peer = awaitCurrentEra(1).config();
        ReplicaNode node = replicas.get(NEWCOMER);
        List<ExecutionParameters> history = List.of(ExecutionParameters.of(0, 0, peer.parameters()));
        node.setNextStartConfig(new Config(
                NEWCOMER,
                peer.quorum(),
                peer.clients(),
                peer.parameters(),
                history,
                peer.founders(),
                peer.era(),
                List.of()));
        processes.startAndNotifyPeers(node);
    }

    /** Crashes a founder now and then, sometimes for so long that it needs a state transfer. */
    private void crashAtRandom() {
        ReplicaNode node = replicas.get(1 + random.nextInt(NEWCOMER - 1));
        if (!isReplicaDown && random.nextInt(12) == 0) {
            isReplicaDown = true;
            long crashMicros = random.nextInt(20_000);
            world.eventQueue().scheduleAfter(crashMicros, () -> processes.stopAndNotifyPeers(node, node::crash));
            world.eventQueue().scheduleAfter(crashMicros + 1 + random.nextInt(1_500_000), () -> {
                isReplicaDown = false;
                processes.startAndNotifyPeers(node);
            });
        }
    }

    /** Sends an operation in a separate session. */
    Submission submit(int client, Signer key, Bytes operation) {
        return submit(client, key, 1, operation);
    }

    Submission submit(int client, Signer key, long number, Bytes operation) {
        crashAtRandom();
        long lowest = LogBinding.firstNumber(LogBinding.logOf(number));
        Request request =
                new Request(client, nowMillis() << 20 | ++sessionCount, lowest, number, -1, List.of(operation));
        Message signed = new Sealer(world.clusterId(), NodeId.client(client), key)
                .seal(request)
                .message();
        Submission submission = new Submission(client, request.epoch(), signed);
        send(submission);
        return submission;
    }

    /** Delivers a request as if a replica had forwarded it, so the primary orders it even beyond a budget. */
    void forward(Submission submission) {
        for (int id = 0; id < NEWCOMER; id++) {
            world.network().send(replicas.get(id == 0 ? 1 : 0).endpoint(), NodeId.replica(id), submission.request(), 0);
        }
    }

    StateMachine newMachine() {
        return new Recorder().newMachine("replay", false);
    }

    private void send(Submission submission) {
        int endpoint = endpoints.computeIfAbsent(
                submission.client(),
                id -> world.network().addEndpoint(new SendOnlyEndpoint(NodeId.client(id), "c" + id, false)));
        replicas.forEach(replica -> world.network().send(endpoint, replica.node(), submission.request(), 0));
    }

    Optional<Effect.UnsignedReply> replyTo(Submission submission) {
        return replies.stream().filter(reply -> isReplyTo(reply, submission)).findFirst();
    }

    private static boolean isReplyTo(Effect.UnsignedReply reply, Submission submission) {
        return reply.client() == submission.client() && reply.epoch() == submission.epoch();
    }

    /** Retransmits the submissions until all have a reply, and returns them in the order of their execution. */
    List<Submission> await(Submission... submissions) {
        long deadline = world.now() + LIVENESS_BOUND_MICROS;
        while (!Stream.of(submissions).allMatch(each -> replyTo(each).isPresent())) {
            if (world.now() > deadline) {
                throw new Violation("liveness", "client " + submissions[0].client() + " gets no reply");
            }
            long resendMicros = world.now() + RESEND_MICROS;
            int known = replies.size();
            runUntil("a reply", () -> replies.size() > known || world.now() >= resendMicros);
            Stream.of(submissions).filter(each -> replyTo(each).isEmpty()).forEach(this::send);
        }
        return Stream.of(submissions)
                .sorted(Comparator.comparingInt(
                        each -> replies.indexOf(replyTo(each).orElseThrow())))
                .toList();
    }

    void sleepUntil(long millis) {
        runUntil("a time", () -> nowMillis() >= millis);
    }

    void runUntil(String goal, BooleanSupplier isReached) {
        long deadline = world.now() + LIVENESS_BOUND_MICROS;
        while (!isReached.getAsBoolean()) {
            if (world.eventQueue().nextEventMicros() > deadline) {
                throw new Violation("liveness", "the run waits in vain for " + goal);
            }
            world.eventQueue().runNextEvent();
            if (!violations.isEmpty()) {
                throw violations.get(0);
            }
        }
    }

    /** An application with timers that records the operations that it executes, and has a key-value store. */
    private final class Recorder implements Application {
        @Override
        public StateMachine newMachine(String node, boolean correct) {
            StateMachine recorder = new StateMachine() {
                @Override
                public Bytes apply(Operation operation, State state) {
                    if (correct) {
                        applied.add(operation.payload());
                    }
                    return Bytes.utf8(operation.organization().orElse("") + " of " + operation.organizations());
                }

                @Override
                public Bytes query(Operation operation, StateView state) {
                    return Bytes.EMPTY;
                }
            };
            return Timers.over(Services.of(recorder)
                    .with("store", new KvStateMachine())
                    .with("other", recorder)
                    .with("plain", new PermissionSteps.Plain())
                    .with("door", new PermissionSteps.Door().create()));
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
