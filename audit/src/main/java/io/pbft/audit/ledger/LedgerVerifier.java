package io.pbft.audit.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.ledger.EntryRanges;
import io.pbft.replica.ledger.GenesisCheck;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.StoredHeads;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Audits a copy against a genesis, in bounded memory. It rebuilds the tree entry by entry, so that it can report the
 * place of each fault, and checks the bodies on all CPUs. It does not execute operations. Blocking, and for one use only.
 */
public final class LedgerVerifier {
    /** The number of problems after which the audit stops. */
    public static final int PROBLEMS_MAX = 100;

    /** A restored cluster starts far above this sequence number, which null requests alone never reach. */
    private static final long FIRST_SEQ_MAX = 1L << 32;

    /** The entries between two heads that are remembered until their bodies are checked. It bounds their memory. */
    private static final int RESUME_ENTRIES_MIN = 16;

    /**
     * The part of the ledger that an audit leaves out.
     *
     * @param audited the head up to which an earlier audit has checked the entries. The copy must extend it
     * @param era a verified configuration that is not later than {@code audited}, which spares the transitions before it
     * @param firstEntry the entry before which the auditor wants nothing checked
     */
    public record Start(Optional<CheckpointCertificate> audited, Optional<ClusterConfig> era, long firstEntry) {
        static final Start BEGINNING = new Start(Optional.empty(), Optional.empty(), 0);

        /** Returns the first entry that the audit must check. */
        public long entry() {
            return Math.max(
                    firstEntry,
                    audited.map(head -> HeadFrames.tree(head).size()).orElse(0L));
        }
    }

    /**
     * The result of an audit. The entries from its start on are complete and authentic only if there are no problems.
     *
     * @param lastEntry the newest entry that was read
     * @param checked the entries that passed every check
     * @param startsAfterSeq the sequence number up to which the cluster has no ledger, or 0 if none is known
     * @param operations the number of operations in the bodies that were read
     * @param uncheckedRequests the number of requests whose signing key is neither in their batch nor in the genesis
     */
    public record Report(
            Optional<LedgerReader.VerifiedHead> head,
            Optional<LedgerEntry> lastEntry,
            EntryRanges checked,
            long startsAfterSeq,
            long operations,
            long uncheckedRequests,
            List<LedgerException.Problem> problems) {
        /** Returns the other entries under the copy's head. */
        public EntryRanges unchecked() {
            return checked.missingBelow(head.map(newest -> newest.tree().size()).orElse(0L));
        }
    }

    /** Receives the number of entries and bytes verified so far, and the total number of entries. */
    @FunctionalInterface
    public interface Progress {
        void onProgress(long entries, long total, long bytes);
    }

    private record SegmentFiles(CompletableFuture<Bytes> index, StoredHeads heads) {}

    private record BatchRequest(IndexRecord record, Batch batch, int position) {}

    private final LedgerReader reader;
    private final ClusterConfig genesis;
    private final SignatureScheme scheme;
    private final List<LedgerException.Problem> problems = Collections.synchronizedList(new ArrayList<>());
    private final LongAdder operations = new LongAdder();
    private final LongAdder uncheckedRequests = new LongAdder();
    private Optional<LedgerEntry> lastEntry = Optional.empty();
    private long bytes;
    private long startsAfterSeq;

    /** The entries whose records lead to a signed root, and the entries whose bodies match their records. */
    private EntryRanges certified = EntryRanges.NONE;

    private EntryRanges intact = EntryRanges.NONE;

    /** The entries that are out of order or have an invalid signature. */
    private final Set<Long> rejected = ConcurrentHashMap.newKeySet();

    /** Stored heads that matched the rebuilt tree, but whose bodies are not all checked yet. */
    private final Deque<LedgerReader.VerifiedHead> resumePoints = new ArrayDeque<>();

    /** The last head that omitted an entry. Only the first omission of each head is reported. */
    private long omittingSeq;

    public LedgerVerifier(LedgerSource source, ClusterConfig genesis, SignatureScheme scheme) {
        this.reader = new LedgerReader(source);
        this.genesis = genesis;
        this.scheme = scheme;
    }

    /** Verifies the whole copy, and that it extends {@code knownHead}. */
    public Report verify(Optional<CheckpointCertificate> knownHead, Progress progress) {
        return verify(Start.BEGINNING, knownHead, progress, head -> {});
    }

