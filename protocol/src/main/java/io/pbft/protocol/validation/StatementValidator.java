package io.pbft.protocol.validation;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.PackedOperations;
import io.pbft.protocol.message.client.Request;
import java.io.Serial;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Validates the structure of statements: the permitted signer, the view and sequence number, and the completeness of
 * certificates. It verifies no signatures, so a {@link Verifier} calls it before the expensive checks. Methods throw
 * {@link ValidationFailure}. Thread-safe.
 */
public final class StatementValidator {
    /** Aborts a check, without a stack trace. The verifier converts it to a {@link VerifierResult.Rejected}. */
    public static final class ValidationFailure extends RuntimeException {
        @Serial
        private static final long serialVersionUID = 1L;

        private final transient VerifierResult.Rejected verdict;

        public ValidationFailure(Rejection reason, String detail) {
            super(detail, null, false, false);
            this.verdict = new VerifierResult.Rejected(reason, detail);
        }

        public VerifierResult.Rejected verdict() {
            return verdict;
        }
    }

    /** Whether batches list the keys that signed their requests. */
    public enum BatchKeyPolicy {
        NEVER,
        ALWAYS,
        /** Batches may list keys. Only execution can determine whether they were required to. */
        OPTIONAL
    }

    private final VerifierContext context;
    private final IntPredicate isKnownClient;
    private final BatchKeyPolicy batchKeyPolicy;
    private final Quorum quorum;
    private final Era era;
    private final Members members;

    /** Creates a validator. The predicate {@code isKnownClient} tests whether a client ID exists. */
    public StatementValidator(VerifierContext context, IntPredicate isKnownClient, BatchKeyPolicy batchKeyPolicy) {
        this.batchKeyPolicy = batchKeyPolicy;
        this.context = context;
        this.isKnownClient = isKnownClient;
        this.quorum = context.quorum();
        this.era = context.era();
        this.members = era.members();
    }

    public boolean isKnownNode(NodeId node) {
        return node.isReplica() ? context.hasReplica(node.index()) : isKnownClient.test(node.index());
    }

    public void checkStatement(Statement statement) {
        switch (statement) {
            case Request request -> checkRequest(request);
            case Prepare prepare -> checkPrepare(prepare);
            case Commit commit -> checkVote(commit);
            case PrePrepare prePrepare -> checkPrePrepare(prePrepare);
            case ReplyRoot root -> checkReplyRoot(root);
            case OutcomeVote vote -> checkEra(vote, vote.era());
            case Checkpoint checkpoint -> checkCheckpoint(checkpoint);
            case ViewChange change -> checkViewChange(change);
            case NewView newView -> checkNewView(newView);
        }
        // Check the signer last, because a statement from a different era may legitimately come from a non-member.
        if (!isKnownNode(statement.signer())) {
            throw new ValidationFailure(Rejection.UNKNOWN_SIGNER, statement.type() + " by " + statement.signer());
        }
    }

    public void checkRequest(Request request) {
        if (!isKnownNode(request.signer())) {
            throw new ValidationFailure(Rejection.UNKNOWN_SIGNER, "REQUEST by " + request.signer());
        }
        PackedOperations operations = request.packedOperations();
        int count = operations.size();
        checkRange("operations", count, 1, Limits.REQUEST_OPERATIONS_MAX);
        checkRange("epoch", request.epoch(), 0, Long.MAX_VALUE);
        checkRange("lowest", request.lowestUnacked(), 1, Long.MAX_VALUE);
        checkRange("first", request.firstNumber(), request.lowestUnacked(), Long.MAX_VALUE - count);
        checkRange("replier", request.replier(), -1, replierIdMax());
        for (int i = 0; i < count; i++) {
            checkRange("bytes of an operation", operations.payloadBytes(i), 0, Limits.OPERATION_BYTES_MAX);
        }
        checkRange("bytes of the operations", operations.payloadBytes(), 0, Limits.REQUEST_BYTES_MAX);
    }

    /** A request can outlive its era, so it may name a replier that is no longer a member. */
    private long replierIdMax() {
        return (batchKeyPolicy == BatchKeyPolicy.NEVER ? quorum.replicas() : Limits.REPLICAS_MAX) - 1L;
    }

    private static void checkRange(String field, long value, long min, long max) {
        if (value < min || value > max) {
            throw new ValidationFailure(
                    Rejection.BAD_REQUEST, field + ": expected " + min + " to " + max + ", found " + value);
        }
    }

