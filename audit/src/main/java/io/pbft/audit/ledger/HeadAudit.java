package io.pbft.audit.ledger;

import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.EntryRanges;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerException.Cause;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.StoredHeads;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Compares the tree that {@link LedgerVerifier} rebuilds with every signed root: the stored heads, the era boundaries
 * and the newest head. The heads locate a forgery whose hashes were all recomputed.
 */
public final class HeadAudit {
    /** The name of the auditor's head in a problem. */
    static final String KNOWN_HEAD = "--head";

    private record Transition(ClusterConfig next, CheckpointCertificate boundary) {}

    private final LedgerReader reader;
    private final SignatureScheme scheme;
    private final CheckpointCertificate newest;
    private final Consumer<Runnable> report;

    private ClusterConfig era;
    private final Deque<Transition> transitions = new ArrayDeque<>();
    private final long firstEra;
    private long lastSeq;

    /** The size of the last tree that matched a head, and whether a later tree has not. */
    private long matched;

    private boolean differs;

    private long matchedSeq;

    /** The newest stored head that matched. */
    private Optional<LedgerReader.VerifiedHead> matchedStored = Optional.empty();

    /** Creates an audit that runs each independent check through {@code report}. */
    HeadAudit(
            LedgerReader reader,
            ClusterConfig genesis,
            SignatureScheme scheme,
            CheckpointCertificate newest,
            Consumer<Runnable> report) {
        this.reader = reader;
        this.era = genesis;
        this.firstEra = genesis.era().number();
        this.scheme = scheme;
        this.newest = newest;
        this.report = report;
    }

    /**
     * Checks that a copy with the verified head {@code newest} extends a head that the auditor trusts.
     *
     * @throws LedgerException if it does not
     */
    public static void checkExtends(
            LedgerReader reader,
            ClusterConfig genesis,
            SignatureScheme scheme,
            CheckpointCertificate newest,
            CheckpointCertificate known) {
        checkExtends(reader, genesis, scheme, newest, known, KNOWN_HEAD);
    }

    public static void checkExtends(
            LedgerReader reader,
            ClusterConfig genesis,
            SignatureScheme scheme,
            CheckpointCertificate newest,
            CheckpointCertificate known,
            String name) {
        long knownEra = HeadFrames.era(known);
        ClusterConfig signers = null;
        if (knownEra >= genesis.era().number() && knownEra <= HeadFrames.era(newest)) {
            signers = LedgerReader.await(reader.newestEra(genesis, scheme, knownEra));
            try {
                HeadFrames.verify(known, signers, scheme, name, 0);
            } catch (LedgerException e) {
                throw e.because(Cause.WRONG_HEAD);
            }
        }
        long size = HeadFrames.tree(newest).size();
        long knownSize = HeadFrames.tree(known).size();
        if (size < knownSize && newest.seq() < known.seq()) {
            throw LedgerException.inIndex(
                            size,
                            -1,
                            "the copy is truncated or outdated: its head is at sequence number " + newest.seq()
                                    + ", and it lacks " + new EntryRanges.Range(size, knownSize) + " of the head at "
                                    + known.seq())
                    .because(Cause.OUTDATED);
        }
        if (signers == null && !startsWith(reader, HeadFrames.tree(newest), HeadFrames.tree(known))) {
            // Nothing shows that the head belongs to this cluster.
            throw new LedgerException(name, "the copy has a different history, without the head's era " + knownEra)
                    .because(Cause.WRONG_HEAD);
        }
        // Retired keys can sign a continuation of an earlier era. Even without entries, it would replace a saved head.
        if ((size > knownSize && newest.seq() <= known.seq())
                || (newest.seq() >= known.seq() && HeadFrames.era(newest) < HeadFrames.era(known))) {
            throw new LedgerException(
                    LedgerLayout.HEAD,
                    0,
                    knownSize,
                    newest.seq(),
                    "the head continues the given head, but precedes it in era or sequence number, so it is forged");
        }
        if (signers != null) {
            long end = knownEra == HeadFrames.era(newest)
                    ? Math.max(known.seq(), newest.seq())
                    : LedgerReader.await(reader.newestEra(signers, scheme, knownEra + 1))
                            .era()
                            .base()
                            .seq();
            if (known.seq() > end
                    || known.boundary().filter(boundary -> boundary.seq() < end).isPresent()) {
                throw new LedgerException(
                        name,
                        0,
                        knownSize,
                        known.seq(),
                        "the copy has a different history, in which era " + knownEra + " ends elsewhere");
            }
        }
        if (!LedgerReader.await(reader.continues(known, newest))
                || (known.seq() == newest.seq() && !known.state().equals(newest.state()))) {
            throw new LedgerException(
                    name, 0, knownSize, known.seq(), "the copy has a different history at or before this entry");
        }
    }

    private static boolean startsWith(LedgerReader reader, LedgerHead tree, LedgerHead prefix) {
        return prefix.size() >= tree.size()
                ? prefix.equals(tree)
                : LedgerReader.await(reader.verifiedFrontier(prefix.size(), tree))
                        .head()
                        .equals(prefix);
    }

