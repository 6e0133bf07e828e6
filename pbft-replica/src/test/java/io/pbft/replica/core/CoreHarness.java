package io.pbft.replica.core;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verified;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.engine.Learner;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * A cluster of real cores without drivers, threads or I/O. By default promises become durable immediately, and messages
 * are delivered when the test requests it. All messages, executed operations and effects are recorded for assertions.
 */
public final class CoreHarness {
    public static final ProtocolParameters PARAMETERS = withResultBytesMax(1 << 20);
    public static final long START_MILLIS = 1_700_000_000_000L;
    public static final long EPOCH = (START_MILLIS - 1_000) << 20;
    /** An operation with this prefix emits an event, whose key is the first few bytes after the prefix. */
    static final Bytes EMIT_PREFIX = Bytes.utf8("tell ");

    public static final Digest CLUSTER = Digest.of(Bytes.utf8("core world"));

    /** Returns the test parameters with a different limit on cached results. */
    public static ProtocolParameters withResultBytesMax(int resultBytesMax) {
        return parameters(100, resultBytesMax);
    }

    /** Returns the test parameters with one operation per batch, so that no request waits to share a batch. */
    public static ProtocolParameters unbatchedParameters() {
        return parameters(1, PARAMETERS.resultBytesMax());
    }

    private static ProtocolParameters parameters(int batchOperationsMax, int resultBytesMax) {
        return new ProtocolParameters(
                4,
                12,
                4,
                batchOperationsMax,
                1 << 20,
                10,
                500,
                100,
                2_000,
                500,
                8_000,
                100,
                5_000,
                64,
                4,
                resultBytesMax,
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
    }

    /** A message with its sender and recipient. */
    public record Envelope(NodeId from, int to, Message message) {}

    /** Decides which messages are delivered. */
    public interface DeliveryFilter {
        boolean delivers(Envelope letter);
    }

    /** Determines a message's delay in ticks, in addition to the wait for the next {@link #deliver}. */
    public interface Delay {
        int ticks(Envelope letter);
    }

    /** One replica with its disk. */
    public final class Node {
        public final int id;
        Core core;

        /** The replica's current era, and the transition proofs that led to it. */
        Era era = Era.first(CLUSTER, n);

        final List<io.pbft.protocol.Link> links = new ArrayList<>();
        public boolean up = true;

        /** The local steps of an operation that starts with "heavy ". It also uses up its client's share of the batch. */
        public long heavySteps = 10_000_000;

        /** Whether the replica was started in rejoin mode. */
        boolean rejoins;

        /** Whether promises become durable immediately. Otherwise they wait in {@link #pendingPromises}. */
        public boolean disk = true;

        /** Whether checkpoints become durable immediately. Otherwise they wait in {@link #pendingSnapshots}. */
        public boolean store = true;

        /** The replica crashes after this many more promises have become durable. */
        public int promisesUntilCrash = Integer.MAX_VALUE;
        /** Whether the last promise before that crash is still sent. */
        boolean sendsLastPromise = true;

        /** Every statement that this replica has signed and sent, in order and across restarts. */
        final List<Statement> signedStatements = new ArrayList<>();

        public final Deque<Promise> pendingPromises = new ArrayDeque<>();
        final TreeMap<Long, Snapshot> pendingSnapshots = new TreeMap<>();
        final Deque<Input> inputs = new ArrayDeque<>();
        final List<Effect> effects = new ArrayList<>();
        public final List<String> executed = new ArrayList<>();
        public final TreeMap<Bytes, Bytes> system = new TreeMap<>();
        public final TreeMap<Long, Snapshot> snapshots = new TreeMap<>();

        /** The application version, which is appended to each executed operation and thus affects the state. */
        public String version = "";

        /** The client keys from the last {@link Effect.PublishClientKeys}. */
        public Map<Integer, PublicKey> publishedKeys = Map.of();

        Optional<CheckpointCertificate> installing = Optional.empty();

        CheckpointCertificate stable = CheckpointCertificate.GENESIS;
        Optional<Signed<NewView>> newView = Optional.empty();
        public Optional<Signed<ViewChange>> viewChange = Optional.empty();
        final List<ProposedBatch> prePrepares = new ArrayList<>();
        public final List<PreparedCertificate> prepared = new ArrayList<>();
        public final List<Signed<Prepare>> prepares = new ArrayList<>();
        public final List<Signed<Commit>> commits = new ArrayList<>();
        final List<Signed<Checkpoint>> checkpoints = new ArrayList<>();
        Reservation reserved = Reservation.NONE;

        Node(int id) {
            this.id = id;
            this.core = Replica.withInvariantChecks(config(this), Recovered.nothing());
        }

        /** Creates a replica with an empty disk in the same era as {@code other}. */
        Node(int id, Node other) {
            this.id = id;
            this.era = other.era;
            this.links.addAll(other.links);
            this.stable = era.base();
            this.core = core(this, false);
        }

        public ReplicaReport report() {
            return core.report();
        }

        public <E extends Effect> List<E> effects(Class<E> kind) {
            List<E> found = new ArrayList<>();
            for (Effect effect : effects) {
                if (kind.isInstance(effect)) {
                    found.add(kind.cast(effect));
                }
            }
            return found;
        }

        public <P extends Promise> List<P> promises(Class<P> kind) {
            List<P> found = new ArrayList<>();
            for (Effect.JournalAndSend bind : effects(Effect.JournalAndSend.class)) {
                if (kind.isInstance(bind.promise())) {
                    found.add(kind.cast(bind.promise()));
                }
            }
            return found;
        }

        public List<Effect.ReportEvent> notes(CoreEvent event) {
            return effects(Effect.ReportEvent.class).stream()
                    .filter(note -> note.event() == event)
                    .toList();
        }
    }

    /** The state of a checkpoint. */
    public record Snapshot(Digest root, List<String> executed, TreeMap<Bytes, Bytes> system) {}

    public final int n;
    public final ProtocolParameters parameters;
    /** The execution parameters for replicas that start from now on. */
    List<ExecutionParameters> terms;

    /** The initial registrations. If there are none, the cluster runs protocol 1 and serves all clients. */
    public final GenesisRegistry genesis;

    public final List<Node> nodes = new ArrayList<>();
    public final Deque<Envelope> inFlight = new ArrayDeque<>();
    /** All messages that replicas have sent to each other. */
    public final List<Envelope> sent = new ArrayList<>();

    private final List<Sealer> sealers = new ArrayList<>();
    private final Map<Long, Verifier> verifiers = new HashMap<>();
    private final Map<Integer, Sealer> clientSealers = new HashMap<>();
    private final Verifier verifier;
    public final SignatureScheme scheme;
    public long wallMillis = START_MILLIS;
    public DeliveryFilter link = letter -> true;
    public Delay delay = letter -> 0;
    private final TreeMap<Long, List<Envelope>> delayedMessages = new TreeMap<>();
    private long ticks;
    /** Whether state transfers are blocked. */
    public boolean holdSnapshots;

    /** Whether batches are chained. An operation that starts with "fill" then uses up the outcome budget. */
    public boolean chainsOutcomes;

    /** The earliest deadline after each batch that is executed from now on. */
    long nextTimerMillis = Input.Executed.NO_TIMER;

    /** The feature level after each batch that is executed from now on. */
    public int featureLevel = FeatureLevel.BASE;

    /** Returns a registry like that of a new cluster, with eight clients and one administrator. */
    public static GenesisRegistry defaultGenesis() {
        List<PublicKey> clients =
                IntStream.range(0, 8).mapToObj(CoreHarness::clientKey).toList();
        return GenesisRegistry.of(1, clients, List.of(clientKey(Administrators.FIRST_ID)), List.of());
    }

    private static PublicKey clientKey(int client) {
        return new HashedScheme()
                .signer(Digest.of(Bytes.utf8("client " + client)).toBytes())
                .publicKey();
    }

    public CoreHarness(int n) {
        this(n, PARAMETERS);
    }

    public CoreHarness(int n, ProtocolParameters parameters) {
        this(n, parameters, defaultGenesis());
    }

    public CoreHarness(int n, ProtocolParameters parameters, GenesisRegistry genesis) {
        this.n = n;
        this.genesis = genesis;
        this.parameters = parameters;
        this.terms = List.of(ExecutionParameters.of(0, 8, parameters));
        this.scheme = new HashedScheme();
        List<PublicKey> replicaKeys = new ArrayList<>();
        List<PublicKey> clientKeys = new ArrayList<>();
        for (int i = 0; i < n; i++) {
            Signer signer = scheme.signer(Digest.of(Bytes.utf8("replica " + i)).toBytes());
            replicaKeys.add(signer.publicKey());
            sealers.add(new Sealer(CLUSTER, NodeId.replica(i), signer));
        }
        for (int c = 0; c < 8; c++) {
            Signer signer = scheme.signer(Digest.of(Bytes.utf8("client " + c)).toBytes());
            clientKeys.add(signer.publicKey());
            clientSealers.put(c, new Sealer(CLUSTER, NodeId.client(c), signer));
        }
        Verifier known = new Verifier(
                new VerifierContext(CLUSTER, new Quorum(n), replicaKeys, clientKeys, parameters, Optional.empty()),
                scheme,
                10_000);
        verifier = genesis.hasAdministrators() ? known.withClientsInState(genesis.preActivationKeys()) : known;
        verifiers.put(0L, verifier);
        for (int i = 0; i < n; i++) {
            nodes.add(new Node(i));
        }
        tick(1);
    }

    /** Creates the state of a replica for a test of a single component. */
    public static ReplicaState newState(Config config, Recovered recovered) {
        return new ReplicaState(config, recovered, new Registry(config));
    }

    public Config config(int id) {
        return new Config(id, new Quorum(n), 8, parameters, terms, genesis);
    }

    private Config config(Node node) {
        if (node.links.isEmpty()) {
            return config(node.id);
        }
        ProtocolParameters now =
                node.links.get(node.links.size() - 1).plan().plan().parameters();
        return new Config(
                node.id,
                node.era.members().quorum(),
                8,
                now,
                List.of(ExecutionParameters.of(0, 8, now)),
                genesis,
                node.era,
                node.links);
    }

    /** Returns the fixed key of replica {@code id}, whether or not it is a member. */
    PublicKey replicaKey(int id) {
        return scheme.signer(Digest.of(Bytes.utf8("replica " + id)).toBytes()).publicKey();
    }

    /** Starts a new replica in the era of replica {@code other}. */
    Node join(int id, int other) {
        while (sealers.size() <= id) {
            int next = sealers.size();
            sealers.add(new Sealer(
                    CLUSTER,
                    NodeId.replica(next),
                    scheme.signer(Digest.of(Bytes.utf8("replica " + next)).toBytes())));
        }
        Node joined = new Node(id, node(other));
        nodes.add(joined);
        step(id, new Input.Tick(wallMillis));
        return joined;
    }

    private Core core(Node node, boolean rejoining) {
        return node.era.members().has(node.id)
                ? Replica.withInvariantChecks(config(node), recovered(node, rejoining))
                : new Learner(config(node), recovered(node, rejoining));
    }

    /** Restarts the replica in the next era, as its driver would. */
    private void cross(Node node, io.pbft.protocol.Link link) {
        Plan plan = link.plan().plan();
        node.links.add(link);
        node.era = node.era.next(plan, link.border());
        verifiers.computeIfAbsent(node.era.number(), number -> verifier(node.era, plan));
        boolean rejoins = node.rejoins && node.core.report().status() == ReplicaReport.Status.REJOINING;
        crash(node.id);
        forgetPromises(node);
        node.stable = node.era.base();
        restart(node.id, rejoins);
    }

    private Verifier verifier(Era era, Plan plan) {
        List<PublicKey> keys = plan.replicas().stream()
                .map(ClusterConfig.ReplicaInfo::publicKey)
                .toList();
        VerifierContext context = new VerifierContext(
                CLUSTER, era.members().quorum(), keys, List.of(), plan.parameters(), Optional.empty(), era);
        return new Verifier(context, scheme, 10_000).withClientsInState(client -> List.of());
    }

    private static List<StateView.Entry> entries(TreeMap<Bytes, Bytes> system) {
        List<StateView.Entry> entries = new ArrayList<>();
        system.forEach((key, value) -> entries.add(new StateView.Entry(key, value)));
        return entries;
    }

    public Node node(int id) {
        return nodes.get(id);
    }

    Sealer sealer(int replica) {
        return sealers.get(replica);
    }

    public Signed<Request> request(int client, long number, String... operations) {
        List<Bytes> payloads = new ArrayList<>();
        for (String operation : operations) {
            payloads.add(Bytes.utf8(operation));
        }
        return request(new Request(client, EPOCH, 1, number, -1, payloads));
    }

    public Signed<Request> request(Request request) {
        Sealer sealer = clientSealers.get(request.client());
        return sealer.seal(request).message();
    }

    /** Returns the request with which the clients of every release since 0.2.0 probe a session. */
    public Signed<Request> probe(int client, long epoch) {
        return request(new Request(client, epoch, 1, 1L << 40, -1, List.of(Bytes.EMPTY)));
    }

    /** Queues a client request for delivery to the given replicas. */
    public Signed<Request> submit(int client, long number, String operation, int... replicas) {
        Signed<Request> request = request(client, number, operation);
        for (int replica : replicas) {
            inFlight.add(new Envelope(NodeId.client(client), replica, request));
        }
        return request;
    }

    public int[] all() {
        int[] all = new int[n];
        for (int i = 0; i < n; i++) {
            all[i] = i;
        }
        return all;
    }

    /** Verifies a message and fails the test if it is rejected. */
    public Verified<?> verified(NodeId from, Message message) {
        VerifierResult verdict = verifier.verify(from, message);
        if (verdict instanceof VerifierResult.Accepted accepted) {
            return accepted.message();
        }
        throw new AssertionError("not accepted: " + verdict);
    }

    /** Returns whether the verifier accepts the evidence. */
    boolean isEvidence(Equivocation evidence) {
        return evidence.verify(verifier);
    }

    /** Delivers messages until none is queued. */
    public void deliver() {
        while (!inFlight.isEmpty()) {
            Envelope letter = inFlight.poll();
            if (node(letter.to()).up && link.delivers(letter)) {
                boolean learns = letter.from().isReplica()
                        && !node(letter.to()).era.members().has(letter.from().index());
                if (genesis.hasAdministrators()
                        && (learns
                                || letter.message() instanceof SpreadRequest
                                || letter.message().type() == MessageType.REQUEST)) {
                    request(letter);
                } else {
                    receive(letter);
                }
            }
        }
    }

    /**
     * Delivers a message. During a reconfiguration, a message from a different era may fail verification and is
     * dropped.
     */
    private void receive(Envelope letter) {
        Node to = node(letter.to());
        if (to.era.number() == 0 && Era.of(letter.message()) <= 0 && nodes.size() == n) {
            step(letter.to(), new Input.Received(verified(letter.from(), letter.message())));
        } else if (verifiers.get(to.era.number()).verify(letter.from(), letter.message())
                instanceof VerifierResult.Accepted accepted) {
            step(letter.to(), new Input.Received(accepted.message()));
        }
    }

    /** Delivers a request unless the recipient does not know its client or its key. */
    private void request(Envelope letter) {
        if (verdict(letter, node(letter.to()).publishedKeys) instanceof VerifierResult.Accepted accepted) {
            step(letter.to(), new Input.Received(accepted.message()));
        }
    }

    /** Verifies a message as its recipient would with the given client keys. */
    public VerifierResult verdict(Envelope letter, Map<Integer, PublicKey> served) {
        return verifiers
                .get(node(letter.to()).era.number())
                .withClientsInState(client -> served.containsKey(client) ? List.of(served.get(client)) : List.of())
                .verify(letter.from(), letter.message());
    }

    /** Ticks every running replica and delivers the resulting messages, {@code times} times. */
    public void tick(int times) {
        for (int i = 0; i < times; i++) {
            wallMillis += parameters.tickMillis();
            ticks++;
            while (!delayedMessages.isEmpty() && delayedMessages.firstKey() <= ticks) {
                inFlight.addAll(delayedMessages.pollFirstEntry().getValue());
            }
            for (Node node : nodes) {
                if (node.up) {
                    install(node);
                    step(node.id, new Input.Tick(wallMillis));
                }
            }
            deliver();
        }
    }

    public int ticks(int millis) {
        return millis / parameters.tickMillis();
    }

    public void step(int id, Input input) {
        node(id).inputs.add(input);
        processInputs(node(id));
    }

    private void processInputs(Node node) {
        while (!node.inputs.isEmpty()) {
            Effects out = new Effects();
            node.core.step(node.inputs.poll(), out);
            Core asked = node.core;
            for (Effect effect : out.drain()) {
                if (!node.up) {
                    return;
                }
                if (node.core != asked) {
                    // The replica has moved to the next era, so the old core's remaining effects are discarded.
                    break;
                }
                node.effects.add(effect);
                performEffect(node, effect);
            }
        }
    }

    /** Delivers a replica's message immediately, bypassing {@link #link} and {@link #delay}. */
    public void receive(int to, int from, Message message) {
        step(to, new Input.Received(verified(NodeId.replica(from), message)));
    }

    private void performEffect(Node node, Effect effect) {
        if (effect instanceof Effect.JournalAndSend bind) {
            node.pendingPromises.add(bind.promise());
            if (node.disk) {
                persistPromises(node);
            }
        } else if (effect instanceof Effect.Send send) {
            if (send.to().isReplica()) {
                post(node.id, send.to().index(), send.message());
            }
        } else if (effect instanceof Effect.Broadcast broadcast) {
            post(node.id, broadcast.message());
        } else if (effect instanceof Effect.VerifyProposedBatch verify) {
            if (verifier.verify(verify.from(), verify.proposedBatch()) instanceof VerifierResult.Accepted accepted) {
                node.inputs.add(new Input.Received(accepted.message()));
            }
        } else if (effect instanceof Effect.SubmitRequest ask) {
            post(node.id, sealer(node.id).asLearner().seal(ask.request()).message());
        } else if (effect instanceof Effect.PublishClientKeys serve) {
            node.publishedKeys = serve.keys();
        } else if (effect instanceof Effect.Execute execute) {
            execute(node, execute);
        } else if (effect instanceof Effect.JournalConfirmation confirmation) {
            node.inputs.add(new Input.ConfirmationDurable(confirmation.certificate()));
        } else if (effect instanceof Effect.TakeSnapshot take) {
            take.systemChanges()
                    .forEach((key, value) -> value.ifPresentOrElse(
                            present -> node.system.put(key, present), () -> node.system.remove(key)));
            Digest root = root(node.executed, node.system);
            node.pendingSnapshots.put(
                    take.seq(), new Snapshot(root, List.copyOf(node.executed), new TreeMap<>(node.system)));
            if (node.store) {
                completeSnapshots(node);
            }
        } else if (effect instanceof Effect.InstallState install) {
            node.installing = Optional.of(install.checkpoint());
            install(node);
        } else if (effect instanceof Effect.PersistStableProof keep) {
            node.stable = keep.stable();
        } else if (effect instanceof Effect.TruncateJournal truncate) {
            node.stable = truncate.stable();
        } else if (effect instanceof Effect.EnterNextEra crossing) {
            cross(node, crossing.proof());
        }
    }

    /** Makes the pending checkpoints durable. */
    public void persistSnapshots(Node node) {
        completeSnapshots(node);
        processInputs(node);
    }

    private static void completeSnapshots(Node node) {
        while (!node.pendingSnapshots.isEmpty()) {
            Map.Entry<Long, Snapshot> taken = node.pendingSnapshots.pollFirstEntry();
            node.snapshots.put(taken.getKey(), taken.getValue());
            node.inputs.add(
                    new Input.SnapshotTaken(taken.getKey(), taken.getValue().root()));
        }
    }

    private void execute(Node node, Effect.Execute execute) {
        List<Input.Result> results = new ArrayList<>();
        List<Integer> deferred = new ArrayList<>();
        Map<Integer, Long> heavySteps = new TreeMap<>();
        long outcomeBytes = 0;
        for (Effect.OperationCall call : execute.calls()) {
            if (heavySteps.containsKey(call.client()) || outcomeBytes >= execute.outcomeBytes()) {
                deferred.add(results.size() + deferred.size());
                continue;
            }
            if (call.operation().startsWith(Bytes.utf8("heavy "))) {
                heavySteps.put(call.client(), node.heavySteps);
            }
            node.executed.add(call.operation().toUtf8() + node.version);
            if (chainsOutcomes && call.operation().startsWith(Bytes.utf8("fill"))) {
                outcomeBytes = LogSize.OUTCOME_BYTES_MAX;
            }
            Bytes operation = call.operation();
            boolean tells = operation.startsWith(EMIT_PREFIX);
            results.add(new Input.Result(
                    Outcome.EXECUTED,
                    Bytes.utf8("did " + operation.toUtf8()),
                    tells ? List.of(event(operation)) : List.of()));
        }
        if (featureLevel > FeatureLevel.BASE) {
            StoredSettings settings = StoredSettings.initial(CLUSTER, List.of());
            node.system.put(
                    StoredSettings.KEY, settings.withLevelAtLeast(featureLevel).encode());
        }
        if (chainsOutcomes && !execute.isNull()) {
            Digest digest = OutcomeRecord.of(execute.seq(), execute.parentOutcome(), execute.seed(), out -> {})
                    .digest();
            Bytes encoding = outcomeBytes == 0 ? Bytes.EMPTY : FullOutcome.ENCODING;
            node.inputs.add(new Input.OutcomeChained(
                    new OutcomeRecord(execute.seq(), execute.parentOutcome(), execute.seed(), digest, encoding)));
        }
        if (!heavySteps.isEmpty()) {
            node.inputs.add(new Input.WorkMeasured(heavySteps));
        }
        node.inputs.add(new Input.Executed(execute.seq(), results, featureLevel, List.of(), nextTimerMillis, deferred));
    }

    private static final class FullOutcome {
        static final Bytes ENCODING = Bytes.wrap(new byte[(int) LogSize.OUTCOME_BYTES_MAX]);
    }

    private static Input.Event event(Bytes operation) {
        return new Input.Event(
                operation.slice(EMIT_PREFIX.size(), Math.min(operation.size(), 2 * EMIT_PREFIX.size())), operation);
    }

    private static Digest root(List<String> executed, TreeMap<Bytes, Bytes> system) {
        StringBuilder text = new StringBuilder(executed.toString());
        system.forEach((key, value) -> text.append(key.toHex()).append('=').append(value.toHex()));
        return Digest.of(Bytes.utf8(text.toString()));
    }

    /** Completes a state transfer if any running replica has the target state. */
    private void install(Node node) {
        if (node.installing.isEmpty() || holdSnapshots) {
            return;
        }
        CheckpointCertificate target = node.installing.get();
        for (Node other : nodes) {
            Snapshot snapshot = other.snapshots.get(target.seq());
            if (other.up && snapshot != null && snapshot.root().equals(target.state())) {
                node.executed.clear();
                node.executed.addAll(snapshot.executed());
                node.system.clear();
                node.system.putAll(snapshot.system());
                node.snapshots.tailMap(target.seq(), false).clear();
                node.snapshots.put(target.seq(), snapshot);
                List<StateView.Entry> entries = new ArrayList<>();
                node.system.forEach((key, value) -> entries.add(new StateView.Entry(key, value)));
                node.inputs.add(new Input.StateInstalled(target.seq(), target.state(), entries));
                node.installing = Optional.empty();
                return;
            }
        }
    }

    /** Makes the pending promises durable, sends them and queues them as inputs. */
    void persistPromises(Node node) {
        while (!node.pendingPromises.isEmpty() && node.up) {
            persistOnePromise(node);
        }
    }

    /** Makes the first pending promise durable and processes the resulting inputs. */
    public void persistNextPromise(Node node) {
        persistOnePromise(node);
        processInputs(node);
    }

    private void persistOnePromise(Node node) {
        Promise promise = node.pendingPromises.remove();
        Verified<?> kept = keep(node, promise);
        boolean dies = --node.promisesUntilCrash == 0;
        if (kept != null && (node.sendsLastPromise || !dies)) {
            node.signedStatements.addAll(statements(kept.message()));
            post(
                    node.id,
                    kept.message(),
                    promise instanceof Promise.SendPrePrepare propose ? propose.heldByBackup() : Map.of());
        }
        if (dies) {
            crash(node.id);
        } else if (kept != null) {
            node.inputs.add(new Input.Received(kept));
        }
    }

    private Verified<?> keep(Node node, Promise promise) {
        Sealer sealer = sealer(node.id).in(node.era);
        if (promise instanceof Promise.SendPrePrepare p) {
            return with(sealer.propose(p.prePrepare(), p.batch()), v -> node.prePrepares.add(v.message()));
        } else if (promise instanceof Promise.SendPrepare p) {
            node.prePrepares.add(p.proposedBatch());
            return with(sealer.seal(p.prepare()), v -> node.prepares.add(v.message()));
        } else if (promise instanceof Promise.SendCommit p) {
            node.prepared.add(p.certificate());
            return with(sealer.seal(p.commit()), v -> node.commits.add(v.message()));
        } else if (promise instanceof Promise.SendOutcome p) {
            return sealer.seal(p.vote());
        } else if (promise instanceof Promise.SendCheckpoint p) {
            return with(sealer.seal(p.checkpoint()), v -> node.checkpoints.add(v.message()));
        } else if (promise instanceof Promise.SendViewChange p) {
            return with(sealer.seal(p.viewChange()), v -> node.viewChange = Optional.of(v.message()));
        } else if (promise instanceof Promise.SendNewView p) {
            Verified<Signed<NewView>> newView = sealer.newView(p.view(), p.viewChanges(), p.prePrepares(), node.id);
            List<Signed<PrePrepare>> signed = newView.message().statement().prePrepares();
            for (int i = 0; i < signed.size(); i++) {
                node.prePrepares.add(
                        new ProposedBatch(signed.get(i), p.batches().get(i)));
            }
            node.newView = Optional.of(newView.message());
            return newView;
        } else if (promise instanceof Promise.EnterView p) {
            node.newView = Optional.of(p.newView());
            return null;
        }
        throw new AssertionError(promise);
    }

    /** Returns the signed statements in a message. */
    private static List<Statement> statements(Message message) {
        List<Statement> statements = new ArrayList<>();
        if (message instanceof ProposedBatch proposed) {
            statements.add(proposed.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            if (signed.statement() instanceof NewView newView) {
                newView.prePrepares().forEach(proposed -> statements.add(proposed.statement()));
            }
            statements.add(signed.statement());
        }
        return statements;
    }

    private static <T> T with(T value, Consumer<T> use) {
        use.accept(value);
        return value;
    }

    void post(int from, Message message) {
        post(from, message, Map.of());
    }

    private void post(int from, Message message, Map<Integer, Set<Digest>> held) {
        for (int to = 0; to < nodes.size(); to++) {
            if (to != from) {
                post(from, to, held.containsKey(to) ? Outline.of((ProposedBatch) message, held.get(to)) : message);
            }
        }
    }

    void post(int from, int to, Message message) {
        Envelope letter = new Envelope(NodeId.replica(from), to, message);
        sent.add(letter);
        int delayed = delay.ticks(letter);
        if (delayed > 0) {
            delayedMessages
                    .computeIfAbsent(ticks + delayed, due -> new ArrayList<>())
                    .add(letter);
        } else {
            inFlight.add(letter);
        }
    }

    public <S extends Statement> Signed<S> signed(int replica, S statement) {
        return sealer(replica).seal(statement).message();
    }

    /** Crashes a replica, which loses everything that is not durable. */
    public void crash(int id) {
        node(id).up = false;
        node(id).pendingPromises.clear();
        node(id).pendingSnapshots.clear();
        node(id).inputs.clear();
        node(id).publishedKeys = Map.of();
        node(id).installing = Optional.empty();
    }

    /** Erases the disk of a crashed replica. */
    void loseDisk(int id) {
        node(id).snapshots.clear();
        loseJournal(id);
    }

    /** Erases the journal of a crashed replica, including the proof of its stable checkpoint, but not its state. */
    void loseJournal(int id) {
        Node node = node(id);
        node.stable = node.era.base();
        forgetPromises(node);
    }

    private static void forgetPromises(Node node) {
        node.newView = Optional.empty();
        node.viewChange = Optional.empty();
        node.prePrepares.clear();
        node.prepared.clear();
        node.prepares.clear();
        node.commits.clear();
        node.checkpoints.clear();
    }

    /** Restarts a replica from its last checkpoint and its journal. */
    public void restart(int id) {
        restart(id, false);
    }

    void restart(int id, boolean rejoining) {
        Node node = node(id);
        node.promisesUntilCrash = Integer.MAX_VALUE;
        node.rejoins = rejoining;
        Map.Entry<Long, Snapshot> last = node.snapshots.lastEntry();
        node.executed.clear();
        node.system.clear();
        if (last != null) {
            node.executed.addAll(last.getValue().executed());
            node.system.putAll(last.getValue().system());
        }
        node.core = core(node, rejoining);
        node.up = true;
        step(id, new Input.Tick(wallMillis));
    }

    /** Returns the contents of the replica's disk. */
    private static Recovered recovered(Node node, boolean rejoining) {
        Map.Entry<Long, Snapshot> last = node.snapshots.lastEntry();
        return new Recovered(
                node.stable,
                node.newView,
                node.viewChange,
                node.prePrepares,
                node.prepared,
                node.prepares,
                node.commits,
                node.checkpoints,
                node.reserved,
                last == null ? 0 : last.getKey(),
                last == null ? Digest.ZERO : last.getValue().root(),
                entries(node.system),
                rejoining,
                node.snapshots.containsKey(
                        Recovered.lastStable(node.stable, node.newView).seq()),
                Optional.empty(),
                OutcomeHistory.EMPTY);
    }

    public long wallMillis() {
        return wallMillis;
    }

    public Batch batch(String... operations) {
        List<Signed<Request>> requests = new ArrayList<>();
        for (int i = 0; i < operations.length; i++) {
            requests.add(request(7, 1 + i, operations[i]));
        }
        return batch(wallMillis, requests);
    }

    /** Returns the batch that a correct primary builds from requests of the initial clients. */
    public Batch batch(long timeMillis, List<Signed<Request>> requests) {
        if (!genesis.hasAdministrators()) {
            return new Batch(timeMillis, requests);
        }
        return new Batch(
                timeMillis,
                requests,
                requests.stream()
                        .map(request -> clientKey(request.statement().client()))
                        .toList());
    }

    // Message factories for tests that play a Byzantine replica or drive a single core.

    public ProposedBatch proposedBatch(long view, long seq, Batch batch) {
        int primary = new Quorum(n).primary(view);
        return sealer(primary)
                .propose(new PrePrepare(view, seq, batch.digest(), primary), batch)
                .message();
    }

    public Signed<Prepare> prepare(int replica, long view, long seq, Batch batch) {
        return signed(replica, new Prepare(view, seq, batch.digest(), replica));
    }

    public Signed<Commit> commit(int replica, long view, long seq, Batch batch) {
        return signed(replica, new Commit(view, seq, batch.digest(), replica));
    }

    Signed<Checkpoint> checkpoint(int replica, long seq, Digest state) {
        return signed(replica, new Checkpoint(seq, state, replica));
    }

    /** Returns a prepared certificate signed by the backups with the lowest IDs. */
    public PreparedCertificate preparedCertificate(long view, long seq, Batch batch) {
        Quorum quorum = new Quorum(n);
        List<Signed<Prepare>> prepares = new ArrayList<>();
        for (int replica = 0; prepares.size() < quorum.prepares(); replica++) {
            if (replica != quorum.primary(view)) {
                prepares.add(prepare(replica, view, seq, batch));
            }
        }
        return new PreparedCertificate(proposedBatch(view, seq, batch).prePrepare(), prepares);
    }

    /** Returns a batch with a commit certificate signed by the replicas with the highest IDs. */
    public Decision decision(long view, long seq, Batch batch) {
        List<Signed<Commit>> commits = new ArrayList<>();
        for (int replica = n - new Quorum(n).quorum(); replica < n; replica++) {
            commits.add(commit(replica, view, seq, batch));
        }
        return new Decision(new CommitCertificate(view, seq, batch.digest(), commits), batch);
    }

    /** Returns a checkpoint certificate signed by the replicas with the highest IDs. */
    public CheckpointCertificate checkpointCertificate(long seq, Digest state) {
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int replica = n - new Quorum(n).quorum(); replica < n; replica++) {
            proof.add(checkpoint(replica, seq, state));
        }
        return new CheckpointCertificate(seq, state, proof);
    }

    public Signed<ViewChange> viewChange(
            int replica, long view, CheckpointCertificate stable, PreparedCertificate... prepared) {
        return signed(replica, new ViewChange(view, stable, List.of(prepared), replica));
    }

    /** Returns a NEW-VIEW that proposes these digests starting at {@code first}, even if that makes it invalid. */
    public Signed<NewView> newView(long view, List<Signed<ViewChange>> viewChanges, long first, Digest... digests) {
        int primary = new Quorum(n).primary(view);
        List<PrePrepare> prePrepares = new ArrayList<>();
        for (int i = 0; i < digests.length; i++) {
            prePrepares.add(new PrePrepare(view, first + i, digests[i], primary));
        }
        return sealer(primary).newView(view, viewChanges, prePrepares, primary).message();
    }

    /** Signs by hashing a secret, which is sufficient because each signer uses only its own key. */
    private static final class HashedScheme implements SignatureScheme {
        private final Map<PublicKey, Bytes> secrets = new HashMap<>();

        @Override
        public PublicKey publicKey(Bytes encoded) {
            return new PublicKey(encoded);
        }

        @Override
        public Signer signer(Bytes privateKey) {
            PublicKey key = new PublicKey(Digest.of(privateKey).toBytes());
            secrets.put(key, privateKey);
            return new Signer() {
                @Override
                public PublicKey publicKey() {
                    return key;
                }

                @Override
                public Signature sign(byte[] payload) {
                    return hash(privateKey, payload);
                }
            };
        }

        @Override
        public boolean verify(PublicKey key, byte[] payload, Signature signature) {
            Bytes secret = secrets.get(key);
            return secret != null && hash(secret, payload).equals(signature);
        }

        private static Signature hash(Bytes secret, byte[] payload) {
            byte[] signature = new byte[Signature.SIZE];
            Digest digest = Digest.of(secret.concat(Bytes.copyOf(payload)));
            digest.copyTo(signature, 0);
            digest.copyTo(signature, Digest.SIZE);
            return Signature.copyOf(signature, 0, signature.length);
        }
    }

    public static boolean carries(Envelope letter, Class<? extends Statement> kind) {
        return letter.message() instanceof Signed<?> signed && kind.isInstance(signed.statement());
    }

    /** Returns the checkpoint that a message proves or votes for, or 0 for any other message. */
    static long provenCheckpoint(Envelope letter) {
        if (letter.message() instanceof StableProof proof) {
            return proof.certificate().seq();
        }
        boolean votes = carries(letter, Checkpoint.class);
        return votes
                ? ((Signed<?>) letter.message())
                        .as(Checkpoint.class)
                        .statement()
                        .seq()
                : 0;
    }
}