    /** Runs the batch checks that need no hashing. The caller checks the digest, duplicates and signatures. */
    public void checkBatch(Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        if (!batch.isNull() && batch.timeMillis() <= 0) {
            throw new ValidationFailure(
                    Rejection.BAD_BATCH, requests.size() + " requests with the time " + batch.timeMillis());
        }
        if (requests.size() > Limits.BATCH_REQUESTS_MAX || batch.operationCount() > Limits.BATCH_OPERATIONS_MAX) {
            throw new ValidationFailure(
                    Rejection.BAD_BATCH, requests.size() + " requests with " + batch.operationCount() + " operations");
        }
        boolean named = !batch.keys().isEmpty();
        if (!requests.isEmpty()
                && (named ? batchKeyPolicy == BatchKeyPolicy.NEVER : batchKeyPolicy == BatchKeyPolicy.ALWAYS)) {
            throw new ValidationFailure(
                    Rejection.BAD_BATCH,
                    requests.size() + " requests with " + batch.keys().size() + " keys");
        }
        long bytes = Long.BYTES + Integer.BYTES + (long) batch.keys().size() * PublicKey.SIZE;
        for (int i = 0; i < requests.size(); i++) {
            Signed<Request> request = requests.get(i);
            checkRequest(request.statement());
            bytes += Codec.encodedSize(request);
        }
        if (bytes > Limits.BATCH_BYTES_MAX) {
            throw new ValidationFailure(
                    Rejection.BAD_BATCH, "at most " + Limits.BATCH_BYTES_MAX + " bytes, found " + bytes);
        }
    }

    /** An outline must come directly from the primary, because only the primary tracks the requests a backup has. */
    public void checkOutline(NodeId from, Outline outline) {
        PrePrepare prePrepare = outline.prePrepare().statement();
        checkStatement(prePrepare);
        if (!from.equals(prePrepare.signer())) {
            throw new ValidationFailure(
                    Rejection.WRONG_SENDER, "an OUTLINE of " + prePrepare.signer() + " from " + from);
        }
        if (outline.omittedCount() != outline.omittedDigests().size()) {
            throw new ValidationFailure(
                    Rejection.BAD_BATCH,
                    outline.omittedDigests().size() + " digests for " + outline.omittedCount() + " requests");
        }
    }

    private void checkVote(Vote vote) {
        if (vote.view() >= 0) {
            checkEra(vote, Era.of(vote.view()));
        }
        if (!isKnownNode(vote.signer())) {
            throw new ValidationFailure(Rejection.UNKNOWN_SIGNER, vote.type() + " by " + vote.signer());
        }
        checkView(vote, vote.view(), 0);
        if (vote.seq() <= era.base().seq()) {
            throw new ValidationFailure(Rejection.BAD_SEQ, vote.type() + " for seq " + vote.seq());
        }
    }

    /** Checks that {@code view} is in this era and at least {@code later} views after the era's first view. */
    private void checkView(Statement statement, long view, int later) {
        if (view >= 0) {
            checkEra(statement, Era.of(view));
        }
        if (view < era.firstView() + later) {
            throw new ValidationFailure(Rejection.BAD_VIEW, statement.type() + " for view " + view);
        }
    }

    private void checkEra(Statement statement, long number) {
        if (number != era.number()) {
            throw new ValidationFailure(
                    Rejection.OTHER_ERA, statement.type() + " of era " + number + ", this is era " + era.number());
        }
    }

    public void checkPrePrepare(PrePrepare statement) {
        checkVote(statement);
        checkSignedByPrimary(statement, statement.view(), statement.replica());
    }

    private void checkSignedByPrimary(Statement statement, long view, int replica) {
        if (replica != members.primary(view)) {
            throw new ValidationFailure(
                    Rejection.NOT_BY_PRIMARY,
                    statement.type() + " by replica " + replica + ", primary of view " + view + " is replica "
                            + members.primary(view));
        }
    }

    // TOCS'02, section 4.3: 2f PREPAREs from different backups. The primary's PRE-PREPARE is its agreement.
    private void checkPrepare(Prepare statement) {
        checkVote(statement);
        if (statement.replica() == members.primary(statement.view())) {
            throw new ValidationFailure(
                    Rejection.PREPARE_BY_PRIMARY, "replica " + statement.replica() + " in view " + statement.view());
        }
    }