    /** Returns the sequence number after which the ledger starts, which is 0 unless it was enabled in a later era. */
    static long ledgerStart(
            LedgerReader reader, ClusterConfig genesis, SignatureScheme scheme, CheckpointCertificate head) {
        ClusterConfig first = genesis;
        while (!first.parameters().hasLedger() && first.era().number() < HeadFrames.era(head)) {
            first = LedgerReader.await(
                    reader.newestEra(first, scheme, first.era().number() + 1));
        }
        long start = first.era().base().seq();
        LedgerHead tree = HeadFrames.tree(head);
        if (start == 0 || !genesis.parameters().hasLedger() || tree.size() == 0) {
            return start;
        }
        // The auditor has passed the configuration of a later era, and the ledger may be older than that era.
        return reader.verifiedRecords(0, 1, tree)
                .thenApply(records -> records.get(0).entry().seq() > start ? start : 0L)
                .exceptionally(failure -> 0L)
                .join();
    }

    /** Skips the stored heads before {@code frontier}, if the audit starts within their segment. */
    void startSegment(LedgerFrontier frontier, StoredHeads stored) {
        while (frontier.size() % LedgerLayout.SEGMENT_ENTRIES > 0
                && stored.hasNext()
                && HeadFrames.tree(stored.peek().certificate()).size() <= frontier.size()) {
            stored.next();
        }
        if (frontier.size() == 0) {
            onEntry(frontier, stored);
        }
    }

    /** Checks the heads that have the size of {@code frontier}. */
    void onEntry(LedgerFrontier frontier, StoredHeads stored) {
        while (lastSeq < newest.seq()
                && stored.hasNext()
                && HeadFrames.tree(stored.peek().certificate()).size() <= frontier.size()) {
            HeadFrames.StoredHead head = stored.next();
            report.accept(() -> checkStored(head, frontier));
        }
        crossBoundaries(frontier, HeadFrames.era(newest));
        compare(newest, frontier, LedgerLayout.HEAD);
    }

    /** Returns the size of the largest tree that matched a signed root. */
    long matchedSize() {
        return matched;
    }

    Optional<LedgerReader.VerifiedHead> matchedStoredHead() {
        return matchedStored;
    }

    /** Returns the highest sequence number of a head that matched. All further entries must come after it. */
    long matchedSeq() {
        return matchedSeq;
    }

    /** Reports the rest of the file, unless it follows the newest head, where a live copy may be appending. */
    void endSegment(StoredHeads stored) {
        // The file may lack the newest head if that head adds no entries. See HeadLog.
        if (lastSeq < newest.seq() && !(matched == HeadFrames.tree(newest).size() && followsNewest(stored))) {
            stored.remainder().ifPresent(fault -> {
                throw fault;
            });
        }
    }

    private boolean followsNewest(StoredHeads stored) {
        return stored.hasNext() && stored.peek().certificate().seq() > newest.seq();
    }

    private void checkStored(HeadFrames.StoredHead stored, LedgerFrontier frontier) {
        CheckpointCertificate head = stored.certificate();
        String file = LedgerLayout.headsFile(Math.max(0, frontier.size() - 1));
        if (HeadFrames.era(head) < firstEra && head.seq() <= era.era().base().seq()) {
            // The audit continues from a later era, whose keys cannot verify this head.
            return;
        }
        if (head.seq() <= lastSeq || HeadFrames.tree(head).size() != frontier.size()) {
            throw new LedgerException(file, stored.offset(), -1, head.seq(), "the head is out of order");
        }
        crossBoundaries(frontier, Math.min(HeadFrames.era(head), HeadFrames.era(newest)));
        HeadFrames.verify(head, era, scheme, file, stored.offset());
        lastSeq = head.seq();
        compare(head, frontier, file);
        if (!differs) {
            matchedStored = Optional.of(new LedgerReader.VerifiedHead(era, head));
        }
    }

    /** Enters the eras up to {@code untilEra} that begin with or before the entry after {@code frontier}. */
    private void crossBoundaries(LedgerFrontier frontier, long untilEra) {
        while (era.era().number() < untilEra) {
            if (transitions.isEmpty()) {
                LedgerReader.await(reader.nextEras(
                        era,
                        scheme,
                        HeadFrames.era(newest),
                        (next, proof) -> transitions.add(
                                new Transition(next, proof.proofs().get(0).border()))));
            }
            CheckpointCertificate boundary = transitions.element().boundary();
            long size = HeadFrames.tree(boundary).size();
            String name = LedgerLayout.eraFile(era.era().number() + 1);
            if (size > HeadFrames.tree(newest).size()) {
                throw new LedgerException(name, "the era boundary has more entries than the newest head");
            }
            if (size > frontier.size()) {
                return;
            }
            era = transitions.remove().next();
            compare(boundary, frontier, name);
        }
    }

    /** Compares a head of the same size. Only the first difference is reported, because all later roots differ too. */
    private void compare(CheckpointCertificate head, LedgerFrontier frontier, String place) {
        LedgerHead tree = HeadFrames.tree(head);
        if (tree.size() != frontier.size() || differs) {
            return;
        }
        differs = !tree.equals(frontier.head());
        if (!differs) {
            matched = tree.size();
            matchedSeq = Math.max(matchedSeq, head.seq());
            return;
        }
        long from = matched == tree.size() ? 0 : matched;
        report.accept(() -> {
            throw LedgerException.inIndex(
                    from,
                    -1,
                    "the history differs from the head at sequence number " + head.seq() + " in " + place + ", within "
                            + new EntryRanges.Range(from, tree.size()));
        });
    }
}
