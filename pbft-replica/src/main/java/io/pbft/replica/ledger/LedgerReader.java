package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.protocol.wire.WireReader;
import io.pbft.replica.ledger.LedgerException.Cause;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * Reads and checks the files of an untrusted copy. Independent reads are issued together, so most methods take one
 * round trip. Futures fail with {@link LedgerException} if the data is invalid, or with the failure of the source.
 * Stateless and thread-safe.
 */
public final class LedgerReader {
    /** The limits for the bodies that one call reads: their total size, and the number of separate byte ranges. */
    private static final int GROUP_BYTES_MAX = 8 << 20;

    private static final int GROUP_READS_MAX = 16;

    /** The number of transition proofs that are read together. */
    private static final int ERAS_READ_AHEAD = 16;

    private static final int FIRST_READ_BYTES = 64 << 10;

    private final LedgerSource source;
    private final UnaryOperator<ProofResponse> editProof;

    /** A head, and the configuration of the era whose replicas signed it. */
    public record VerifiedHead(ClusterConfig config, CheckpointCertificate certificate) {
        public LedgerHead tree() {
            return HeadFrames.tree(certificate);
        }
    }

    /** Consecutive records, and the frontier before them. */
    record ProvenRecords(LedgerFrontier before, List<IndexRecord> records) {}

    public LedgerReader(LedgerSource source) {
        this(source, UnaryOperator.identity());
    }

    private LedgerReader(LedgerSource source, UnaryOperator<ProofResponse> editProof) {
        this.source = source;
        this.editProof = editProof;
    }

    /** Returns a reader that combines each transition proof with these key changes instead of the stored ones. */
    LedgerReader withSuccessions(List<Succession> successions) {
        return new LedgerReader(source, stored -> new ProofResponse(stored.proofs(), successions));
    }

