package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Audits a whole copy against a genesis, in bounded memory. It rebuilds the tree from the first entry on, so that it
 * can report the place of each fault, and checks the bodies on all CPUs. It does not execute operations. Blocking, and
 * for one use only.
 */
public final class LedgerVerifier {
    /** The number of problems after which the audit stops. */
    public static final int PROBLEMS_MAX = 100;

    /**
     * The result of an audit. The copy is complete and authentic only if there are no problems.
     *
     * @param lastEntry the newest entry that was read
     * @param uncheckedRequests the number of requests whose signing key is neither in their batch nor in the genesis
     */
    public record Report(
            Optional<LedgerReader.VerifiedHead> head,
            Optional<LedgerEntry> lastEntry,
            long operations,
            long uncheckedRequests,
            List<LedgerException.Problem> problems) {}

    /** Receives the number of entries and bytes verified so far, and the total number of entries. */
    @FunctionalInterface
    public interface Progress {
        void onProgress(long entries, long total, long bytes);
    }

    private record SegmentFiles(CompletableFuture<Bytes> index, CompletableFuture<Bytes> heads) {}

    private record BatchRequest(IndexRecord record, Batch batch, int position) {}

    private final LedgerReader reader;
    private final ClusterConfig genesis;
    private final SignatureScheme scheme;
    private final List<LedgerException.Problem> problems = Collections.synchronizedList(new ArrayList<>());
    private final LongAdder operations = new LongAdder();
    private final LongAdder uncheckedRequests = new LongAdder();
    private Optional<LedgerEntry> lastEntry = Optional.empty();
    private long bytes;

    /** The last head that omitted an entry. Only the first omission of each head is reported. */
    private long omittingSeq;

    public LedgerVerifier(LedgerSource source, ClusterConfig genesis, SignatureScheme scheme) {
        this.reader = new LedgerReader(source);
        this.genesis = genesis;
        this.scheme = scheme;
    }

    /** Verifies the copy, and that it extends {@code knownHead}. Failures of the source are thrown, not reported. */
    public Report verify(Optional<CheckpointCertificate> knownHead, Progress progress) {
        Optional<LedgerReader.VerifiedHead> head = Optional.empty();
        try {
            head = Optional.of(LedgerReader.await(reader.verifiedHead(genesis, scheme)));
            CheckpointCertificate newest = head.get().certificate();
            knownHead.ifPresent(known -> report(() -> HeadAudit.checkExtends(reader, genesis, scheme, newest, known)));
            verifyEntries(
                    head.get().tree().size(), new HeadAudit(reader, genesis, scheme, newest, this::report), progress);
        } catch (LedgerException e) {
            problems.add(e.problem());
        }
        problems.sort(Comparator.comparingLong(LedgerException.Problem::entry));
        return new Report(
                head,
                lastEntry,
                operations.sum(),
                uncheckedRequests.sum(),
                problems.stream().limit(PROBLEMS_MAX).toList());
    }

    private void verifyEntries(long size, HeadAudit heads, Progress progress) {
        long pruned = Math.min(size, LedgerReader.await(reader.pruned()));
        if (pruned > 0) {
            problems.add(LedgerException.pruned(0, pruned).problem());
        }
        LedgerScan scan = new LedgerScan(reader, (records, bodies) -> {
            checkBodies(records, bodies);
            progress.onProgress(records.get(records.size() - 1).index() + 1, size, bytes);
        });
        LedgerFrontier frontier = LedgerFrontier.EMPTY;
        SegmentFiles next = null;
        for (long from = 0; from < size && problems.size() < PROBLEMS_MAX; from += LedgerLayout.SEGMENT_ENTRIES) {
            long to = Math.min(size, LedgerLayout.segmentEnd(from));
            SegmentFiles files = next == null ? read(from, size) : next;
            next = to < size ? read(to, size) : null;
            List<IndexRecord> records = new ArrayList<>();
            try {
                if (frontier.size() != from) {
                    // The previous segment had a fault. The heads will show whether the stored hashes are correct.
                    frontier = LedgerReader.await(reader.frontier(from));
                }
                Bytes index = LedgerReader.await(files.index());
                heads.startSegment(frontier, LedgerReader.await(files.heads()));
                while (frontier.size() < to) {
                    frontier = LedgerReader.checkRecord(index, from, frontier, records::add);
                    checkOrder(records.get(records.size() - 1), heads.matchedSeq());
                    heads.onEntry(frontier);
                }
                heads.endSegment();
            } catch (LedgerException e) {
                problems.add(e.problem());
            }
            scan.add(records.stream().filter(record -> record.index() >= pruned).toList());
        }
        scan.finish();
    }

