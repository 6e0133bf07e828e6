package io.pbft.cli.ledger;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Writes a deterministic ledger with real signatures and a real state tree, without running a cluster. */
public final class ExampleLedger {
    static final Ed25519 SCHEME = new Ed25519();
    static final Bytes DONE = new KvResult.Done().encode();
    static final String SYSTEM_KEY = "system";

    private static final Map<PublicKey, Signer> SIGNERS = new HashMap<>();
    private static final long START_MILLIS = 1_700_000_000_000L;
    private static final ProtocolParameters WITH_LEDGER =
            ProtocolParameters.builder().ledger(1).build();

    public final ClusterConfig genesis;
    public final LedgerDirectory directory;
    final LedgerProver prover;
    final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());

    /** The leaves and operations, in the order of execution. */
    final List<ReplyLeaf> leaves = new ArrayList<>();

    final List<Bytes> operations = new ArrayList<>();

    ClusterConfig config;
    CheckpointCertificate head = CheckpointCertificate.GENESIS;

    /** The replicas that sign the following heads, or empty for the first quorum. */
    List<Integer> signers = List.of();

    private LedgerFrontier frontier = LedgerFrontier.EMPTY;
    private long seq;

    public ExampleLedger() {
        this(new MemoryLedgerFiles());
    }

    /** Creates a cluster of four replicas and one administrator. */
    public ExampleLedger(LedgerFiles files) {
        this(
                files,
                new ClusterConfig(
                        Digest.of(Bytes.utf8("example")),
                        IntStream.range(0, 4).mapToObj(ExampleLedger::replica).toList(),
                        List.of(new ClusterConfig.ClientInfo(0, key("client"))),
                        WITH_LEDGER,
                        new Administrators(1, List.of(key("administrator")))));
    }

    private ExampleLedger(LedgerFiles files, ClusterConfig genesis) {
        this.genesis = genesis;
        this.config = genesis;
        this.directory = new LedgerDirectory(files);
        this.prover = new LedgerProver(directory.source());
    }

    /** Creates a cluster of four organizations, which has no ledger yet. */
    static ExampleLedger withCharter() {
        List<Descriptor> founders = IntStream.range(0, 4)
                .mapToObj(id -> new Descriptor(
                        "org" + id,
                        key("approver " + id),
                        key("operator " + id),
                        List.of(new Descriptor.Replica("127.0.0.1", 7000 + id, key("replica " + id)))))
                .toList();
        return new ExampleLedger(new MemoryLedgerFiles(), Genesis.build(founders, 3, ProtocolParameters.DEFAULT));
    }

    private static synchronized Signer signer(String name) {
        Signer signer = SCHEME.signer(Digest.of(Bytes.utf8(name)).toBytes());
        SIGNERS.put(signer.publicKey(), signer);
        return signer;
    }

    static synchronized Signer signerOf(PublicKey key) {
        return SIGNERS.get(key);
    }

    static PublicKey key(String name) {
        return signer(name).publicKey();
    }

    private static ReplicaInfo replica(int id) {
        return new ReplicaInfo(id, "127.0.0.1", 7000 + id, key("replica " + id));
    }

    /** Executes one batch that puts each key and the following value. */
    public ExampleLedger put(String... keysAndValues) {
        seq++;
        int first = leaves.size();
        for (int i = 0; i < keysAndValues.length; i += 2) {
            KvOperation.Put put = new KvOperation.Put(Bytes.utf8(keysAndValues[i]), Bytes.utf8(keysAndValues[i + 1]));
            store.state().put(put.key(), put.value());
            operations.add(put.encode());
            Digest digest = Digest.of(put.encode());
            leaves.add(new ReplyLeaf(0, 1, operations.size(), seq, time(), digest, Outcome.EXECUTED, Digest.of(DONE)));
        }
        Signed<Request> request = new Sealer(genesis.clusterId(), NodeId.client(0), signer("client"))
                .seal(new Request(0, 1, 1, first + 1, 0, operations.subList(first, operations.size())))
                .message();
        Batch batch = new Batch(time(), List.of(request), List.of(key("client")));
        List<ReplyLeaf> outcomes = List.copyOf(leaves.subList(first, leaves.size()));
        MerkleTree tree = MerkleTree.of(outcomes.stream()
                .map(leaf -> MerkleTree.leafHash(Codec.encodeLeaf(leaf)))
                .toList());
        LedgerEntry entry = new LedgerEntry(seq, time(), batch.digest(), tree.root(), tree.size());
        frontier = frontier.append(entry.leafHash());
        directory.append(entry, new LedgerBody(batch, outcomes, Optional.empty()));
        return this;
    }

    private long time() {
        return START_MILLIS + 1_000 * seq;
    }

    /** Orders null requests up to {@code checkpointSeq}, and certifies that checkpoint. */
    public ExampleLedger checkpoint(long checkpointSeq) {
        certify(checkpointSeq, Optional.empty());
        return this;
    }

    /** Certifies a checkpoint that names a boundary at which the era will end. */
    ExampleLedger announceBoundary(long checkpointSeq, long boundarySeq) {
        announceBoundary(checkpointSeq, boundarySeq, Digest.ZERO);
        return this;
    }

    void announceBoundary(long checkpointSeq, long boundarySeq, Digest plan) {
        certify(checkpointSeq, Optional.of(new Checkpoint.Boundary(boundarySeq, plan)));
    }

    private void certify(long checkpointSeq, Optional<Checkpoint.Boundary> boundary) {
        seq = checkpointSeq;
        store.takeCheckpoint(seq, Map.of(Bytes.utf8(SYSTEM_KEY), Optional.of(Bytes.utf8("1"))), root -> {});
        List<Integer> quorum =
                config.era().members().ids().subList(0, config.quorum().quorum());
        List<Signed<Checkpoint>> votes = new ArrayList<>();
        for (int id : signers.isEmpty() ? quorum : signers) {
            NodeId replica = NodeId.replica(id);
            votes.add(new Sealer(genesis.clusterId(), replica, SIGNERS.get(config.key(replica)))
                    .in(config.era())
                    .seal(new Checkpoint(
                            seq,
                            store.durableRoot(),
                            id,
                            config.era().number(),
                            boundary,
                            Optional.of(frontier.head())
                                    .filter(tree -> config.parameters().hasLedger())))
                    .message());
        }
        head = new CheckpointCertificate(seq, store.durableRoot(), votes);
        directory.certify(head);
    }

    /** Adds a fifth replica and a recovery agent for replica 0, with the signature of {@code approver}. */
    ExampleLedger addReplica(long boundarySeq, String approver) {
        List<ReplicaInfo> replicas =
                IntStream.range(0, 5).mapToObj(ExampleLedger::replica).toList();
        RecoveryPolicy recovery = new RecoveryPolicy(3_600, 0, List.of(new RecoveryPolicy.Agent(0, key("agent"), 0)));
        Plan plan = new Plan(config.era().number() + 1, replicas, WITH_LEDGER, 1, Long.MAX_VALUE, recovery);
        return endEra(boundarySeq, plan.approve(genesis.clusterId(), List.of(signer(approver))));
    }

    ExampleLedger renewKey(long boundarySeq) {
        Signer next = signer("replica 0 after " + boundarySeq);
        Plan plan = KeyRenewal.buildPlan(Plan.of(config), 0, next.publicKey(), 1, time());
        return endEra(boundarySeq, KeyRenewal.approve(plan, genesis.clusterId(), signer("agent"), next));
    }

    /** Adopts a proposal that three organizations approve. */
    ExampleLedger adopt(long boundarySeq, Action... actions) {
        Proposal proposal = new Proposal(genesis.clusterId(), config.charter().id(), 1, time(), List.of(actions));
        Proposal.Approved approved = new Proposal.Approved(
                proposal,
                Stream.of(0, 1, 2)
                        .map(id -> proposal.approve(signer("approver " + id)))
                        .sorted(Comparator.comparing(by -> by.signerKey().encoded()))
                        .toList());
        return endEra(boundarySeq, new Plan.Approved(EraConfig.of(config).apply(approved, time()), List.of()));
    }

    private ExampleLedger endEra(long boundarySeq, Plan.Approved plan) {
        certify(
                boundarySeq,
                Optional.of(new Checkpoint.Boundary(boundarySeq, plan.plan().digest())));
        Link link = new Link(plan, head);
        directory.putEra(plan.plan().era(), new ProofResponse(List.of(link), List.of()));
        config = config.next(link);
        return this;
    }

    Bytes proveKey(String key) {
        return proveKey(Bytes.utf8(key));
    }

    Bytes proveKey(Bytes key) {
        return file(
                LedgerProver.key(head, key, path -> store.node(head.seq(), path).map(StateNodes.Node::content)));
    }

    Bytes proveInclusion(int operation) {
        return file(inclusion(prover, operation));
    }

    public LedgerProof.Inclusion inclusion(LedgerProver copy, int operation) {
        return copy.inclusion(leaves.get(operation), operations.get(operation), DONE);
    }

    Bytes proveConsistency(CheckpointCertificate older) {
        return file(prover.consistency(older));
    }

    private Bytes file(LedgerProof proof) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try {
            prover.export(proof, 0, _ -> {}).writeTo(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return Bytes.wrap(out.toByteArray());
    }
}
