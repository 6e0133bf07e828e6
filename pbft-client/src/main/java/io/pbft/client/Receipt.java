package io.pbft.client;

import io.pbft.client.core.AgreedReply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.message.Signed;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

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
        private static Verdict invalid(String reason) {
            return new Verdict(false, reason);
        }
    }

    /** Reports that bytes cannot be decoded as a receipt. */
    public static final class MalformedReceipt extends RuntimeException {
        private static final long serialVersionUID = 1L;

        MalformedReceipt(String message) {
            super(message);
        }
    }

    private static final byte[] MAGIC = "PBFTRCPT".getBytes(StandardCharsets.US_ASCII);
    private static final byte VERSION = 1;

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
        byte[] leafBytes = Codec.encodeLeaf(leaf);
        int size = MAGIC.length + 1 + Digest.SIZE + leafBytes.length + 8 + operation.size() + result.size() + 1;
        for (Tree tree : trees) {
            size += 10 + tree.path().size() * Digest.SIZE + tree.signatories().size() * (9 + Signature.SIZE);
        }
        ByteBuffer out = ByteBuffer.allocate(size);
        out.put(MAGIC).put(VERSION).put(clusterId.toBytes().asReadOnlyBuffer()).put(leafBytes);
        out.putInt(operation.size()).put(operation.asReadOnlyBuffer());
        out.putInt(result.size()).put(result.asReadOnlyBuffer());
        out.put((byte) trees.size());
        for (Tree tree : trees) {
            out.putInt(tree.leaves()).putInt(tree.index()).put((byte)
                    tree.path().size());
            tree.path().forEach(digest -> out.put(digest.toBytes().asReadOnlyBuffer()));
            out.put((byte) tree.signatories().size());
            for (Signatory signatory : tree.signatories()) {
                out.put((byte) signatory.replica()).putLong(signatory.view());
                out.put(signatory.signature().toByteArray());
            }
        }
        return Bytes.wrap(out.array());
    }

    /**
     * Decodes a receipt without verifying it.
     *
     * @throws MalformedReceipt if the bytes are not a receipt
     */
    public static Receipt decode(Bytes encoding) {
        try {
            return new Reader(encoding.asReadOnlyBuffer()).readReceipt();
        } catch (BufferUnderflowException e) {
            throw new MalformedReceipt("the receipt ends early: it has only " + encoding.size() + " bytes");
        }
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
        if (!clusterId.equals(config.clusterId())) {
            return Verdict.invalid("it belongs to cluster " + clusterId.toHex() + ", not to "
                    + config.clusterId().toHex());
        }
        if (!Digest.of(operation).equals(leaf.operation())) {
            return Verdict.invalid("the operation's bytes do not have the digest in the leaf");
        }
        if (!Digest.of(result).equals(leaf.result())) {
            return Verdict.invalid("the result's bytes do not have the digest in the leaf");
        }
        Digest leafHash = MerkleTree.leafHash(Codec.encodeLeaf(leaf));
        boolean[] signed = new boolean[config.era().members().idLimit()];
        int signatures = 0;
        for (Tree tree : trees) {
            var root = MerkleTree.rootOf(leafHash, tree.index(), tree.leaves(), tree.path());
            if (root.isEmpty()) {
                return Verdict.invalid("no tree of " + tree.leaves() + " leaves has a path of "
                        + tree.path().size() + " digests at leaf " + tree.index());
            }
            for (Signatory signatory : tree.signatories()) {
                int replica = signatory.replica();
                Optional<ClusterConfig.ReplicaInfo> signer = config.replica(replica);
                if (signer.isEmpty()) {
                    return Verdict.invalid("the cluster has no replica " + replica
                            + eraMismatchHint(config, Era.of(signatory.view())));
                }
                if (signed[replica]) {
                    return Verdict.invalid("replica " + replica + " is listed twice");
                }
                ReplyRoot statement = new ReplyRoot(signatory.view(), root.get(), tree.leaves(), replica);
                byte[] payload = SigningPayload.of(config.clusterId(), statement);
                if (!scheme.verify(signer.get().publicKey(), payload, signatory.signature())) {
                    return Verdict.invalid("the signature of replica " + replica + " is not valid"
                            + eraMismatchHint(config, Era.of(signatory.view())));
                }
                signed[replica] = true;
                signatures++;
            }
        }
        int needed = config.quorum().weak();
        return signatures < needed
                ? Verdict.invalid("it has " + signatures + " signatures; " + needed + " are needed"
                        + eraMismatchHint(config, era()))
                : new Verdict(true, "");
    }

    /** Returns a hint if the eras differ, because members and keys can change at an era boundary. */
    private static String eraMismatchHint(ClusterConfig config, long era) {
        return era == config.era().number()
                ? ""
                : "; the receipt is from era " + era + ", but the configuration is from era "
                        + config.era().number() + ". Verify it with the cluster.json of its era";
    }

    /** Parses the portable format. Every length is validated before memory is allocated for it. */
    private record Reader(ByteBuffer in) {
        private Receipt readReceipt() {
            byte[] magic = readRawBytes(MAGIC.length);
            if (!Arrays.equals(magic, MAGIC)) {
                throw new MalformedReceipt("not a receipt: it does not begin with PBFTRCPT");
            }
            byte version = in.get();
            if (version != VERSION) {
                throw new MalformedReceipt(
                        "version " + version + " is not known; this program reads version " + VERSION);
            }
            Digest cluster = readDigest();
            ReplyLeaf leaf = readLeaf();
            Bytes operation = readSizedBytes("operation", Limits.OPERATION_BYTES_MAX);
            Bytes result = readSizedBytes("result", Limits.RESULT_BYTES_MAX);
            int count = readCount("trees", Limits.REPLICAS_MAX);
            List<Tree> trees = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                trees.add(readTree());
            }
            if (in.hasRemaining()) {
                throw new MalformedReceipt(in.remaining() + " bytes follow after the receipt's end");
            }
            return new Receipt(cluster, leaf, operation, result, trees);
        }

        private ReplyLeaf readLeaf() {
            int client = readBoundedInt("client", 0, Administrators.LAST_ID);
            long epoch = in.getLong();
            long number = in.getLong();
            long seq = in.getLong();
            long timeMillis = in.getLong();
            Digest operation = readDigest();
            byte code = in.get();
            for (Outcome outcome : Outcome.values()) {
                if (outcome.code() == code) {
                    return new ReplyLeaf(client, epoch, number, seq, timeMillis, operation, outcome, readDigest());
                }
            }
            throw new MalformedReceipt("outcome " + code + " is not known");
        }

        private Tree readTree() {
            int leaves = readBoundedInt("leaves", 1, Limits.REPLY_LEAVES_MAX);
            int index = readBoundedInt("index", 0, leaves - 1);
            int steps = readCount("path", Limits.MERKLE_PATH_MAX);
            List<Digest> path = new ArrayList<>(steps);
            for (int i = 0; i < steps; i++) {
                path.add(readDigest());
            }
            int count = readCount("signatures", Limits.REPLICAS_MAX);
            List<Signatory> signatories = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                int replica = in.get() & 0xff;
                long view = in.getLong();
                signatories.add(new Signatory(
                        replica, view, Signature.copyOf(readRawBytes(Signature.SIZE), 0, Signature.SIZE)));
            }
            return new Tree(leaves, index, path, signatories);
        }

        private int readCount(String field, int max) {
            int count = in.get() & 0xff;
            if (count > max) {
                throw new MalformedReceipt(field + ": at most " + max + " are allowed, found " + count);
            }
            return count;
        }

        private int readBoundedInt(String field, int min, int max) {
            int number = in.getInt();
            if (number < min || number > max) {
                throw new MalformedReceipt(field + ": expected a number from " + min + " to " + max + ", found "
                        + Integer.toUnsignedString(number));
            }
            return number;
        }

        private Bytes readSizedBytes(String field, int max) {
            return Bytes.wrap(readRawBytes(readBoundedInt(field + " size", 0, max)));
        }

        private Digest readDigest() {
            return Digest.copyOf(readRawBytes(Digest.SIZE), 0, Digest.SIZE);
        }

        private byte[] readRawBytes(int size) {
            if (size > in.remaining()) {
                throw new BufferUnderflowException();
            }
            byte[] bytes = new byte[size];
            in.get(bytes);
            return bytes;
        }
    }
}
