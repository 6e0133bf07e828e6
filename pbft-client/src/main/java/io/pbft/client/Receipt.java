package io.pbft.client;

import io.pbft.client.core.AgreedReply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraKeys;
import java.util.ArrayList;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * A portable proof of an operation's outcome. It contains the operation, its result, the Merkle leaf that records them,
 * and the signatures of f + 1 replicas with the paths from the leaf to the signed roots. Verification works offline and
 * needs only the replicas' public keys. {@code docs/reference/receipts.md} specifies the format. Instances are
 * immutable and thread-safe.
 *
 * <p>Do not trust a receipt until {@link #verify} has accepted it.
 *
 * @param trees the signed Merkle trees that contain the leaf. Replicas that signed the same tree share an entry
 */
public record Receipt(Digest clusterId, ReplyLeaf leaf, Bytes operation, Bytes result, List<Tree> trees) {
    /** The leaf's position and inclusion path in a Merkle tree, with the signatures of that tree's root. */
    public record Tree(int leaves, int index, List<Digest> path, List<Signatory> signatories) {
        public Tree {
            path = List.copyOf(path);
            signatories = List.copyOf(signatories);
        }
    }

    /** A replica's signature of a tree's root. */
    public record Signatory(int replica, long view, Signature signature) {}

    /** The result of {@link #verify}. The {@code reason} explains a failure and is empty for a valid receipt. */
    public record Verdict(boolean valid, String reason) {
        static Verdict invalid(String reason) {
            return new Verdict(false, reason);
        }
    }

    /** Reports that bytes cannot be decoded as a receipt, or as a {@link Certificate}. */
    public static final class MalformedReceipt extends RuntimeException {
        private static final long serialVersionUID = 1L;

        MalformedReceipt(String message) {
            super(message);
        }
    }

    public Receipt {
        trees = List.copyOf(trees);
    }

    static Receipt of(Digest clusterId, Bytes operation, AgreedReply agreed) {
        List<Tree> trees = new ArrayList<>();
        for (AgreedReply.Attestation attestation : agreed.attestations()) {
            Signed<ReplyRoot> root = attestation.root();
            Signatory signatory =
                    new Signatory(attestation.replica(), root.statement().view(), root.signature());
            addOrMergeTree(
                    trees,
                    new Tree(
                            root.statement().leaves(),
                            attestation.leafIndex(),
                            attestation.merklePath(),
                            List.of(signatory)));
        }
        return new Receipt(clusterId, agreed.leaf(), operation, agreed.result(), trees);
    }

    private static void addOrMergeTree(List<Tree> trees, Tree candidate) {
        for (int i = 0; i < trees.size(); i++) {
            Tree tree = trees.get(i);
            if (tree.leaves() == candidate.leaves()
                    && tree.index() == candidate.index()
                    && tree.path().equals(candidate.path())) {
                List<Signatory> signatories = new ArrayList<>(tree.signatories());
                signatories.addAll(candidate.signatories());
                trees.set(i, new Tree(tree.leaves(), tree.index(), tree.path(), signatories));
                return;
            }
        }
        trees.add(candidate);
    }

    /** Returns the era in which the receipt was signed. Verification needs the replica keys of that era. */
    public long era() {
        return trees.stream()
                .flatMap(tree -> tree.signatories().stream())
                .mapToLong(signatory -> Era.of(signatory.view()))
                .max()
                .orElse(0);
    }

    /** Encodes the receipt in its portable format. */
    public Bytes encode() {
        return ProofFormat.RECEIPT.encode(this);
    }

    /**
     * Decodes a receipt without verifying it.
     *
     * @throws MalformedReceipt if the bytes are not a receipt
     */
    public static Receipt decode(Bytes encoding) {
        return ProofFormat.RECEIPT.decode(encoding);
    }

    /** Decodes a receipt and verifies it against a cluster configuration. Malformed bytes yield an invalid verdict. */
    public static Verdict verify(ClusterConfig config, SignatureScheme scheme, Bytes encoding) {
        Receipt receipt;
        try {
            receipt = decode(encoding);
        } catch (MalformedReceipt e) {
            return Verdict.invalid(String.valueOf(e.getMessage()));
        }
        return receipt.verify(config, scheme);
    }

    /** Verifies this receipt against a cluster configuration, without contacting any replica. */
    public Verdict verify(ClusterConfig config) {
        return verify(config, new Ed25519());
    }

    /** Verifies this receipt with the given signature scheme instead of the default Ed25519 implementation. */
    public Verdict verify(ClusterConfig config, SignatureScheme scheme) {
        return verify(EraKeys.of(config), scheme);
    }

    /** Internal. Verifies this receipt with only the replicas' keys, as a trust file stores them. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Verdict verify(EraKeys keys, SignatureScheme scheme) {
        return ProofFormat.RECEIPT.verify(this, keys, scheme);
    }
}