    private void checkCheckpoint(Checkpoint statement) {
        checkEra(statement, statement.era());
        if (!isKnownNode(statement.signer())) {
            throw new ValidationFailure(Rejection.UNKNOWN_SIGNER, "CHECKPOINT by " + statement.signer());
        }
        // The core checks the sequence number further, because the valid ones depend on its window.
        if (statement.seq() <= era.base().seq()) {
            throw new ValidationFailure(Rejection.BAD_SEQ, "CHECKPOINT at " + statement.seq());
        }
    }

    private void checkReplyRoot(ReplyRoot statement) {
        if (statement.view() < 0) {
            throw new ValidationFailure(Rejection.BAD_VIEW, statement.type() + " for view " + statement.view());
        }
        if (statement.leaves() < 1 || statement.leaves() > Limits.REPLY_LEAVES_MAX) {
            throw new ValidationFailure(Rejection.BAD_FIELD, "a tree of " + statement.leaves() + " leaves");
        }
    }

    // Certificates

    public void checkPrepared(PreparedCertificate certificate) {
        checkPrePrepare(certificate.prePrepare().statement());
        List<Signed<Prepare>> prepares = certificate.prepares();
        checkCount("PREPAREs of a certificate", prepares.size(), quorum.prepares());
        int previous = -1;
        for (int i = 0; i < prepares.size(); i++) {
            Prepare prepare = prepares.get(i).statement();
            checkPrepare(prepare);
            previous = checkAscending("PREPAREs of a certificate", previous, prepare.replica());
            checkVoteMatches(prepare, certificate.view(), certificate.seq(), certificate.digest());
        }
    }

    public void checkCommitted(CommitCertificate certificate) {
        List<Signed<Commit>> commits = certificate.commits();
        checkCount("COMMITs of a certificate", commits.size(), quorum.quorum());
        int previous = -1;
        for (int i = 0; i < commits.size(); i++) {
            Commit commit = commits.get(i).statement();
            checkVote(commit);
            previous = checkAscending("COMMITs of a certificate", previous, commit.replica());
            checkVoteMatches(commit, certificate.view(), certificate.seq(), certificate.digest());
        }
    }

    private static void checkVoteMatches(Vote vote, long view, long seq, Digest digest) {
        if (vote.view() != view || vote.seq() != seq || !vote.digest().equals(digest)) {
            throw new ValidationFailure(
                    Rejection.VOTE_MISMATCH, "certificate of (" + view + ", " + seq + ", " + digest + ") with " + vote);
        }
    }

    public void checkOutcomeCertificate(OutcomeCertificate certificate) {
        checkCount("OUTCOMEs of a certificate", certificate.votes().size(), quorum.quorum());
        int previous = -1;
        for (Signed<OutcomeVote> signed : certificate.votes()) {
            OutcomeVote vote = signed.statement();
            checkStatement(vote);
            previous = checkAscending("OUTCOMEs of a certificate", previous, vote.replica());
            if (vote.seq() != certificate.seq() || !vote.digest().equals(certificate.digest())) {
                throw new ValidationFailure(
                        Rejection.VOTE_MISMATCH,
                        "certificate of (" + certificate.seq() + ", " + certificate.digest() + ") with " + vote);
            }
        }
    }

    public void checkStable(CheckpointCertificate certificate) {
        if (certificate.seq() == era.base().seq()) {
            if (!certificate.equals(era.base())) {
                // This may be the proof that ended the previous era, which is still sent to lagging replicas.
                certificate.proof().stream()
                        .map(Signed::statement)
                        .limit(1)
                        .forEach(vote -> checkEra(vote, vote.era()));
                throw new ValidationFailure(
                        Rejection.BAD_GENESIS,
                        "a checkpoint at " + certificate.seq() + " with "
                                + (era.number() == 0 ? "a state" : "another state") + " or a proof");
            }
            return;
        }
        List<Signed<Checkpoint>> proof = certificate.proof();
        checkCount("CHECKPOINTs of a certificate", proof.size(), quorum.quorum());
        int previous = -1;
        for (int i = 0; i < proof.size(); i++) {
            Checkpoint vote = proof.get(i).statement();
            checkCheckpoint(vote);
            previous = checkAscending("CHECKPOINTs of a certificate", previous, vote.replica());
            if (vote.seq() != certificate.seq()
                    || !vote.state().equals(certificate.state())
                    || !vote.boundary().equals(certificate.boundary())
                    || !vote.ledger().equals(certificate.ledger())) {
                throw new ValidationFailure(
                        Rejection.VOTE_MISMATCH,
                        "certificate of (" + certificate.seq() + ", " + certificate.state() + ") with " + vote);
            }
        }
    }

