package io.pbft.replica.ledger.proof;

import static io.pbft.replica.ledger.LedgerReader.await;
import static io.pbft.replica.ledger.proof.ProofException.require;

import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.Subtree;
import io.pbft.replica.ledger.proof.LedgerProof.EntryPath;
import io.pbft.replica.ledger.proof.MerklePath.Range;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Creates proofs from a copy of the ledger, with a number of reads that is logarithmic in its size. It verifies no
 * signatures. Methods block, and throw {@link ProofException} or {@link io.pbft.replica.ledger.LedgerException} if the
 * copy cannot supply the proof.
 */
public final class LedgerProver {
    private final LedgerReader reader;

    public LedgerProver(LedgerSource source) {
        this.reader = new LedgerReader(source);
    }

    /** Returns the newest head of the copy. */
    public CheckpointCertificate head() {
        return await(reader.head());
    }

    /** Proves that the ledger records the outcome in a receipt. */
    public LedgerProof.Inclusion inclusion(ReplyLeaf leaf, Bytes operation, Bytes result) {
        CheckpointCertificate head = head();
        require(
                leaf.seq() <= head.seq(),
                "the ledger ends at sequence number " + head.seq() + ", before " + leaf.seq()
                        + ". Retry after the next checkpoint");
        IndexRecord record = findEntry(leaf.seq(), HeadFrames.tree(head).size());
        long pruned = await(reader.pruned());
        require(
                record.index() >= pruned,
                "this copy has pruned the operations before entry " + pruned + ", and the receipt belongs to entry "
                        + record.index() + ". Use a complete copy");
        List<ReplyLeaf> leaves = await(reader.bodies(List.of(record))).get(0).leaves();
        int index = leaves.indexOf(leaf);
        require(index >= 0, "entry " + record.index() + " does not contain the receipt's outcome");
        MerkleTree outcomes = MerkleTree.of(leaves.stream()
                .map(each -> MerkleTree.leafHash(Codec.encodeLeaf(each)))
                .toList());
        return new LedgerProof.Inclusion(
                head, leaf, operation, result, index, outcomes.path(index), entryPath(record.index(), head));
    }

    /** Continues after a missing record, because a copy may never have had the entries that its sources pruned. */
    private IndexRecord findEntry(long seq, long size) {
        long low = 0;
        long high = size;
        LedgerException beforeLow = null;
        while (low < high) {
            IndexRecord middle;
            try {
                middle = record((low + high) >>> 1);
            } catch (LedgerException e) {
                beforeLow = e;
                low = ((low + high) >>> 1) + 1;
                continue;
            }
            if (middle.entry().seq() == seq) {
                return middle;
            } else if (middle.entry().seq() < seq) {
                beforeLow = null;
                low = middle.index() + 1;
            } else {
                high = middle.index();
            }
        }
        throw beforeLow != null ? beforeLow : new ProofException("the ledger has no entry for sequence number " + seq);
    }

    /** Proves that the copy's newest head extends {@code older}. */
    public LedgerProof.Consistency consistency(CheckpointCertificate older) {
        CheckpointCertificate head = head();
        require(older.seq() <= head.seq(), "the ledger ends at sequence number " + head.seq() + ", before that head");
        long oldSize = HeadFrames.tree(older).size();
        return new LedgerProof.Consistency(
                head,
                older,
                oldSize < HeadFrames.tree(head).size() ? Optional.of(entryPath(oldSize, head)) : Optional.empty());
    }

    /**
     * Proves the value or absence of a key.
     *
     * @param nodeAtPath returns the nodes of the state at {@code head}
     */
    public static LedgerProof.Key key(
            CheckpointCertificate head, Bytes key, Function<Bytes, Optional<Bytes>> nodeAtPath) {
        String missing = "the state at sequence number " + head.seq() + " is not available";
        try {
            return new LedgerProof.Key(
                    head,
                    KeyPath.of(key, path -> nodeAtPath.apply(path).orElseThrow(() -> new ProofException(missing))));
        } catch (MalformedNode e) {
            throw new ProofException("the state contains " + e.getMessage());
        }
    }

    /**
     * Returns the {@link ProofFile} for a verifier that has the configuration of {@code fromEra}.
     *
     * @param confirmDisclosure receives a warning if the proof contains other entries of the state, and must throw unless
     *     the user has accepted that
     */
    public DurableFiles.Content export(LedgerProof proof, long fromEra, Consumer<String> confirmDisclosure) {
        int others = proof instanceof LedgerProof.Key key
                ? KeyPath.countOtherEntries(Stream.concat(Stream.of(key.path()), key.related().stream())
                        .toList())
                : 0;
        if (others > 0) {
            confirmDisclosure.accept("The proof also discloses " + others
                    + (others == 1 ? " other entry" : " other entries")
                    + " of the state, which can belong to any client or service. If its recipient may not read"
                    + " the whole state, use a certified read instead: pbft get or pbft call --query, with"
                    + " --certificate FILE.");
        }
        return out -> {
            ProofFile.writeContent(proof, out);
            ProofFile.writeHistory(history(fromEra, HeadFrames.era(proof.head())), out);
        };
    }

    /** Lazily reads the transition proofs between two eras. */
    Iterable<ProofResponse> history(long fromEra, long toEra) {
        return () -> LongStream.range(fromEra, toEra)
                .mapToObj(before -> await(reader.era(before + 1)))
                .iterator();
    }

    EntryPath entryPath(long index, CheckpointCertificate head) {
        MerklePath path = MerklePath.ofLeaf(index, HeadFrames.tree(head).size());
        return new EntryPath(record(index).entry(), index, hashes(path.siblings()));
    }

    private IndexRecord record(long index) {
        return await(reader.records(index, index + 1)).get(0);
    }

    private List<Digest> hashes(List<Range> ranges) {
        return ranges.stream().map(this::hash).toList();
    }

    /** Only complete subtrees are stored, so a subtree on the right edge is computed from its complete parts. */
    private Digest hash(Range range) {
        List<Subtree> parts = Subtree.covering(range.from(), range.to());
        return new LedgerFrontier(range.to() - range.from(), await(reader.hashes(parts)))
                .head()
                .root();
    }
}