    /**
     * Verifies the copy from {@code start} on, and that it extends {@code knownHead}.
     *
     * @param onAudited receives heads from which a later audit can continue after an interruption
     */
    public Report verify(
            Start start,
            Optional<CheckpointCertificate> knownHead,
            Progress progress,
            Consumer<LedgerReader.VerifiedHead> onAudited) {
        Optional<LedgerReader.VerifiedHead> head = Optional.empty();
        try {
            ClusterConfig base = start.era().orElse(genesis);
            try {
                head = Optional.of(GenesisCheck.verifiedHead(reader, base, scheme));
            } catch (LedgerException e) {
                if (start.era().isEmpty()) {
                    throw e;
                }
                // An outdated copy ends before the saved era, and only the genesis can verify its head.
                base = genesis;
                head = Optional.of(GenesisCheck.verifiedHead(reader, base, scheme));
            }
            CheckpointCertificate newest = head.get().certificate();
            checkExtends(start, base, newest, start.audited(), "--resume");
            checkExtends(start, base, newest, knownHead, HeadAudit.KNOWN_HEAD);
            report(() -> startsAfterSeq = HeadAudit.ledgerStart(reader, genesis, scheme, newest));
            verifyEntries(start, base, newest, progress, onAudited);
        } catch (LedgerException e) {
            problems.add(e.problem());
        } catch (UncheckedIOException e) {
            problems.add(new LedgerException("", String.valueOf(e.getMessage()))
                    .because(LedgerException.Cause.UNREACHABLE)
                    .problem());
        }
        EntryRanges checked = intact;
        for (EntryRanges.Range range : certified.missingBelow(intact.end()).ranges()) {
            checked = checked.without(range.from(), range.to());
        }
        for (long entry : rejected) {
            checked = checked.without(entry, entry + 1);
        }
        problems.sort(Comparator.comparingLong(LedgerException.Problem::entry));
        return new Report(
                head,
                lastEntry,
                checked,
                startsAfterSeq,
                operations.sum(),
                uncheckedRequests.sum(),
                problems.stream().limit(PROBLEMS_MAX).toList());
    }

    private void checkExtends(
            Start start,
            ClusterConfig base,
            CheckpointCertificate newest,
            Optional<CheckpointCertificate> known,
            String name) {
        known.ifPresent(older -> report(() -> {
            ClusterConfig trusted = HeadFrames.era(older) < base.era().number() ? genesis : base;
            try {
                HeadAudit.checkExtends(reader, trusted, scheme, newest, older, name);
            } catch (LedgerException e) {
                if (e.problem().cause() == LedgerException.Cause.WRONG_HEAD && isSignedInSavedEra(older, start)) {
                    throw e.because(
                            LedgerException.Cause.ALTERED,
                            "The era that your last audit saved confirms the head, so the copy has different eras");
                }
                throw e;
            }
        }));
    }

    private boolean isSignedInSavedEra(CheckpointCertificate head, Start start) {
        return start.era()
                .filter(saved -> new Verifier(saved, scheme, 0).verify(head).isEmpty())
                .isPresent();
    }

    private void verifyEntries(
            Start start,
            ClusterConfig base,
            CheckpointCertificate newest,
            Progress progress,
            Consumer<LedgerReader.VerifiedHead> onAudited) {
        long size = HeadFrames.tree(newest).size();
        long wanted = Math.min(size, start.entry());
        if (start.firstEntry() > size) {
            problems.add(LedgerException.inIndex(size, -1, "the copy ends before entry " + start.firstEntry())
                    .because(LedgerException.Cause.OUTDATED)
                    .problem());
        }
        long pruned = Math.min(size, LedgerReader.await(reader.pruned()));
        if (pruned > wanted) {
            problems.add(LedgerException.pruned(wanted, pruned).problem());
        }
        long first = Math.max(wanted, pruned);
        LedgerScan scan = new LedgerScan(reader, (records, bodies) -> {
            checkBodies(records, bodies);
            long end = records.get(records.size() - 1).index() + 1;
            progress.onProgress(end - first, size - first, bytes);
            takeResumePoint(end, newest)
                    .filter(head -> head.tree().size() > first)
                    .ifPresent(onAudited);
        });
        // The preceding record is read too, so that the order is also checked between two audits.
        long from = first > pruned ? first - 1 : first;
        HeadAudit heads = new HeadAudit(reader, base, scheme, newest, this::report);
        LedgerFrontier frontier = LedgerFrontier.EMPTY;
        long rebuiltFrom = 0;
        SegmentFiles next = null;
        for (; from < size && problems.size() < PROBLEMS_MAX; from = LedgerLayout.segmentEnd(from)) {
            long to = Math.min(size, LedgerLayout.segmentEnd(from));
            SegmentFiles files = next == null ? read(from, size) : next;
            next = to < size ? read(to, size) : null;
            List<IndexRecord> records = new ArrayList<>();
            try {
                if (frontier.size() != from) {
                    // The audit starts here, or follows a fault. The heads will show whether the stored hashes are
                    // correct.
                    frontier = LedgerReader.await(reader.frontier(from));
                    rebuiltFrom = from;
                }
                Bytes index = LedgerReader.await(files.index());
                heads.startSegment(frontier, files.heads());
                while (frontier.size() < to) {
                    frontier = LedgerReader.checkRecord(index, from, frontier, records::add);
                    checkEra(records.get(records.size() - 1), first);
                    checkOrder(records.get(records.size() - 1), heads.matchedSeq());
                    heads.onEntry(frontier, files.heads());
                    heads.matchedStoredHead().ifPresent(this::addResumePoint);
                }
                heads.endSegment(files.heads());
            } catch (LedgerException e) {
                if (e.problem().cause() == LedgerException.Cause.WRONG_GENESIS) {
                    throw e;
                }
                problems.add(e.problem());
            }
            certified = certified.with(rebuiltFrom, heads.matchedSize());
            scan.add(records.stream().filter(record -> record.index() >= first).toList());
        }
        scan.finish();
    }

