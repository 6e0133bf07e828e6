package io.pbft.client;

import io.pbft.client.Receipt.MalformedReceipt;
import io.pbft.client.Receipt.Signatory;
import io.pbft.client.Receipt.Tree;
import io.pbft.client.Receipt.Verdict;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.proof.EraKeys;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Encodes, decodes and verifies the two kinds of portable proof. They have the same fields, so a {@link Receipt} holds
 * the content of either. {@code docs/reference/receipts.md} specifies both formats.
 */
enum ProofFormat {
    RECEIPT("receipt", "PBFTRCPT"),
    CERTIFICATE("certificate", "PBFTCERT");

    private static final byte VERSION = 1;

    private final String noun;
    private final String magic;

    ProofFormat(String noun, String magic) {
        this.noun = noun;
        this.magic = magic;
    }

    boolean isFormatOf(Bytes encoding) {
        return encoding.startsWith(Bytes.utf8(magic));
    }

    Bytes encode(Receipt proof) {
        byte[] leafBytes = Codec.encodeLeaf(proof.leaf());
        int size = magic.length()
                + 1
                + Digest.SIZE
                + leafBytes.length
                + 8
                + proof.operation().size()
                + proof.result().size()
                + 1;
        for (Tree tree : proof.trees()) {
            size += 10 + tree.path().size() * Digest.SIZE + tree.signatories().size() * (9 + Signature.SIZE);
        }
        ByteBuffer out = ByteBuffer.allocate(size);
        out.put(magic.getBytes(StandardCharsets.US_ASCII))
                .put(VERSION)
                .put(proof.clusterId().toBytes().asReadOnlyBuffer())
                .put(leafBytes);
        out.putInt(proof.operation().size()).put(proof.operation().asReadOnlyBuffer());
        out.putInt(proof.result().size()).put(proof.result().asReadOnlyBuffer());
        out.put((byte) proof.trees().size());
        for (Tree tree : proof.trees()) {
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

    Receipt decode(Bytes encoding) {
        try {
            return new Reader(this, encoding.asReadOnlyBuffer()).readReceipt();
        } catch (BufferUnderflowException e) {
            throw new MalformedReceipt("the " + noun + " ends early: it has only " + encoding.size() + " bytes");
        }
    }

    /** Checks the cluster, the digests, the paths and the signatures. */
    Verdict verify(Receipt proof, EraKeys keys, SignatureScheme scheme) {
        if (!proof.clusterId().equals(keys.clusterId())) {
            return Verdict.invalid("it belongs to cluster " + proof.clusterId().toHex() + ", not to "
                    + keys.clusterId().toHex());
        }
        if (!Digest.of(proof.operation()).equals(proof.leaf().operation())) {
            return Verdict.invalid("the operation's bytes do not have the digest in the leaf");
        }
        if (!Digest.of(proof.result()).equals(proof.leaf().result())) {
            return Verdict.invalid("the result's bytes do not have the digest in the leaf");
        }
        Digest leafHash = MerkleTree.leafHash(Codec.encodeLeaf(proof.leaf()));
        boolean[] signed = new boolean[Limits.REPLICAS_MAX];
        int signatures = 0;
        for (Tree tree : proof.trees()) {
            var root = MerkleTree.rootOf(leafHash, tree.index(), tree.leaves(), tree.path());
            if (root.isEmpty()) {
                return Verdict.invalid("no tree of " + tree.leaves() + " leaves has a path of "
                        + tree.path().size() + " digests at leaf " + tree.index());
            }
            for (Signatory signatory : tree.signatories()) {
                int replica = signatory.replica();
                PublicKey signer = keys.keys().get(replica);
                if (signer == null) {
                    return Verdict.invalid(
                            "the cluster has no replica " + replica + eraMismatchHint(keys, Era.of(signatory.view())));
                }
                if (signed[replica]) {
                    return Verdict.invalid("replica " + replica + " is listed twice");
                }
                ReplyRoot statement =
                        new ReplyRoot(signatory.view(), root.get(), tree.leaves(), replica, this == CERTIFICATE);
                byte[] payload = SigningPayload.of(keys.clusterId(), statement);
                if (!scheme.verify(signer, payload, signatory.signature())) {
                    return Verdict.invalid("the signature of replica " + replica + " is not valid"
                            + eraMismatchHint(keys, Era.of(signatory.view())));
                }
                signed[replica] = true;
                signatures++;
            }
        }
        int needed =
                this == CERTIFICATE ? keys.quorum().quorum() : keys.quorum().weak();
        return signatures < needed
                ? Verdict.invalid("it has " + signatures + " signatures; " + needed + " are needed"
                        + eraMismatchHint(keys, proof.era()))
                : new Verdict(true, "");
    }

    /** Returns a hint if the eras differ, because members and keys can change at an era boundary. */
    String eraMismatchHint(EraKeys keys, long era) {
        return era == keys.number()
                ? ""
                : "; the " + noun + " is from era " + era + ", but the configuration is from era "
                        + keys.number() + ". Verify it with the cluster.json of its era"
                        + (era > keys.number() ? ", or with the transition proofs that lead there" : "");
    }

    /** Parses the portable format. Every length is validated before memory is allocated for it. */
    private record Reader(ProofFormat format, ByteBuffer in) {
        private Receipt readReceipt() {
            byte[] magic = format.magic.getBytes(StandardCharsets.US_ASCII);
            if (!Arrays.equals(readRawBytes(magic.length), magic)) {
                throw new MalformedReceipt("not a " + format.noun + ": it does not begin with " + format.magic);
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
                throw new MalformedReceipt(in.remaining() + " bytes follow after the " + format.noun + "'s end");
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
