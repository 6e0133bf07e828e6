package io.pbft.cli.ledger;

import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.service.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Builds a receipt or certificate with the keys of an {@link ExampleLedger}. It is correct unless a test changes a field. */
final class ExampleAnswer {
    static final String SERVICE = "bank";
    static final String REQUEST = "{\"type\":\"Balance\",\"account\":\"größe\"}";
    static final int CLIENT = 7;

    final boolean isCertificate;
    final ClusterConfig config;

    /** Whether the signatures have the type byte of certified reads. */
    boolean signsReads;

    int client = CLIENT;
    long seqOrEra;
    long timeMillis = AnswerVectors.NOW_MILLIS - 1_000;
    Bytes operation = Service.prefix(SERVICE).concat(Bytes.utf8(REQUEST));
    Outcome outcome = Outcome.EXECUTED;
    Bytes result = Bytes.utf8("{\"balance\":9007199254740993,\"rate\":1.10}");
    List<Integer> signers;
    long view;
    boolean hasSeparateTrees;

    /** Signs for replica 1. */
    Function<byte[], Signature> secondSigner;

    ExampleAnswer(boolean isCertificate, ClusterConfig config) {
        this.isCertificate = isCertificate;
        this.config = config;
        signsReads = isCertificate;
        seqOrEra = isCertificate ? config.era().number() : config.era().base().seq() + 1;
        view = config.era().firstView();
        int needed = isCertificate ? config.quorum().quorum() : config.quorum().weak();
        signers = config.era().members().ids().subList(0, needed);
        secondSigner = ExampleLedger.signerOf(config.key(NodeId.replica(1)))::sign;
    }

    Bytes encode() {
        ReplyLeaf leaf = new ReplyLeaf(
                client, -0x1234_5678_9abcL, 42, seqOrEra, timeMillis, Digest.of(operation), outcome, Digest.of(result));
        List<Receipt.Tree> trees = new ArrayList<>();
        for (List<Integer> group :
                hasSeparateTrees ? signers.stream().map(List::of).toList() : List.of(signers)) {
            trees.add(tree(leaf, 3 + 2 * trees.size(), group));
        }
        Bytes receipt = new Receipt(config.clusterId(), leaf, operation, result, trees).encode();
        return isCertificate ? Bytes.utf8("PBFTCERT").concat(receipt.slice(8, receipt.size())) : receipt;
    }

    private Receipt.Tree tree(ReplyLeaf leaf, int size, List<Integer> group) {
        List<Digest> hashes = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            hashes.add(MerkleTree.leafHash(i == 2 ? Codec.encodeLeaf(leaf) : new byte[] {(byte) i}));
        }
        MerkleTree tree = MerkleTree.of(hashes);
        List<Receipt.Signatory> signatories = new ArrayList<>();
        for (int id : group) {
            byte[] payload =
                    SigningPayload.of(config.clusterId(), new ReplyRoot(view, tree.root(), size, id, signsReads));
            var key =
                    config.replica(id).map(ClusterConfig.ReplicaInfo::publicKey).orElse(ExampleLedger.key("stranger"));
            Signature signature = id == 1
                    ? secondSigner.apply(payload)
                    : ExampleLedger.signerOf(key).sign(payload);
            signatories.add(new Receipt.Signatory(id, view, signature));
        }
        return new Receipt.Tree(size, 2, tree.path(2), signatories);
    }
}
