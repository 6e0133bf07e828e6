package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The log entry for one sequence number in the window. Its transitions halt the replica if their preconditions do not
 * hold, for example before a second vote in one view. Not thread-safe.
 */
public final class Slot {
    /** The view value for a vote that was never sent. */
    public static final long NO_VIEW = -1;

    private static final long NOT_ARCHIVED = -1;

    public final long seq;
    public final VoteTable<Prepare> prepares = new VoteTable<>();
    public final VoteTable<Commit> commits = new VoteTable<>();

    /** The most recently accepted PRE-PREPARE. It is valid only in its own view. */
    private @Nullable Signed<PrePrepare> acceptedPrePrepare;

    /**
     * The digest of a batch that was proposed but not accepted. It can still be executed if a commit certificate
     * arrives.
     */
    private @Nullable Digest unacceptedDigest;

    private @Nullable PreparedCertificate preparedCertificate;
    private @Nullable CommitCertificate commitCertificate;

    /**
     * The batches of the accepted and unaccepted PRE-PREPAREs and the two certificates, by digest. The committed batch
     * is removed when it is archived.
     */
    private final TreeMap<Digest, Batch> batches = new TreeMap<>();

    /**
     * The bytes that the committed batch still counts in the log size after it is archived, or {@link #NOT_ARCHIVED}.
     */
    private long archivedBytes = NOT_ARCHIVED;

    /** The last view in which each peer was sent the accepted PRE-PREPARE as possible evidence. */
    private final TreeMap<Integer, Long> evidenceSentViews = new TreeMap<>();

    /** The highest view in which this replica may have sent a PREPARE or, as the primary, a PRE-PREPARE. */
    private long lastPrepareView = NO_VIEW;

    private long lastCommitView = NO_VIEW;
    private boolean abstained;

    private final LogSize logSize;
    private final DecisionArchive archive;

    Slot(long seq, LogSize logSize, DecisionArchive archive) {
        this.seq = seq;
        this.logSize = logSize;
        this.archive = archive;
    }

    public @Nullable Signed<PrePrepare> acceptedPrePrepare() {
        return acceptedPrePrepare;
    }

    /** Returns the PRE-PREPARE that was accepted in {@code view}, or null. */
    public @Nullable Signed<PrePrepare> prePrepareAcceptedIn(long view) {
        return acceptedPrePrepare != null && acceptedPrePrepare.statement().view() == view ? acceptedPrePrepare : null;
    }

    /** Combines an accepted PRE-PREPARE with its batch. */
    public ProposedBatch proposedBatch(Signed<PrePrepare> prePrepare) {
        Batch batch = batch(prePrepare.statement().digest());
        return new ProposedBatch(
                prePrepare, InvariantViolation.checkNotNull(batch, "an accepted batch is missing from the log"));
    }

    /** Returns the PRE-PREPARE of {@code view} that was accepted or is in the prepared certificate, or null. */
    public @Nullable Signed<PrePrepare> prePrepareIn(long view) {
        Signed<PrePrepare> here = prePrepareAcceptedIn(view);
        if (here != null) {
            return here;
        }
        return preparedCertificate != null && preparedCertificate.view() == view
                ? preparedCertificate.prePrepare()
                : null;
    }

    /** Returns the PREPAREs and then the COMMITs of {@code view}, each in ascending order of sender. */
    public List<Vote> votesIn(long view) {
        List<Vote> votes = new ArrayList<>();
        prepares.inView(view).forEach(vote -> votes.add(vote.statement()));
        commits.inView(view).forEach(vote -> votes.add(vote.statement()));
        return votes;
    }

    /**
     * Records that {@code replica} is sent the PRE-PREPARE of {@code view}, and returns whether this is the first time.
     */
    public boolean markPrePrepareForwarded(int replica, long view) {
        long last = evidenceSentViews.getOrDefault(replica, NO_VIEW);
        evidenceSentViews.put(replica, Math.max(last, view));
        return last < view;
    }

