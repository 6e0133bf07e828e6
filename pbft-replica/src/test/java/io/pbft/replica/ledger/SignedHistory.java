package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/** Creates a history with real signatures, without running a cluster. */
final class SignedHistory {
    static final SignatureScheme SCHEME = new Ed25519();

    final ClusterConfig genesis;
    final List<LedgerEntry> entries = new ArrayList<>();
    final List<LedgerBody> bodies = new ArrayList<>();
    final List<ProofResponse> eras = new ArrayList<>();

    /** The heads in order. */
    final List<CheckpointCertificate> heads = new ArrayList<>();

    private final List<LedgerFrontier> frontiers = new ArrayList<>(List.of(LedgerFrontier.EMPTY));
    private final Map<PublicKey, Signer> signers = new HashMap<>();
    private final Signer client = signer("client");
    private final Signer[] administrators = {signer("administrator"), signer("second administrator")};
    private final List<Succession> successions = new ArrayList<>();
    private ClusterConfig config;
    private long seq;
    private int replacedReplica;

    SignedHistory() {
        genesis = new ClusterConfig(
                Digest.of(Bytes.utf8("cluster")),
                IntStream.range(0, 4).mapToObj(id -> replica(id, 0)).toList(),
                List.of(new ClusterConfig.ClientInfo(0, client.publicKey())),
                ProtocolParameters.DEFAULT.toBuilder().ledger(1).build(),
                new Administrators(1, List.of(administrators[0].publicKey(), administrators[1].publicKey())));
        config = genesis;
    }

    private Signer signer(String name) {
        Signer signer = SCHEME.signer(Digest.of(Bytes.utf8(name)).toBytes());
        signers.put(signer.publicKey(), signer);
        return signer;
    }

    private ClusterConfig.ReplicaInfo replica(int id, long era) {
        return new ClusterConfig.ReplicaInfo(
                id,
                "127.0.0.1",
                7000 + id,
                signer("replica " + id + " of era " + era).publicKey());
    }

    /** Executes {@code count} batches. They share one request, because signing is slow. */
    SignedHistory execute(int count, String operation) {
        return execute(count, request(operation));
    }

    Signed<Request> request(String operation) {
        return new Sealer(genesis.clusterId(), NodeId.client(0), client)
                .seal(new Request(0, 1, 1, seq + 1, 0, List.of(Bytes.utf8(operation))))
                .message();
    }

    SignedHistory execute(int count, Signed<Request> signed) {
        Request request = signed.statement();
        Digest operation = Digest.of(request.operation(0));
        for (int i = 0; i < count; i++) {
            seq++;
            long time = 1_000 * seq;
            Batch batch = new Batch(time, List.of(signed), List.of(client.publicKey()));
            ReplyLeaf leaf =
                    new ReplyLeaf(0, 1, request.firstNumber(), seq, time, operation, Outcome.EXECUTED, Digest.ZERO);
            LedgerEntry entry =
                    new LedgerEntry(seq, time, batch.digest(), MerkleTree.leafHash(Codec.encodeLeaf(leaf)), 1);
            frontiers.add(frontier(entries.size()).append(entry.leafHash()));
            entries.add(entry);
            bodies.add(new LedgerBody(batch, List.of(leaf)));
        }
        return this;
    }

    /** Orders null requests. */
    SignedHistory skip(int count) {
        seq += count;
        return this;
    }

    SignedHistory checkpoint() {
        sign(Optional.empty());
        return this;
    }

    /** Ends the era, and replaces the key of replica 0. */
    SignedHistory reconfigure() {
        return reconfigure(0);
    }

    /** Makes the following eras replace the key of a different replica. */
    SignedHistory replacingKeyOf(int replica) {
        replacedReplica = replica;
        return this;
    }

    /** Replaces the initial key of an administrator, with the approval of administrator 0. */
    SignedHistory rotateAdministrator(int index) {
        Signer next = signer("next key of administrator " + index);
        Change change = new Change(
                new Registration(Administrators.FIRST_ID + index, next.publicKey(), "", Rights.ALL, true, 1),
                Long.MAX_VALUE);
        successions.add(new Succession(
                2 + successions.size(), change.approve(genesis.clusterId(), List.of(administrators[0]))));
        administrators[index] = next;
        return this;
    }

    /** Ends the era with a plan that this administrator approves. */
    SignedHistory reconfigure(int administrator) {
        long era = config.era().number() + 1;
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>(config.replicas());
        replicas.set(replacedReplica, replica(replacedReplica, era));
        Plan plan = new Plan(era, replicas, config.parameters(), 0, Long.MAX_VALUE);
        sign(Optional.of(plan.digest()));
        Link link = new Link(plan.approve(genesis.clusterId(), List.of(administrators[administrator])), head());
        eras.add(new ProofResponse(List.of(link), successions));
        config = config.next(link);
        return this;
    }

    private void sign(Optional<Digest> plan) {
        seq += 2;
        List<Signed<Checkpoint>> votes = new ArrayList<>();
        for (int id = 0; id < 3; id++) {
            Checkpoint vote = new Checkpoint(
                    seq,
                    Digest.ZERO,
                    id,
                    config.era().number(),
                    plan.map(digest -> new Checkpoint.Boundary(seq, digest)),
                    Optional.of(frontier(entries.size()).head()));
            NodeId replica = NodeId.replica(id);
            votes.add(new Sealer(genesis.clusterId(), replica, signers.get(config.key(replica)))
                    .in(config.era())
                    .seal(vote)
                    .message());
        }
        heads.add(new CheckpointCertificate(seq, Digest.ZERO, votes));
    }

    CheckpointCertificate head() {
        return heads.get(heads.size() - 1);
    }

    LedgerFrontier frontier(int size) {
        return frontiers.get(size);
    }

    LedgerDirectory open(LedgerFiles files) {
        LedgerDirectory directory = new LedgerDirectory(files);
        directory.putGenesis(Bytes.utf8(genesis.toJson()));
        return directory;
    }

    /** Appends entries like a voter that starts at {@code from}, without certifying them. */
    void append(LedgerDirectory directory, int from, int to) {
        directory.resume(frontier(from));
        for (int i = from; i < to; i++) {
            directory.append(entries.get(i), bodies.get(i));
        }
    }

    /** Writes the whole history like a voter that never failed. */
    LedgerDirectory write(LedgerFiles files) {
        LedgerDirectory directory = open(files);
        int size = 0;
        for (CheckpointCertificate head : heads) {
            int next = (int) HeadFrames.tree(head).size();
            append(directory, size, next);
            directory.certify(head);
            size = next;
        }
        for (int i = 0; i < eras.size(); i++) {
            directory.putEra(i + 1, eras.get(i));
        }
        return directory;
    }

    /** Returns the bodies of a copy, verified against the newest head. */
    List<LedgerBody> read(LedgerSource source) {
        LedgerReader reader = new LedgerReader(source);
        LedgerHead tree = HeadFrames.tree(head());
        List<LedgerBody> read = new ArrayList<>();
        while (read.size() < tree.size()) {
            long to = Math.min(tree.size(), LedgerLayout.segmentEnd(read.size()));
            read.addAll(LedgerReader.await(
                    reader.verifiedRecords(read.size(), to, tree).thenCompose(reader::bodies)));
        }
        return read;
    }
}
