package io.pbft.replica.ledger.proof;

import static io.pbft.replica.ledger.proof.ProofException.require;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.HeadFrames;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A {@link LedgerProof} followed by the era transition proofs that lead to its head. A fork has a second history for
 * its shorter head, because each branch has its own eras. Histories are streamed, so their length is not limited.
 */
public final class ProofFile {
    public static final Bytes MAGIC = Bytes.utf8("PBFTPROF");
    private static final int VERSION = 1;

    /** Exceeds the largest content, which has an operation and a result of the maximum size. */
    public static final int CONTENT_BYTES_MAX = 1 << 20;

    private ProofFile() {}

    /** Writes the start of the file. The caller must append the history with {@link #writeHistory}. */
    static void writeContent(LedgerProof proof, OutputStream file) throws IOException {
        Bytes content = ProofCodec.encode(proof);
        DataOutputStream out = new DataOutputStream(file);
        out.write(MAGIC.toByteArray());
        out.writeByte(VERSION);
        out.writeInt(content.size());
        out.write(content.toByteArray());
    }

    static void writeHistory(Iterable<ProofResponse> pages, OutputStream file) throws IOException {
        DataOutputStream out = new DataOutputStream(file);
        for (ProofResponse page : pages) {
            EraHistory.write(out, page);
        }
        EraHistory.writeEnd(out);
    }

    /**
     * Reads and verifies a proof.
     *
     * @param trusted the genesis, or the configuration of a later era that precedes all heads
     * @param ownHead a head that the caller obtained independently. The proof must not be older, and its history must
     *     pass through the era of this head
     * @throws ProofException if the proof is invalid
     */
    public static LedgerProof verify(
            ClusterConfig trusted, SignatureScheme scheme, InputStream file, Optional<CheckpointCertificate> ownHead)
            throws IOException {
        DataInputStream in = new DataInputStream(file);
        try {
            LedgerProof proof = readContent(in);
            ownHead.ifPresent(own -> requireNotOlder(proof, own));
            List<CheckpointCertificate> heads = new ArrayList<>(List.of(proof.head()));
            if (proof instanceof LedgerProof.Consistency consistency) {
                heads.add(consistency.older());
            }
            ownHead.ifPresent(heads::add);
            verifyHeads(trusted, scheme, in, heads);
            if (proof instanceof LedgerProof.Fork fork) {
                verifyHeads(trusted, scheme, in, List.of(fork.shorter()));
            }
            require(in.read() < 0, "bytes follow the end of the proof");
            return proof;
        } catch (EOFException | MalformedMessage e) {
            throw malformed(e);
        }
    }

    /** Reads a proof and checks its hashes, but not the signatures of its heads. */
    public static LedgerProof readUnverified(InputStream file) throws IOException {
        try {
            return readContent(new DataInputStream(file));
        } catch (EOFException | MalformedMessage e) {
            throw malformed(e);
        }
    }

    private static ProofException malformed(Exception cause) {
        return new ProofException(
                cause instanceof EOFException ? "the file is truncated" : String.valueOf(cause.getMessage()));
    }

    private static LedgerProof readContent(DataInputStream in) throws IOException {
        require(Bytes.wrap(in.readNBytes(MAGIC.size())).equals(MAGIC), "the file does not start with PBFTPROF");
        require(in.readUnsignedByte() == VERSION, "this program reads only version " + VERSION);
        int size = in.readInt();
        require(size >= 0 && size <= CONTENT_BYTES_MAX, "the content has more than " + CONTENT_BYTES_MAX + " bytes");
        byte[] content = new byte[size];
        in.readFully(content);
        return ProofCodec.decode(Bytes.wrap(content));
    }