    /** Checks that a link leads from this era to the next. The caller verifies the signatures. */
    public void checkTransitionProof(Link transitionProof) {
        Plan plan = transitionProof.plan().plan();
        if (plan.era() != era.number() + 1) {
            throw new ValidationFailure(
                    Rejection.OTHER_ERA, "a LINK to era " + plan.era() + ", this is era " + era.number());
        }
        checkStable(transitionProof.border());
        boolean named = transitionProof
                .border()
                .boundary()
                .filter(boundary -> boundary.planDigest().equals(plan.digest()))
                .isPresent();
        if (!named || !transitionProof.border().isEraBoundary()) {
            throw new ValidationFailure(
                    Rejection.DIGEST_MISMATCH, "a LINK to a plan that its checkpoint does not name");
        }
    }

    private static void checkCount(String subject, int found, int expected) {
        if (found != expected) {
            throw new ValidationFailure(Rejection.WRONG_COUNT, subject + ": expected " + expected + ", found " + found);
        }
    }

    private static int checkAscending(String subject, int previous, int next) {
        if (next <= previous) {
            throw new ValidationFailure(Rejection.NOT_ASCENDING, subject + ": replica " + next + " after " + previous);
        }
        return next;
    }

    // VIEW-CHANGE and NEW-VIEW (OSDI'99, section 4.4)

    private void checkViewChange(ViewChange change) {
        if (change.view() >= 0) {
            checkEra(change, Era.of(change.view()));
        }
        if (!isKnownNode(change.signer())) {
            throw new ValidationFailure(Rejection.UNKNOWN_SIGNER, "VIEW-CHANGE by " + change.signer());
        }
        checkView(change, change.view(), 1);
        checkStable(change.stable());
        long low = change.stable().seq();
        long high = low + context.parameters().window();
        long previous = low;
        for (PreparedCertificate certificate : change.prepared()) {
            long seq = certificate.seq();
            if (seq <= low || seq > high) {
                throw new ValidationFailure(
                        Rejection.BAD_SEQ, "prepared " + seq + " outside of the window " + low + ".." + high);
            }
            if (seq <= previous) {
                throw new ValidationFailure(Rejection.NOT_ASCENDING, "prepared " + seq + " after " + previous);
            }
            previous = seq;
            if (certificate.view() >= change.view()) {
                throw new ValidationFailure(
                        Rejection.BAD_VIEW,
                        "prepared in view " + certificate.view() + " by one who leaves for " + change.view());
            }
            checkPrepared(certificate);
        }
    }

    private void checkNewView(NewView newView) {
        checkView(newView, newView.view(), 1);
        checkSignedByPrimary(newView, newView.view(), newView.replica());
        List<Signed<ViewChange>> viewChanges = newView.viewChanges();
        checkCount("VIEW-CHANGEs of a NEW-VIEW", viewChanges.size(), quorum.quorum());
        int previous = -1;
        for (Signed<ViewChange> signed : viewChanges) {
            ViewChange change = signed.statement();
            previous = checkAscending("VIEW-CHANGEs of a NEW-VIEW", previous, change.replica());
            if (change.view() != newView.view()) {
                throw new ValidationFailure(
                        Rejection.BAD_VIEW,
                        "a VIEW-CHANGE for " + change.view() + " in the NEW-VIEW of " + newView.view());
            }
            checkViewChange(change);
        }
        checkPrePrepares(newView);
    }

    // Checks only that O has no gaps and belongs to this view. The core recomputes O from V and compares.
    private void checkPrePrepares(NewView newView) {
        List<Signed<PrePrepare>> prePrepares = newView.prePrepares();
        int window = context.parameters().window();
        if (prePrepares.size() > window) {
            throw new ValidationFailure(
                    Rejection.WRONG_COUNT, "O: expected at most " + window + " entries, found " + prePrepares.size());
        }
        for (int i = 0; i < prePrepares.size(); i++) {
            PrePrepare proposed = prePrepares.get(i).statement();
            if (proposed.view() != newView.view()) {
                throw new ValidationFailure(
                        Rejection.BAD_VIEW,
                        "a PRE-PREPARE of view " + proposed.view() + " in the NEW-VIEW of " + newView.view());
            }
            checkPrePrepare(proposed);
            long before = i == 0
                    ? proposed.seq() - 1
                    : prePrepares.get(i - 1).statement().seq();
            if (proposed.seq() - 1 != before) {
                throw new ValidationFailure(Rejection.NOT_ASCENDING, "O: seq " + proposed.seq() + " after " + before);
            }
        }
    }
}