    /** Adds a PREPARE. Returns the sender's earlier PREPARE if the two conflict, and otherwise null. */
    public @Nullable Signed<Prepare> addPrepare(Signed<Prepare> vote) {
        checkSeq(vote.statement().seq());
        return prepares.add(vote);
    }

    /** Adds a COMMIT. Returns the sender's earlier COMMIT if the two conflict, and otherwise null. */
    public @Nullable Signed<Commit> addCommit(Signed<Commit> vote) {
        checkSeq(vote.statement().seq());
        return commits.add(vote);
    }

    private void checkSeq(long messageSeq) {
        InvariantViolation.check(messageSeq == seq, "a slot received a message for a different sequence number");
    }

    /** Returns whether this replica cannot have sent a PRE-PREPARE or PREPARE in {@code view} or a later view. */
    public boolean mayPrepareIn(long view) {
        return lastPrepareView < view;
    }

    public void recordPrePrepareSent(long view) {
        InvariantViolation.check(mayPrepareIn(view), "the primary tried to send a second PRE-PREPARE for a slot");
        lastPrepareView = view;
    }

    public void recordPrepareSent(long view) {
        InvariantViolation.check(
                prePrepareAcceptedIn(view) != null, "the replica tried to send a PREPARE without a PRE-PREPARE");
        InvariantViolation.check(mayPrepareIn(view), "the replica tried to send a second PREPARE for a slot");
        lastPrepareView = view;
    }

    /**
     * Records that this backup sends no PREPARE for the accepted PRE-PREPARE. A crash may have erased the record of an
     * earlier PREPARE for this slot and view, and a second one for a different batch would be equivocation.
     */
    public void abstain(long view) {
        InvariantViolation.check(
                prePrepareAcceptedIn(view) != null && !mayPrepareIn(view),
                "a backup abstained without a PRE-PREPARE, or although it could vote");
        abstained = true;
    }

    /**
     * Returns whether this backup sent no PREPARE for the accepted batch. A batch is normally journaled together with
     * the PREPARE, so it must then be journaled with the COMMIT instead.
     */
    public boolean hasAbstained() {
        return abstained;
    }

    /** Returns the highest view in which this replica sent a COMMIT, or {@link #NO_VIEW}. */
    public long lastCommitView() {
        return lastCommitView;
    }

    void recordCommitSent(PreparedCertificate certificate) {
        InvariantViolation.check(
                certificate.prePrepare().equals(acceptedPrePrepare),
                "the replica tried to send a COMMIT for a PRE-PREPARE that it did not accept");
        InvariantViolation.check(
                lastCommitView < certificate.view(), "the replica tried to send a second COMMIT for a slot");
        markPrepared(certificate);
        lastCommitView = certificate.view();
    }

    /** Records that an earlier process may have sent a PRE-PREPARE or PREPARE in {@code view}. */
    void restorePrepareView(long view) {
        lastPrepareView = Math.max(lastPrepareView, view);
    }

    /** Records that an earlier process sent a COMMIT in {@code view}. */
    void restoreCommitView(long view) {
        lastCommitView = Math.max(lastCommitView, view);
    }

    public void accept(ProposedBatch proposed) {
        checkSeq(proposed.prePrepare().statement().seq());
        acceptedPrePrepare = proposed.prePrepare();
        abstained = false;
        storeBatch(proposed.prePrepare().statement().digest(), proposed.batch());
        dropUnreferencedBatches();
    }

    /** Stores the batch of a PRE-PREPARE that this replica did not accept, to avoid fetching it if the peers commit it. */
    public void storeUnacceptedBatch(Digest digest, Batch batch) {
        unacceptedDigest = digest;
        storeBatch(digest, batch);
        dropUnreferencedBatches();
    }

    public @Nullable PreparedCertificate preparedCertificate() {
        return preparedCertificate;
    }

    /** Keeps the certificate with the highest view, which a VIEW-CHANGE must report (OSDI'99, section 4.4). */
    void markPrepared(PreparedCertificate certificate) {
        checkSeq(certificate.seq());
        if (preparedCertificate == null || preparedCertificate.view() < certificate.view()) {
            preparedCertificate = certificate;
            dropUnreferencedBatches();
        }
    }

