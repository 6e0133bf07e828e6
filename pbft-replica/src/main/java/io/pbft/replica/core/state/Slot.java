package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** What a replica knows of one sequence number of its window. NOT thread-safe. */
public final class Slot {
    /** The view of a promise that was never made. */
    public static final long NEVER = -1;

    private static final long NOT_ARCHIVED = -1;

    public final long seq;
    public final VoteTable<Prepare> prepares = new VoteTable<>();
    public final VoteTable<Commit> commits = new VoteTable<>();

    /** The PRE-PREPARE accepted last; it counts only in its own view. */
    private @Nullable Signed<PrePrepare> accepted;

    /** The digest of a batch that was proposed but not accepted; one commit certificate makes it good. */
    private @Nullable Digest spare;

    private @Nullable PreparedCertificate prepared;
    private @Nullable CommitCertificate committed;

    /**
     * Batches by digest: of the accepted proposal, the prepared certificate and the commit certificate, no others. Without that
     * of the commit certificate once the archive has it.
     */
    private final TreeMap<Digest, Batch> batches = new TreeMap<>();

    /** What the committed batch counts in the log's size, once it is in the archive; before that {@link #NOT_ARCHIVED}. */
    private long archivedBytes = NOT_ARCHIVED;

    /** To whom the PRE-PREPARE accepted here was shown, and in which view last. */
    private final TreeMap<Integer, Long> shown = new TreeMap<>();

    /** The highest view in which this replica promised a PREPARE (or, as primary, a PRE-PREPARE), and a COMMIT. */
    public long agreedView = NEVER;

    public long commitView = NEVER;

    /** Whether the batch accepted here is not in the journal, since this replica gave no vote for it. */
    public boolean acceptedOnly;

    /** Requests of the accepted batch, from its first on, that were found to be settled. */
    public int settledRequests;

    private final LogSize logSize;
    private final DecisionArchive archive;

    Slot(long seq, LogSize logSize, DecisionArchive archive) {
        this.seq = seq;
        this.logSize = logSize;
        this.archive = archive;
    }

    public @Nullable Signed<PrePrepare> accepted() {
        return accepted;
    }

    /** The PRE-PREPARE accepted in {@code view}, or null. */
    public @Nullable Signed<PrePrepare> acceptedIn(long view) {
        return accepted != null && accepted.statement().view() == view ? accepted : null;
    }

    /** An accepted PRE-PREPARE with its batch. */
    public Proposal proposal(Signed<PrePrepare> prePrepare) {
        Batch batch = batch(prePrepare.statement().digest());
        return new Proposal(prePrepare, InvariantViolation.present(batch, "what was accepted is here"));
    }

    /** The PRE-PREPARE of {@code view} that this replica accepted or knows to be prepared, or null. */
    public @Nullable Signed<PrePrepare> prePrepareIn(long view) {
        Signed<PrePrepare> here = acceptedIn(view);
        if (here != null) {
            return here;
        }
        return prepared != null && prepared.view() == view ? prepared.prePrepare() : null;
    }

    /** All votes of {@code view}, PREPAREs first, each in ascending order of their sender. */
    public List<Vote> votesIn(long view) {
        List<Vote> votes = new ArrayList<>();
        prepares.in(view).forEach(vote -> votes.add(vote.statement()));
        commits.in(view).forEach(vote -> votes.add(vote.statement()));
        return votes;
    }

    /** Whether {@code replica} was not shown this slot's PRE-PREPARE of {@code view} yet; from now on it was. */
    public boolean showsFirst(int replica, long view) {
        long last = shown.getOrDefault(replica, NEVER);
        shown.put(replica, Math.max(last, view));
        return last < view;
    }

    public void accept(Proposal proposal) {
        accepted = proposal.prePrepare();
        settledRequests = 0;
        put(proposal.prePrepare().statement().digest(), proposal.batch());
        dropOtherBatches();
    }

    /** Keeps the content of a proposal that is not vouched for here, lest it must be fetched when the others commit it. */
    public void keepSpare(Digest digest, Batch batch) {
        spare = digest;
        put(digest, batch);
        dropOtherBatches();
    }

    public @Nullable PreparedCertificate prepared() {
        return prepared;
    }

    /** Keeps the certificate of the highest view (OSDI'99, section 4.4: what VIEW-CHANGE shows). */
    public void prepared(PreparedCertificate certificate) {
        if (prepared == null || prepared.view() < certificate.view()) {
            prepared = certificate;
            dropOtherBatches();
        }
    }

    public @Nullable CommitCertificate committed() {
        return committed;
    }

    public void committed(CommitCertificate certificate) {
        InvariantViolation.check(committed == null, "a sequence number commits once");
        committed = certificate;
        dropOtherBatches();
    }

    /** What is in the archive costs its decoding: {@link #has} does not. */
    public @Nullable Batch batch(Digest digest) {
        if (isArchived(digest)) {
            return InvariantViolation.present(
                            archive.decision(seq), "the archive has what is above the stable checkpoint")
                    .batch();
        }
        return batches.get(digest);
    }

    public boolean has(Digest digest) {
        return isArchived(digest) || batches.containsKey(digest);
    }

    /** Takes away the digests of the batches that are here. */
    void forgetHeld(Set<Digest> digests) {
        digests.removeIf(this::has);
    }

    /** Takes a batch that something here waits for. */
    public boolean offer(Digest digest, Batch batch) {
        if (!wanted(digest)) {
            return false;
        }
        put(digest, batch);
        return true;
    }

    /** The committed batch once both its proof and its content are here. */
    public @Nullable Batch executable() {
        return committed == null ? null : batch(committed.digest());
    }

    /** Whether {@link #executable} has one. */
    public boolean isExecutable() {
        return committed != null && has(committed.digest());
    }

    /**
     * The committed batch goes into the archive, unless it is not here, or there already. From now on it is rarely read, and as
     * an object it would only be in the collector's way.
     */
    public void archive() {
        Batch batch = committed == null ? null : batches.remove(committed.digest());
        if (committed != null && batch != null) {
            archive.add(new Decision(committed, batch));
            archivedBytes = LogSize.bytes(batch);
        }
    }

    private boolean isArchived(Digest digest) {
        return archivedBytes != NOT_ARCHIVED
                && committed != null
                && committed.digest().equals(digest);
    }

    private boolean wanted(Digest digest) {
        return (spare != null && spare.equals(digest))
                || (accepted != null && accepted.statement().digest().equals(digest))
                || (prepared != null && prepared.digest().equals(digest))
                || (committed != null && committed.digest().equals(digest));
    }

    private void put(Digest digest, Batch batch) {
        if (!has(digest)) {
            batches.put(digest, batch);
            logSize.add(batch);
        }
    }

    private void dropOtherBatches() {
        batches.entrySet().removeIf(entry -> {
            boolean dropped = !wanted(entry.getKey());
            if (dropped) {
                logSize.remove(LogSize.bytes(entry.getValue()));
            }
            return dropped;
        });
    }

    /**
     * {@code view} has begun. What an earlier one proposed here and this one does not is forgotten: where it prepared, or
     * committed, it is kept for that.
     */
    public void viewBegan(long view) {
        if (accepted != null && accepted.statement().view() < view) {
            accepted = null;
            settledRequests = 0;
        }
        spare = null;
        dropOtherBatches();
    }

    /** The window moves past this slot. */
    public void leavesLog() {
        batches.values().forEach(batch -> logSize.remove(LogSize.bytes(batch)));
        logSize.remove(Math.max(0, archivedBytes));
    }
}
