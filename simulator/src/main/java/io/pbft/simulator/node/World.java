package io.pbft.simulator.node;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.simulator.Consortium;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.BuiltInApplication;
import io.pbft.simulator.workload.QuotaApplication;
import io.pbft.simulator.workload.UnusedJarApplication;
import io.pbft.simulator.world.EventQueue;
import io.pbft.simulator.world.FaultCounts;
import io.pbft.simulator.world.FaultPlan;
import io.pbft.simulator.world.InsecureSignatureScheme;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.Reactions;
import io.pbft.simulator.world.SimNetwork;
import io.pbft.simulator.world.SplitMix64;
import io.pbft.simulator.world.Trace;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * The state that all nodes of a run share: time, randomness, the network, the trace and the keys. Each signer is handed
 * out only once, to its owner, so a node cannot obtain another node's current key. Not thread-safe.
 */
public final class World {
    private static final long SMALL_READ_BUDGET_BYTES = 1 << 10;

    /** The size of each verifier's signature cache. */
    private static final int VERIFIER_CACHE_ENTRIES = 4_096;

    /** The wall-clock time at the start of every run (2025-01-01), in milliseconds since the epoch. */
    public static final long START_WALL_MILLIS = 1_735_689_600_000L;

    private static final Digest CLUSTER_ID = Digest.of(Bytes.utf8("simulated cluster"));

    private final SimOptions options;
    private final EventQueue eventQueue = new EventQueue();
    private final FaultPlan faultPlan;
    private final KeyedRandom keyedRandom;
    private final Trace trace;
    private final FaultCounts faultCounts;
    private final Reactions reactions;
    private final SimNetwork network;
    private final SignatureScheme scheme;
    private final VerifierContext verifierContext;

    private final List<PublicKey> clientKeys;
    private final EraRegistry eras;

    /** The keys of the replicas that may join later. */
    private final List<PublicKey> spareReplicaKeys;

    private final Optional<ClusterConfig> charteredConfig;
    private final Consortium consortium;
    private final GenesisRegistry genesis;
    private final Application application;
    private final Map<NodeId, Signer> unclaimedSigners = new TreeMap<>();

    /** The former keys of each node, which attackers may use. */
    private final Map<NodeId, List<NodeKey>> leakedKeys = new TreeMap<>();

    private final Map<NodeId, Long> generatedKeyCounts = new TreeMap<>();
    private final Map<String, Long> probeHits = new TreeMap<>();
    private final List<Long> latenciesMicros = new ArrayList<>();
    private long repliesAfterGst;
    private final Map<NodeId, SimLedger> ledgers = new TreeMap<>();
    private final Map<NodeId, Long> processStartCounts = new TreeMap<>();
    private long highestReplySeq;
    private long organizationKeyCount;

    public World(SimOptions options, boolean keepTrace) {
        this(options, keepTrace, keyedRandom -> builtInApplication(options, keyedRandom));
    }