    /** Waits for a result, and throws the cause of a failure. */
    public static <T> T await(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Reads the newest head without verifying it. */
    public CompletableFuture<CheckpointCertificate> head() {
        return range(LedgerLayout.HEAD, 0, HeadFrames.BYTES_MAX)
                .thenApply(frame -> HeadFrames.decode(frame).orElseThrow(() -> invalidHead(frame)));
    }

    private static LedgerException invalidHead(Bytes frame) {
        String missing = "the head is missing, so this is not a ledger or nothing is certified yet";
        return frame.isEmpty()
                ? new LedgerException(LedgerLayout.HEAD, missing).because(Cause.MISSING)
                : new LedgerException(LedgerLayout.HEAD, "the head is malformed");
    }

    /** Reads the newest head, and verifies it with the transition proofs that lead from {@code known} to its era. */
    public CompletableFuture<VerifiedHead> verifiedHead(ClusterConfig known, SignatureScheme scheme) {
        return head().thenCompose(head -> newestEra(known, scheme, HeadFrames.era(head))
                .thenApply(config -> {
                    HeadFrames.verify(head, config, scheme, LedgerLayout.HEAD, 0);
                    return new VerifiedHead(config, head);
                }));
    }

    /** Reads the heads that the copy has kept for a segment, without verifying them. */
    public CompletableFuture<List<CheckpointCertificate>> heads(long segment) {
        return new StoredHeads(this, segment * LedgerLayout.SEGMENT_ENTRIES).toList();
    }

    /** Reads the proof that leads to an era, without verifying it. */
    public CompletableFuture<ProofResponse> era(long era) {
        String name = LedgerLayout.eraFile(era);
        return file(name, 4 * EraProofChain.BYTES_MAX).thenApply(frame -> {
            try {
                if (EraProofChain.isResponse(frame)) {
                    return editProof.apply(EraProofChain.decodeResponse(frame));
                }
            } catch (MalformedMessage e) {
                throw new LedgerException(name, "the transition proof is malformed: " + e.getMessage());
            }
            throw new LedgerException(name, "the transition proof of era " + era + " is missing or malformed")
                    .because(frame.isEmpty() ? Cause.MISSING : Cause.ALTERED);
        });
    }

    /** Verifies the transition proofs up to {@code untilEra}. Returns {@code known} if it is not older. */
    public CompletableFuture<ClusterConfig> newestEra(ClusterConfig known, SignatureScheme scheme, long untilEra) {
        return newestEra(known, scheme, untilEra, (next, proof) -> {});
    }

    /** Also passes each proof to {@code verified}, with the era that it leads to. */
    CompletableFuture<ClusterConfig> newestEra(
            ClusterConfig known,
            SignatureScheme scheme,
            long untilEra,
            BiConsumer<ClusterConfig, ProofResponse> verified) {
        CompletableFuture<ClusterConfig> reached = CompletableFuture.completedFuture(known);
        // A loop consumes the groups that are ready, because recursion would overflow the stack on a local copy.
        while (reached.isDone() && !reached.isCompletedExceptionally()) {
            ClusterConfig config = reached.join();
            if (config.era().number() >= untilEra) {
                return reached;
            }
            reached = nextEras(config, scheme, untilEra, verified);
        }
        return reached.thenCompose(config -> newestEra(config, scheme, untilEra, verified));
    }

    /** Verifies the next few transition proofs, and passes each to {@code verified} with the era that it leads to. */
    public CompletableFuture<ClusterConfig> nextEras(
            ClusterConfig known,
            SignatureScheme scheme,
            long untilEra,
            BiConsumer<ClusterConfig, ProofResponse> verified) {
        CompletableFuture<ClusterConfig> reached = CompletableFuture.completedFuture(known);
        long first = known.era().number() + 1;
        for (long era = first; era <= untilEra && era < first + ERAS_READ_AHEAD; era++) {
            CompletableFuture<ProofResponse> read = era(era);
            reached = reached.thenCompose(config -> read.thenApply(proof -> {
                ClusterConfig next = verifyEra(config, proof, scheme);
                verified.accept(next, proof);
                return next;
            }));
        }
        return reached;
    }

    static ClusterConfig verifyEra(ClusterConfig before, ProofResponse proof, SignatureScheme scheme) {
        long era = before.era().number() + 1;
        ClusterConfig next = EraProofChain.verifyChain(before, proof, scheme).provenConfig();
        if (proof.proofs().size() != 1 || next.era().number() != era) {
            throw new LedgerException(
                    LedgerLayout.eraFile(era),
                    "the transition to era " + era + " lacks valid signatures or approvals from era " + (era - 1));
        }
        return next;
    }

    /** Returns the number of leading entries whose bodies the copy claims to have pruned. */
    public CompletableFuture<Long> pruned() {
        return range(LedgerLayout.PRUNED, 0, Long.BYTES).thenApply(LedgerReader::decodePruned);
    }

    static long decodePruned(Bytes file) {
        return file.size() == Long.BYTES ? Math.max(0, file.getLong(0)) : 0;
    }

    /** Reads the hashes of complete subtrees without verifying them. */
    public CompletableFuture<List<Digest>> hashes(List<Subtree> subtrees) {
        List<CompletableFuture<Digest>> reads = new ArrayList<>();
        for (Subtree subtree : subtrees) {
            long entry = subtree.end() - 1;
            reads.add(range(LedgerLayout.indexFile(entry), LedgerLayout.hashOffset(subtree), Digest.SIZE)
                    .thenApply(hash -> {
                        // A hole in the file reads as zeros.
                        if (hash.size() < Digest.SIZE || Digest.ZERO.isAt(hash, 0)) {
                            throw LedgerException.missingRecord(entry);
                        }
                        return Digest.copyOf(hash, 0);
                    }));
        }
        return all(reads);
    }

    /** Reads the frontier after {@code size} entries without verifying it. */
    public CompletableFuture<LedgerFrontier> frontier(long size) {
        return hashes(Subtree.covering(0, size)).thenApply(hashes -> new LedgerFrontier(size, hashes));
    }

    /** Reads the frontier after {@code size} entries, and verifies that it is a prefix of {@code trusted}. */
    public CompletableFuture<LedgerFrontier> verifiedFrontier(long size, LedgerHead trusted) {
        return frontier(size).thenCombine(hashes(Subtree.covering(size, trusted.size())), (frontier, rest) -> {
            if (!Subtree.extend(frontier, trusted.size(), rest).equals(trusted)) {
                throw LedgerException.inIndex(
                        Math.max(0, size - 1), -1, "the hashes around this entry do not lead to the certified root");
            }
            return frontier;
        });
    }

    /**
     * Returns whether the history of {@code newer} includes {@code older}. Besides the prefix, this depends on the next
     * entry, which is a batch that {@code older} omits unless it has a later sequence number.
     */
    public CompletableFuture<Boolean> continues(CheckpointCertificate older, CheckpointCertificate newer) {
        LedgerHead prefix = HeadFrames.tree(older);
        if (older.seq() == 0) {
            return CompletableFuture.completedFuture(true);
        } else if (prefix.size() >= HeadFrames.tree(newer).size()) {
            return CompletableFuture.completedFuture(prefix.equals(HeadFrames.tree(newer)));
        }
        // The hashes are proven against the newer head first, so corrupt ones are not mistaken for a fork.
        return provenRecords(prefix.size(), prefix.size() + 1, HeadFrames.tree(newer))
                .thenApply(next -> next.before().head().equals(prefix)
                        && next.records().get(0).entry().seq() > older.seq());
    }

    /** Reads records of one segment without verifying them. */
    public CompletableFuture<List<IndexRecord>> records(long from, long to) {
        return index(from, to).thenApply(stored -> {
            List<IndexRecord> records = new ArrayList<>();
            for (long index = from; index < to; index++) {
                records.add(decodeRecord(stored, from, index));
            }
            return records;
        });
    }

    /** Reads records of one segment, and verifies that {@code trusted} contains their entries. */
    public CompletableFuture<List<IndexRecord>> verifiedRecords(long from, long to, LedgerHead trusted) {
        return provenRecords(from, to, trusted).thenApply(ProvenRecords::records);
    }

    CompletableFuture<ProvenRecords> provenRecords(long from, long to, LedgerHead trusted) {
        if (to > trusted.size()) {
            throw new IllegalArgumentException("entry " + (to - 1) + " is beyond a head of " + trusted.size());
        }
        CompletableFuture<Bytes> index = index(from, to);
        CompletableFuture<LedgerFrontier> left = frontier(from);
        CompletableFuture<List<Digest>> right = hashes(Subtree.covering(to, trusted.size()));
        return CompletableFuture.allOf(index, left, right).thenApply(done -> {
            List<IndexRecord> records = new ArrayList<>();
            LedgerFrontier frontier = left.join();
            while (frontier.size() < to) {
                frontier = checkRecord(index.join(), from, frontier, records::add);
            }
            if (!Subtree.extend(frontier, trusted.size(), right.join()).equals(trusted)) {
                throw LedgerException.inIndex(
                        from,
                        -1,
                        new EntryRanges.Range(from, to) + " and their hashes do not lead to the certified root");
            }
            return new ProvenRecords(left.join(), records);
        });
    }

    public CompletableFuture<Bytes> index(long from, long to) {
        if (from >= to || to > LedgerLayout.segmentEnd(from)) {
            throw new IllegalArgumentException("not a range within one segment: " + from + " to " + to);
        }
        long start = LedgerLayout.recordOffset(from);
        long end = LedgerLayout.recordOffset(to - 1) + LedgerLayout.recordBytes(to - 1);
        return range(LedgerLayout.indexFile(from), start, (int) (end - start));
    }

    /**
     * Decodes the record that follows {@code before}, checks its hashes, and returns the frontier after it.
     *
     * @param stored the records from entry {@code first} on
     */
    public static LedgerFrontier checkRecord(
            Bytes stored, long first, LedgerFrontier before, Consumer<IndexRecord> checked) {
        long index = before.size();
        IndexRecord record = decodeRecord(stored, first, index);
        List<Digest> hashes = new ArrayList<>();
        LedgerFrontier after =
                new Subtree(0, index).appendTo(before, record.entry().leafHash(), hashes::add);
        int start = startOfRecord(first, index) + LedgerLayout.RECORD_BYTES;
        for (int level = 0; level < hashes.size(); level++) {
            if (!hashes.get(level).isAt(stored, start + level * Digest.SIZE)) {
                throw LedgerException.inIndex(
                        index,
                        record.entry().seq(),
                        "a record was changed, removed or moved: the stored hash does not match "
                                + new EntryRanges.Range(index + 1 - (1L << level), index + 1));
            }
        }
        checked.accept(record);
        return after;
    }

    private static int startOfRecord(long first, long index) {
        return (int) (LedgerLayout.recordOffset(index) - LedgerLayout.recordOffset(first));
    }

    private static IndexRecord decodeRecord(Bytes stored, long first, long index) {
        int start = startOfRecord(first, index);
        int end = start + LedgerLayout.recordBytes(index);
        // A hole in the file reads as sequence number 0, which no entry has.
        if (stored.size() < end || stored.getLong(start) == 0) {
            throw LedgerException.missingRecord(index);
        }
        try {
            return IndexRecord.read(index, new WireReader(stored.view(start, end)));
        } catch (MalformedMessage e) {
            throw LedgerException.inIndex(index, -1, "the record is malformed: " + e.getMessage());
        }
    }

    /** Reads the bodies of the first records, at least one and about 8 MiB, and checks them against their entries. */
    public CompletableFuture<List<LedgerBody>> bodies(List<IndexRecord> records) {
        return storedBodies(firstGroup(records)).thenApply(stored -> {
            List<LedgerBody> bodies = new ArrayList<>();
            stored.forEach(body -> bodies.add(LedgerBody.decode(records.get(bodies.size()), body)));
            return bodies;
        });
    }

    /** Returns the longest prefix of {@code records}, which are in one segment, whose bodies may be read together. */
    static List<IndexRecord> firstGroup(List<IndexRecord> records) {
        long bytes = 0;
        int reads = 0;
        for (int i = 0; i < records.size(); i++) {
            bytes += records.get(i).expandedBytesMax();
            reads += startsRead(records, i) ? 1 : 0;
            if (i > 0 && (bytes > GROUP_BYTES_MAX || reads > GROUP_READS_MAX)) {
                return records.subList(0, i);
            }
        }
        return records;
    }

    private static boolean startsRead(List<IndexRecord> records, int i) {
        return i == 0
                || records.get(i).offset()
                        != records.get(i - 1).offset() + records.get(i - 1).length();
    }

    /** Reads and expands the bodies of a group without checking them. A body is short if its file is truncated. */
    CompletableFuture<List<Bytes>> storedBodies(List<IndexRecord> group) {
        return expander(group).thenCompose(BodyExpander::all);
    }

    /** Returns those of the {@link #storedBodies} that a bounded number of reads can supply, and at least one. */
    CompletableFuture<List<Bytes>> leadingBodies(List<IndexRecord> group) {
        return expander(group).thenCompose(BodyExpander::advance);
    }

    private CompletableFuture<BodyExpander> expander(List<IndexRecord> group) {
        List<CompletableFuture<List<Bytes>>> reads = new ArrayList<>();
        int first = 0;
        for (int end = 1; end <= group.size(); end++) {
            if (end == group.size() || startsRead(group, end)) {
                reads.add(adjacentBodies(group.subList(first, end)));
                first = end;
            }
        }
        return all(reads)
                .thenApply(parts -> new BodyExpander(
                        this, group, parts.stream().flatMap(List::stream).toList()));
    }

    private CompletableFuture<List<Bytes>> adjacentBodies(List<IndexRecord> records) {
        IndexRecord first = records.get(0);
        int length = records.stream().mapToInt(IndexRecord::length).sum();
        return range(LedgerLayout.bodiesFile(first.index()), first.offset(), length)
                .thenApply(stored -> records.stream()
                        .map(record -> {
                            int start = (int) Math.min(stored.size(), record.offset() - first.offset());
                            return stored.view(start, Math.min(stored.size(), start + record.length()));
                        })
                        .toList());
    }

    /** Reads a whole file, but at most {@code bytesMax}. Each round trip reads as much as all earlier ones. */
    CompletableFuture<Bytes> file(String file, int bytesMax) {
        return continueFile(file, Bytes.EMPTY, bytesMax);
    }

    private CompletableFuture<Bytes> continueFile(String file, Bytes start, int bytesMax) {
        int length =
                Math.min(Math.max(FIRST_READ_BYTES, Math.min(start.size(), GROUP_BYTES_MAX)), bytesMax - start.size());
        return range(file, start.size(), length)
                .thenCompose(more -> more.isEmpty() || more.size() < length
                        ? CompletableFuture.completedFuture(start.concat(more))
                        : continueFile(file, start.concat(more), bytesMax));
    }

    /** Reads a range of any size with concurrent requests. The result ends with the first short response. */
    public CompletableFuture<Bytes> range(String file, long offset, int length) {
        List<CompletableFuture<Bytes>> reads = new ArrayList<>();
        for (int done = 0; done < length; done += LedgerSource.READ_BYTES_MAX) {
            int wanted = Math.min(LedgerSource.READ_BYTES_MAX, length - done);
            reads.add(source.read(file, offset + done, wanted)
                    .thenApply(part -> part.view(0, Math.min(part.size(), wanted))));
        }
        return reads.size() == 1 ? reads.get(0) : all(reads).thenApply(LedgerReader::join);
    }

    private static Bytes join(List<Bytes> parts) {
        byte[] joined = new byte[parts.stream().mapToInt(Bytes::size).sum()];
        int size = 0;
        for (int i = 0; i < parts.size() && size == i * LedgerSource.READ_BYTES_MAX; i++) {
            parts.get(i).copyTo(joined, size);
            size += parts.get(i).size();
        }
        return Bytes.wrap(joined).view(0, size);
    }

    static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> futures) {
        return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> futures.stream().map(CompletableFuture::join).toList());
    }

    @Override
    public String toString() {
        return source.toString();
    }
}