    private SegmentFiles read(long from, long size) {
        return new SegmentFiles(
                reader.index(from, Math.min(size, LedgerLayout.segmentEnd(from))), new StoredHeads(reader, from));
    }

    private void addResumePoint(LedgerReader.VerifiedHead head) {
        if (resumePoints.isEmpty()
                || head.tree().size() >= resumePoints.getLast().tree().size() + RESUME_ENTRIES_MIN) {
            resumePoints.add(head);
        }
    }

    /** Returns the last remembered head within the first {@code size} entries, if the audit has found no problem yet. */
    private Optional<LedgerReader.VerifiedHead> takeResumePoint(long size, CheckpointCertificate newest) {
        LedgerReader.VerifiedHead last = null;
        while (!resumePoints.isEmpty() && resumePoints.element().tree().size() <= size) {
            last = resumePoints.remove();
        }
        try {
            // Retired keys can sign a different start of the history, which must not become the auditor's head.
            return Optional.ofNullable(last)
                    .filter(head -> problems.isEmpty()
                            && head.certificate().seq() < newest.seq()
                            && LedgerReader.await(reader.continues(head.certificate(), newest)));
        } catch (LedgerException e) {
            // The audit reports this fault when it reaches its place.
            return Optional.empty();
        }
    }

    private void checkEra(IndexRecord record, long first) {
        long seq = record.entry().seq();
        if (record.index() >= first && seq <= genesis.era().base().seq()) {
            throw GenesisCheck.laterEra(genesis);
        } else if (record.index() == 0 && startsAfterSeq == 0 && seq > FIRST_SEQ_MAX) {
            startsAfterSeq = seq - 1;
        }
    }

    private void checkOrder(IndexRecord record, long certifiedSeq) {
        LedgerEntry entry = record.entry();
        if (lastEntry
                .filter(last -> last.seq() >= entry.seq() || last.timeMillis() > entry.timeMillis())
                .isPresent()) {
            reject(LedgerException.inIndex(record.index(), entry.seq(), "the entry is out of order")
                    .problem());
        } else if (entry.seq() <= certifiedSeq && omittingSeq != certifiedSeq) {
            omittingSeq = certifiedSeq;
            reject(LedgerException.inIndex(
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
                        if (body.repair()
                                .filter(repair -> !repair.isSigned(genesis.clusterId(), scheme))
                                .isPresent()) {
                            throw records.get(i).invalidBody("the repair has an invalid signature");
                        }
                        return IntStream.range(0, body.batch().requests().size())
                                .mapToObj(position -> new BatchRequest(records.get(i), body.batch(), position));
                    } catch (LedgerException e) {
                        faults[i] = e;
                        return Stream.empty();
                    }
                })
                .toList();
        intact = intact.with(records.get(0).index(), records.get(0).index() + records.size());
        for (int i = 0; i < faults.length; i++) {
            LedgerException first = faults[i];
            int start = i;
            while (first != null && i + 1 < faults.length && faults[i + 1] != null) {
                i++;
            }
            if (first != null) {
                problems.add(first.problem().repeatedUntil(records.get(i).index()));
                intact = intact.without(
                        records.get(start).index(), records.get(i).index() + 1);
            }
        }
        requests.parallelStream().forEach(this::checkSignature);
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
            reject(request.record()
                    .invalidBody("the request of " + client + " is not signed with the key in the "
                            + (listed ? "batch" : "genesis"))
                    .problem());
        }
    }

    private void reject(LedgerException.Problem problem) {
        rejected.add(problem.entry());
        if (problems.size() < PROBLEMS_MAX) {
            problems.add(problem);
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