    public @Nullable CommitCertificate commitCertificate() {
        return commitCertificate;
    }

    public void markCommitted(CommitCertificate certificate) {
        checkSeq(certificate.seq());
        InvariantViolation.check(commitCertificate == null, "a sequence number was committed twice");
        commitCertificate = certificate;
        dropUnreferencedBatches();
    }

    /** Returns a batch, or null. An archived batch must be decoded, so prefer {@link #hasBatch} to test for presence. */
    public @Nullable Batch batch(Digest digest) {
        if (isArchived(digest)) {
            return InvariantViolation.checkNotNull(
                            archive.decision(seq), "a decision above the low water mark is missing from the archive")
                    .batch();
        }
        return batches.get(digest);
    }

    public boolean hasBatch(Digest digest) {
        return isArchived(digest) || batches.containsKey(digest);
    }

    /** Removes the digests of this slot's batches from {@code digests}. */
    void removeHeldDigestsFrom(Set<Digest> digests) {
        digests.removeIf(this::hasBatch);
    }

    /** Stores a batch if a PRE-PREPARE or certificate in this slot refers to it, and returns whether one does. */
    public boolean offerBatch(Digest digest, Batch batch) {
        if (!isReferenced(digest)) {
            return false;
        }
        storeBatch(digest, batch);
        return true;
    }

    /** Returns the committed batch if both its certificate and its contents are available, and otherwise null. */
    public @Nullable Batch executableBatch() {
        return commitCertificate == null ? null : batch(commitCertificate.digest());
    }

    /** Returns whether {@link #executableBatch} would return a batch. */
    public boolean isExecutable() {
        return commitCertificate != null && hasBatch(commitCertificate.digest());
    }

    /**
     * Moves the committed batch to the archive, unless it is missing or already archived. It is rarely read afterwards,
     * and its objects would only burden the garbage collector.
     */
    void archiveCommittedBatch() {
        Batch batch = commitCertificate == null ? null : batches.remove(commitCertificate.digest());
        if (commitCertificate != null && batch != null) {
            archive.add(new Decision(commitCertificate, batch));
            archivedBytes = LogSize.batchBytes(batch);
        }
    }

    private boolean isArchived(Digest digest) {
        return archivedBytes != NOT_ARCHIVED
                && commitCertificate != null
                && commitCertificate.digest().equals(digest);
    }

    private boolean isReferenced(Digest digest) {
        return (unacceptedDigest != null && unacceptedDigest.equals(digest))
                || (acceptedPrePrepare != null
                        && acceptedPrePrepare.statement().digest().equals(digest))
                || (preparedCertificate != null && preparedCertificate.digest().equals(digest))
                || (commitCertificate != null && commitCertificate.digest().equals(digest));
    }

    private void storeBatch(Digest digest, Batch batch) {
        if (!hasBatch(digest)) {
            batches.put(digest, batch);
            logSize.add(batch);
        }
    }

    private void dropUnreferencedBatches() {
        batches.entrySet().removeIf(entry -> {
            boolean dropped = !isReferenced(entry.getKey());
            if (dropped) {
                logSize.remove(LogSize.batchBytes(entry.getValue()));
            }
            return dropped;
        });
    }

    /**
     * Discards the PRE-PREPAREs of earlier views when {@code view} starts. A batch that prepared or committed is retained
     * for its certificate.
     */
    void discardPrePreparesBefore(long view) {
        if (acceptedPrePrepare != null && acceptedPrePrepare.statement().view() < view) {
            acceptedPrePrepare = null;
        }
        unacceptedDigest = null;
        dropUnreferencedBatches();
    }

    /** Releases this slot's bytes from the log size when the window moves past it. */
    void releaseLogBytes() {
        logSize.remove(bytes());
    }

    /** Returns the bytes that this slot contributes to the log size. */
    long bytes() {
        long bytes = Math.max(0, archivedBytes);
        for (Batch batch : batches.values()) {
            bytes += LogSize.batchBytes(batch);
        }
        return bytes;
    }
}
