package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;

/**
 * Compares the tree that {@link LedgerVerifier} rebuilds with every signed root: the stored heads, the era boundaries
 * and the newest head. The heads locate a forgery whose hashes were all recomputed.
 */
public final class HeadAudit {
    /** The name of the auditor's head in a problem. */
    private static final String KNOWN_HEAD = "--head";

    private record Transition(ClusterConfig next, CheckpointCertificate boundary) {}

    private final LedgerReader reader;
    private final SignatureScheme scheme;
    private final CheckpointCertificate newest;
    private final Consumer<Runnable> report;

    private ClusterConfig era;
    private final Deque<Transition> transitions = new ArrayDeque<>();
    private final Deque<HeadFrames.StoredHead> stored = new ArrayDeque<>();
    private String file = "";
    private int malformedFrom = -1;
    private long lastSeq;

    /** The size of the last tree that matched a head, and whether a later tree has not. */
    private long matched;

    private boolean differs;

    private long matchedSeq;

    /** Creates an audit that runs each independent check through {@code report}. */
    HeadAudit(
            LedgerReader reader,
            ClusterConfig genesis,
            SignatureScheme scheme,
            CheckpointCertificate newest,
            Consumer<Runnable> report) {
        this.reader = reader;
        this.era = genesis;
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
        long size = HeadFrames.tree(newest).size();
        long knownSize = HeadFrames.tree(known).size();
        if (size < knownSize) {
            throw LedgerException.inIndex(
                    size,
                    -1,
                    "the copy is truncated or outdated: its head is at sequence number " + newest.seq()
                            + ", and it lacks " + new EntryRanges.Range(size, knownSize) + " of the head at "
                            + known.seq());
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
        long knownEra = HeadFrames.era(known);
        if (knownEra >= genesis.era().number() && knownEra <= HeadFrames.era(newest)) {
            ClusterConfig signers = LedgerReader.await(reader.newestEra(genesis, scheme, knownEra));
            HeadFrames.verify(known, signers, scheme, KNOWN_HEAD, 0);
            long end = knownEra == HeadFrames.era(newest)
                    ? Math.max(known.seq(), newest.seq())
                    : LedgerReader.await(reader.newestEra(signers, scheme, knownEra + 1))
                            .era()
                            .base()
                            .seq();
            if (known.seq() > end
                    || known.boundary().filter(boundary -> boundary.seq() < end).isPresent()) {
                throw new LedgerException(
                        KNOWN_HEAD,
                        0,
                        knownSize,
                        known.seq(),
                        "the copy has a different history, in which era " + knownEra + " ends elsewhere");
            }
        }
        if (!LedgerReader.await(reader.continues(known, newest))
                || (known.seq() == newest.seq() && !known.state().equals(newest.state()))) {
            throw new LedgerException(
                    KNOWN_HEAD, 0, knownSize, known.seq(), "the copy has a different history at or before this entry");
        }
    }

    void startSegment(LedgerFrontier frontier, Bytes heads) {
        file = LedgerLayout.headsFile(frontier.size());
        stored.clear();
        stored.addAll(HeadFrames.decodeAll(heads));
        int end = stored.isEmpty() ? 0 : stored.getLast().end();
        malformedFrom = end < heads.size() ? end : -1;
        if (frontier.size() == 0) {
            onEntry(frontier);
        }
    }

    /** Checks the heads that have the size of {@code frontier}. */
    void onEntry(LedgerFrontier frontier) {
        while (!stored.isEmpty()
                && lastSeq < newest.seq()
                && HeadFrames.tree(stored.element().certificate()).size() <= frontier.size()) {
            HeadFrames.StoredHead head = stored.remove();
            report.accept(() -> checkStored(head, frontier));
        }
        crossBoundaries(frontier, HeadFrames.era(newest));
        compare(newest, frontier, LedgerLayout.HEAD);
    }

    /** Returns the highest sequence number of a head that matched. All further entries must come after it. */
    long matchedSeq() {
        return matchedSeq;
    }

    /** Reports the rest of the file, unless it follows the newest head, where a live copy may be appending. */
    void endSegment() {
        if (lastSeq < newest.seq() && (!stored.isEmpty() || malformedFrom >= 0)) {
            int offset = stored.isEmpty() ? malformedFrom : stored.element().offset();
            throw new LedgerException(file, offset, -1, -1, "the head is malformed or in the wrong place");
        }
    }

    private void checkStored(HeadFrames.StoredHead stored, LedgerFrontier frontier) {
        CheckpointCertificate head = stored.certificate();
        if (head.seq() <= lastSeq || HeadFrames.tree(head).size() != frontier.size()) {
            throw new LedgerException(file, stored.offset(), -1, head.seq(), "the head is out of order");
        }
        crossBoundaries(frontier, Math.min(HeadFrames.era(head), HeadFrames.era(newest)));
        HeadFrames.verify(head, era, scheme, file, stored.offset());
        lastSeq = head.seq();
        compare(head, frontier, file);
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