    private static void requireNotOlder(LedgerProof proof, CheckpointCertificate own) {
        CheckpointCertificate head = proof.head();
        require(!(proof instanceof LedgerProof.Fork), "a fork cannot be checked against your head");
        require(
                head.seq() >= own.seq(),
                "its head at sequence number " + head.seq() + " is older than your head at " + own.seq());
        require(!LedgerProof.Fork.contradict(head, own), "its head contradicts your head");
        // Otherwise, a proof about two unrelated heads would seem to confirm the caller's head.
        require(
                !(proof instanceof LedgerProof.Consistency consistency)
                        || (HeadFrames.tree(own).equals(HeadFrames.tree(consistency.older()))
                                && own.seq() <= consistency.older().seq())
                        || HeadFrames.tree(own).equals(HeadFrames.tree(head)),
                "neither of its heads is your head");
        require(
                !(proof instanceof LedgerProof.Consistency pair && LedgerProof.Fork.contradict(pair.older(), own)),
                "its older head contradicts your head");
    }

    /** Reads a history and verifies that all heads belong to it. The first head must be the newest. */
    private static void verifyHeads(
            ClusterConfig trusted, SignatureScheme scheme, DataInputStream in, List<CheckpointCertificate> heads)
            throws IOException {
        CheckpointCertificate newest = heads.get(0);
        TreeSet<Long> eras = new TreeSet<>();
        for (CheckpointCertificate head : heads) {
            long era = HeadFrames.era(head);
            require(
                    era >= trusted.era().number(),
                    "a head of era " + era + " is older than the configuration, so use the genesis instead");
            require(era <= HeadFrames.era(newest), "its head is from an era before " + era);
            eras.addAll(List.of(era, Math.min(era + 1, HeadFrames.era(newest))));
        }
        Map<Long, ClusterConfig> configs = readHistory(trusted, scheme, in, eras);
        for (CheckpointCertificate head : heads) {
            long era = HeadFrames.era(head);
            String name = "the head at sequence number " + head.seq();
            ClusterConfig config = configs.get(era);
            if (config == null) {
                throw new ProofException("its era transition proofs do not lead from era "
                        + trusted.era().number() + " to era " + era);
            }
            requireCertified(head, config, scheme);
            // The keys of an era must not certify anything beyond its boundary, because they may have been retired.
            ClusterConfig next = configs.get(era + 1);
            long end = next == null ? newest.seq() : next.era().base().seq();
            require(head.seq() <= end, name + " lies beyond the end of its era");
            require(
                    head.boundary().map(Checkpoint.Boundary::seq).orElse(end) >= end,
                    "era " + era + " continues beyond the boundary that " + name + " names");
        }
    }

    static void requireCertified(CheckpointCertificate head, ClusterConfig era, SignatureScheme scheme) {
        new Verifier(era, scheme, 0).verify(head).ifPresent(rejected -> {
            throw new ProofException("the head at sequence number " + head.seq()
                    + " is not certified by this cluster's replicas of era "
                    + era.era().number() + " ("
                    + rejected.detail() + ")");
        });
    }

    /** Returns the configurations of those {@code eras} that the history proves. */
    private static Map<Long, ClusterConfig> readHistory(
            ClusterConfig trusted, SignatureScheme scheme, DataInputStream in, TreeSet<Long> eras) throws IOException {
        Map<Long, ClusterConfig> configs = new TreeMap<>(Map.of(trusted.era().number(), trusted));
        ClusterConfig reached = trusted;
        for (Optional<ProofResponse> page = EraHistory.read(in); page.isPresent(); page = EraHistory.read(in)) {
            for (long era : eras.tailSet(reached.era().number(), false)) {
                List<Link> links = page.get().proofs().stream()
                        .filter(link -> link.plan().plan().era() <= era)
                        .toList();
                reached = EraProofChain.verifyChain(
                                reached, new ProofResponse(links, page.get().adminKeyChanges()), scheme)
                        .provenConfig();
                if (reached.era().number() < era) {
                    break;
                }
                configs.put(era, reached);
            }
        }
        return configs;
    }
}