    private static Application builtInApplication(SimOptions options, KeyedRandom keyedRandom) {
        int highestVersion = options.faults().stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.ACTIVATE_VERSION)
                .mapToInt(fault -> Math.max(1, fault.targetId()))
                .max()
                .orElse(0);
        Application plain = options.hasFault(NodeFault.Kind.SET_QUOTA)
                ? new QuotaApplication(keyedRandom)
                : new BuiltInApplication(options.workload(), options.readShare(), keyedRandom, highestVersion);
        boolean confirmsOutcomes = options.featureLevel() > JarRules.FIRST_LEVEL
                && (options.confirmOutcomes() || options.net().dropRateByType().containsKey(MessageType.OUTCOME));
        return confirmsOutcomes ? new UnusedJarApplication(plain) : plain;
    }

    /** @param applications creates the replicated application from the run's source of randomness */
    public World(SimOptions options, boolean keepTrace, Function<KeyedRandom, Application> applications) {
        this(options, keepTrace, applications, (scheme, replicaKeys) -> Optional.empty());
    }

    /** @param founders builds the genesis from the replicas' keys, if the cluster has a charter */
    public World(
            SimOptions options,
            boolean keepTrace,
            Function<KeyedRandom, Application> applications,
            BiFunction<SignatureScheme, List<PublicKey>, Optional<ClusterConfig>> founders) {
        this.options = options;
        this.faultPlan = new FaultPlan(options.suppressedFaultIds(), options.allowedFaultIds());
        this.keyedRandom = new KeyedRandom(options.seed(), faultPlan);
        this.application = applications.apply(keyedRandom);
        this.trace = new Trace(eventQueue, keepTrace);
        this.faultCounts = new FaultCounts(eventQueue, options.faults());
        this.reactions = new Reactions(
                eventQueue,
                node -> (node.isReplica() ? options.byzantineReplicas() : options.byzantineClients())
                        .containsKey(node.index()));
        this.network = new SimNetwork(eventQueue, keyedRandom, trace, faultCounts, options);
        this.scheme = options.realCrypto() ? new Ed25519() : new InsecureSignatureScheme();
        this.clientKeys = generateKeys(NodeId.Kind.CLIENT, options.clients());
        List<PublicKey> replicaKeys = generateKeys(NodeId.Kind.REPLICA, options.replicas());
        this.consortium = new Consortium(scheme, () -> deriveSecret(SplitMix64.mix(9, organizationKeyCount++)));
        this.charteredConfig = options.parties().hasCharter()
                ? Optional.of(foundCharter(replicaKeys))
                : founders.apply(scheme, replicaKeys);
        this.verifierContext = charteredConfig
                .map(VerifierContext::of)
                .orElseGet(() -> new VerifierContext(
                        SimulatedIds.atLevel(options.featureLevel(), CLUSTER_ID),
                        options.quorum(),
                        replicaKeys,
                        clientKeys,
                        options.parameters(),
                        Optional.empty()));
        this.genesis = charteredConfig.map(GenesisRegistry::of).orElseGet(this::administeredGenesis);
        this.eras = new EraRegistry(verifierContext, genesis, scheme, VERIFIER_CACHE_ENTRIES);
        this.spareReplicaKeys = generateKeys(NodeId.Kind.REPLICA, options.replicas(), options.spareReplicaCount());
    }

    private ClusterConfig foundCharter(List<PublicKey> replicaKeys) {
        List<Descriptor.Replica> replicas = IntStream.range(0, replicaKeys.size())
                .mapToObj(id -> new Descriptor.Replica("127.0.0.1", 7_000 + id, replicaKeys.get(id)))
                .toList();
        ClusterConfig founded = consortium.found(
                options.parties().organizations(),
                replicas,
                options.parameters(),
                genesisJars(),
                InitialServices.KEY_VALUE);
        PublicKey operator = founded.charter().organizations().get(0).operatorKey();
        unclaimedSigners.put(NodeId.client(Administrators.FIRST_ID), scheme.signer(consortium.privateKey(operator)));
        return SimulatedIds.atLevel(options.featureLevel(), founded);
    }

    /** Returns the jar that is active on the empty state, if the application has pinned jars. */
    List<JarVersion> genesisJars() {
        return application.jars().stream().limit(1).toList();
    }

    private GenesisRegistry administeredGenesis() {
        int needed = (options.administratorCount() + 1) / 2;
        List<Registration> registrations = GenesisRegistry.of(
                        needed,
                        clientKeys.subList(0, options.initialClientCount()),
                        generateKeys(NodeId.Kind.CLIENT, Administrators.FIRST_ID, options.administratorCount()),
                        verifierContext.replicaKeys())
                .registrations()
                .stream()
                .map(each -> new Registration(
                        each.id(), each.key(), "", options.parties().rightsOf(each.id()), true, each.configuration()))
                .toList();
        return new GenesisRegistry(needed, registrations, verifierContext.replicaKeys())
                .activatedAfter(options.adminActivationSeq());
    }

    /** Returns the organizations' keys, which only the simulated operator may use. */
    Consortium consortium() {
        return consortium;
    }

    /** Returns the read budget per tick. Some seeds make it so small that most reads have to queue. */
    long readBudgetBytes() {
        return Math.floorMod(options.seed(), 4) == 3 ? SMALL_READ_BUDGET_BYTES : ReplicaDriver.READ_BYTES_MAX;
    }

    private List<PublicKey> generateKeys(NodeId.Kind kind, int count) {
        return generateKeys(kind, 0, count);
    }

    private List<PublicKey> generateKeys(NodeId.Kind kind, int first, int count) {
        List<PublicKey> keys = new ArrayList<>();
        for (int i = first; i < first + count; i++) {
            NodeId node = new NodeId(kind, i);
            Signer signer = deriveSigner(SplitMix64.mix(node.isReplica() ? 1 : 2, i));
            unclaimedSigners.put(node, signer);
            keys.add(signer.publicKey());
        }
        return keys;
    }

    private Signer deriveSigner(long keyIndex) {
        return scheme.signer(deriveSecret(keyIndex));
    }

    private Bytes deriveSecret(long keyIndex) {
        byte[] secret = new byte[PublicKey.SIZE];
        for (int j = 0; j < secret.length; j++) {
            secret[j] = (byte) keyedRandom.randomBits(RandomDecisionKind.KEY, keyIndex, j);
        }
        return Bytes.wrap(secret);
    }

    /** Returns the initial private key of a client that builds its own signer, as the client library does. */
    public Bytes clientPrivateKey(int client) {
        return deriveSecret(SplitMix64.mix(2, client));
    }

    /** Hands out the sealer of {@code node}. Only that node may call this, and only once. */
    public Sealer takeSealer(NodeId node) {
        return takeKey(node).sealer();
    }

    /** Hands out the initial key of {@code node}. Only that node may call this, and only once. */
    public NodeKey takeKey(NodeId node) {
        Signer signer = unclaimedSigners.remove(node);
        if (signer == null) {
            throw new IllegalStateException("the signer of " + node + " was handed out already");
        }
        return key(node, signer);
    }

    private NodeKey key(NodeId node, Signer signer) {
        return new NodeKey(signer, new Sealer(verifierContext.clusterId(), node, signer));
    }

    /** Generates a new key for {@code node}. */
    public NodeKey newKey(NodeId node) {
        long keyCount = generatedKeyCounts.merge(node, 1L, Long::sum);
        return key(node, deriveSigner(SplitMix64.mix(node.isReplica() ? 6 : 3, node.index(), keyCount)));
    }

    public SignatureScheme scheme() {
        return scheme;
    }

    public Digest clusterId() {
        return verifierContext.clusterId();
    }

    /** Returns the ledger of each replica. The second of a pair of twins has one too, but serves no reads. */
    Map<NodeId, SimLedger> ledgers() {
        return ledgers;
    }

    /** Returns the replicas and administrators of era 0 as a {@code cluster.json} would list them. */
    public ClusterConfig firstConfig() {
        if (charteredConfig.isPresent()) {
            return charteredConfig.get();
        }
        List<PublicKey> administrators = genesis.registrations().stream()
                .filter(Registration::isAdministrator)
                .map(Registration::key)
                .toList();
        return new ClusterConfig(
                clusterId(),
                IntStream.range(0, options.replicas())
                        .mapToObj(id -> new ClusterConfig.ReplicaInfo(id, "127.0.0.1", 7_000 + id, replicaKey(id)))
                        .toList(),
                List.of(),
                options.parameters(),
                new Administrators(genesis.requiredApprovals(), administrators));
    }

    /** Returns the genesis of a cluster with a charter. */
    public Optional<ClusterConfig> charteredConfig() {
        return charteredConfig;
    }

    public GenesisRegistry genesis() {
        return genesis;
    }

    /** Makes a replaced key available to attackers. */
    void leakKey(NodeId node, NodeKey key) {
        trace.recordEvent("leak", "world", node.index(), 0, "");
        leakedKeys.computeIfAbsent(node, none -> new ArrayList<>()).add(key);
    }

    /** Returns the leaked former keys of {@code node}, oldest first. */
    public List<NodeKey> leakedKeys(NodeId node) {
        return List.copyOf(leakedKeys.getOrDefault(node, List.of()));
    }

    /**
     * Returns a separate verifier for a client, which accepts only messages addressed to it, or for checking receipts.
     */
    Verifier clientVerifier(NodeId node) {
        return new Verifier(eras.clientContext().withSelf(node), scheme, VERIFIER_CACHE_ENTRIES);
    }

    /** Returns a verifier without a cache, so that checkers always verify signatures themselves. */
    Verifier uncachedVerifier() {
        return new Verifier(verifierContext, scheme, 0);
    }

    /** Returns whether the statement is signed with {@code key}, regardless of the key's owner. */
    public boolean isSignedBy(PublicKey key, Signed<?> statement) {
        return uncachedVerifier().withClientsInState(client -> List.of(key)).isValidlySigned(statement);
    }

    /**
     * Verifies a statement's signature. Administrators' requests are verified with their initial keys, because they
     * appear in batches without keys only before administrators are activated.
     */
    public boolean isSigned(Signed<?> statement) {
        if (statement.statement() instanceof Request request && request.client() >= Administrators.FIRST_ID) {
            return genesis.registrations().stream()
                    .anyMatch(registration ->
                            registration.id() == request.client() && isSignedBy(registration.key(), statement));
        }
        return eras.isSigned(statement);
    }

    public EraRegistry eras() {
        return eras;
    }

    /** Returns the initial key of an original or replacement replica. */
    PublicKey replicaKey(int replica) {
        return replica < options.replicas()
                ? verifierContext.replicaKeys().get(replica)
                : spareReplicaKeys.get(replica - options.replicas());
    }

    /**
     * Returns the client keys that a process knows before its core publishes them at its first tick. If administrators
     * can change the keys, only the core knows them.
     */
    public Map<Integer, PublicKey> clientKeysAtStart() {
        Map<Integer, PublicKey> keys = new TreeMap<>();
        if (!options.hasAdministration()) {
            genesis.registrations().forEach(client -> keys.put(client.id(), client.key()));
        }
        return keys;
    }

    /** Returns the shared verifier for replicas that start with the initial configuration. */
    public Verifier verifier() {
        return eras.verifierFor(0, clientKeysAtStart());
    }

    /** Returns the shared verifier for replicas that start with this configuration. */
    public Verifier verifier(Config config) {
        return eras.verifierFor(config.era().number(), clientKeysAtStart());
    }

    public SimOptions options() {
        return options;
    }

    public Application application() {
        return application;
    }

    public EventQueue eventQueue() {
        return eventQueue;
    }

    public long now() {
        return eventQueue.now();
    }

    public FaultPlan faultPlan() {
        return faultPlan;
    }

    public KeyedRandom keyedRandom() {
        return keyedRandom;
    }

    public Trace trace() {
        return trace;
    }

    public SimNetwork network() {
        return network;
    }

    /** Records the latency and sequence number of a reply. */
    void recordReply(boolean toCorrectClient, long micros, long seq) {
        if (toCorrectClient) {
            latenciesMicros.add(micros);
            repliesAfterGst += now() > options.net().gstMicros() ? 1 : 0;
        }
        highestReplySeq = Math.max(highestReplySeq, seq);
    }

    /** Returns the number of replies that correct clients received after the network stabilized. */
    public long repliesAfterGst() {
        return repliesAfterGst;
    }

    /** Returns the highest sequence number in any reply that a client has received. */
    long highestReplySeq() {
        return highestReplySeq;
    }

    /** Returns the latencies of correct clients in virtual microseconds, in order of completion. */
    public List<Long> latenciesMicros() {
        return List.copyOf(latenciesMicros);
    }

    /** Counts a rare event that a campaign is expected to cover. */
    public void hitProbe(String name) {
        probeHits.merge(name, 1L, Long::sum);
    }

    public FaultCounts faultCounts() {
        return faultCounts;
    }

    public Reactions reactions() {
        return reactions;
    }

    public Map<String, Long> probeHits() {
        return new TreeMap<>(probeHits);
    }

    void recordProcessStart(NodeId replica) {
        processStartCounts.merge(replica, 1L, Long::sum);
    }

    long processStartCount(NodeId replica) {
        return processStartCounts.getOrDefault(replica, 0L);
    }
}