    private SegmentFiles read(long from, long size) {
        return new SegmentFiles(
                reader.index(from, Math.min(size, LedgerLayout.segmentEnd(from))), reader.headsFile(from));
    }

    private void checkOrder(IndexRecord record, long certifiedSeq) {
        LedgerEntry entry = record.entry();
        if (lastEntry
                .filter(last -> last.seq() >= entry.seq() || last.timeMillis() > entry.timeMillis())
                .isPresent()) {
            problems.add(LedgerException.inIndex(record.index(), entry.seq(), "the entry is out of order")
                    .problem());
        } else if (entry.seq() <= certifiedSeq && omittingSeq != certifiedSeq) {
            omittingSeq = certifiedSeq;
            problems.add(LedgerException.inIndex(
                            record.index(),
                            entry.seq(),
                            "the head at sequence number " + certifiedSeq + " omits this entry")
                    .problem());
        }
        lastEntry = Optional.of(entry);
    }

    private void checkBodies(List<IndexRecord> records, List<Bytes> bodies) {
        bodies.forEach(body -> bytes += body.size());
        // After a truncation or a shift, all later bodies are invalid too, so only the first of a series is reported.
        @Nullable LedgerException[] faults = new LedgerException[records.size()];
        List<BatchRequest> requests = IntStream.range(0, records.size())
                .parallel()
                .boxed()
                .flatMap(i -> {
                    try {
                        LedgerBody body = LedgerBody.decode(records.get(i), bodies.get(i));
                        operations.add(body.operations(records.get(i)).size());
                        return IntStream.range(0, body.batch().requests().size())
                                .mapToObj(position -> new BatchRequest(records.get(i), body.batch(), position));
                    } catch (LedgerException e) {
                        faults[i] = e;
                        return Stream.empty();
                    }
                })
                .toList();
        for (int i = 0; i < faults.length; i++) {
            LedgerException first = faults[i];
            int start = i;
            while (first != null && i + 1 < faults.length && faults[i + 1] != null) {
                i++;
            }
            if (first != null) {
                problems.add(first.problem().repeatedUntil(records.get(start).index() + i - start));
            }
        }
        requests.parallelStream().forEach(request -> report(() -> checkSignature(request)));
    }

    private void checkSignature(BatchRequest request) {
        Signed<Request> signed = request.batch().requests().get(request.position());
        NodeId client = signed.statement().signer();
        boolean listed = !request.batch().keys().isEmpty();
        if (!listed && !genesis.has(client)) {
            uncheckedRequests.increment();
            return;
        }
        PublicKey key = listed ? request.batch().keys().get(request.position()) : genesis.key(client);
        if (!scheme.verify(key, SigningPayload.of(genesis.clusterId(), signed.statement()), signed.signature())) {
            throw request.record()
                    .invalidBody("the request of " + client + " is not signed with the key in the "
                            + (listed ? "batch" : "genesis"));
        }
    }

    private void report(Runnable check) {
        try {
            check.run();
        } catch (LedgerException e) {
            if (problems.size() < PROBLEMS_MAX) {
                problems.add(e.problem());
            }
        }
    }
}
