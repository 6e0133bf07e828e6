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
import io.pbft.protocol.Verdict;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Operations;
import io.pbft.protocol.message.client.Request;
import java.io.Serial;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Validates the structure of statements: the permitted signer, the view and sequence number, and the completeness of
 * certificates. It verifies no signatures, so a {@link Verifier} calls it before the expensive checks. Methods throw
 * {@link Refused}. Thread-safe.
 */
public final class StatementValidator {
    /** Aborts a check, without a stack trace. The verifier converts it to a {@link Verdict.Rejected}. */
    public static final class Refused extends RuntimeException {
        @Serial
        private static final long serialVersionUID = 1L;

        private final transient Verdict.Rejected verdict;

        public Refused(Rejection reason, String detail) {
            super(detail, null, false, false);
            this.verdict = new Verdict.Rejected(reason, detail);
        }

        public Verdict.Rejected verdict() {
            return verdict;
        }
    }

    /** Whether batches list the keys that signed their requests. */
    public enum Keys {
        NEVER,
        ALWAYS,
        /** Batches may list keys. Only execution can determine whether they were required to. */
        PERHAPS
    }

    private final VerifierContext context;
    private final IntPredicate clients;
    private final Keys keys;
    private final Quorum quorum;
    private final Era era;
    private final Members members;

    /** Creates a validator. The predicate {@code clients} tests whether a client ID exists. */
    public StatementValidator(VerifierContext context, IntPredicate clients, Keys keys) {
        this.keys = keys;
        this.context = context;
        this.clients = clients;
        this.quorum = context.quorum();
        this.era = context.era();
        this.members = era.members();
    }

    public boolean has(NodeId node) {
        return node.isReplica() ? context.hasReplica(node.index()) : clients.test(node.index());
    }

    public void statement(Statement statement) {
        switch (statement.type()) {
            case REQUEST -> request((Request) statement);
            case PRE_PREPARE -> prePrepare((PrePrepare) statement);
            case PREPARE -> prepare((Prepare) statement);
            case COMMIT -> vote((Vote) statement);
            case CHECKPOINT -> checkpoint((Checkpoint) statement);
            case VIEW_CHANGE -> viewChange((ViewChange) statement);
            case NEW_VIEW -> newView((NewView) statement);
            case REPLY_ROOT -> replyRoot((ReplyRoot) statement);
            case PROPOSAL,
                    REPLY,
                    REPLY_FETCH,
                    REFUSAL,
                    READ_REQUEST,
                    READ_REPLY,
                    STATUS,
                    DECISION,
                    STABLE_PROOF,
                    BATCH_FETCH,
                    BATCH_BODY,
                    SPREAD,
                    HELD,
                    OUTLINE,
                    NOTICE,
                    STATE_FETCH,
                    STATE_NODES,
                    LINK,
                    FOLLOW,
                    EVENTS -> throw new IllegalStateException(statement.type() + " is no statement");
        }
        // Check the signer last, because a statement from a different era may legitimately come from a non-member.
        if (!has(statement.signer())) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, statement.type() + " by " + statement.signer());
        }
    }

    public void request(Request request) {
        if (!has(request.signer())) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, "REQUEST by " + request.signer());
        }
        Operations operations = request.packed();
        int count = operations.size();
        within("operations", count, 1, Limits.REQUEST_OPERATIONS_MAX);
        within("epoch", request.epoch(), 0, Long.MAX_VALUE);
        within("lowest", request.lowest(), 1, Long.MAX_VALUE);
        within("first", request.first(), request.lowest(), Long.MAX_VALUE - count);
        within("replier", request.replier(), -1, replierMax());
        for (int i = 0; i < count; i++) {
            within("bytes of an operation", operations.bytes(i), 0, Limits.OPERATION_BYTES_MAX);
        }
        within("bytes of the operations", operations.bytes(), 0, Limits.REQUEST_BYTES_MAX);
    }

    /** A request can outlive its era, so it may name a replier that is no longer a member. */
    private long replierMax() {
        return (keys == Keys.NEVER ? quorum.replicas() : Limits.REPLICAS_MAX) - 1L;
    }

    private static void within(String field, long value, long min, long max) {
        if (value < min || value > max) {
            throw new Refused(Rejection.BAD_REQUEST, field + ": expected " + min + " to " + max + ", found " + value);
        }
    }

    /** Runs the batch checks that need no hashing. The caller checks the digest, duplicates and signatures. */
    public void batch(Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        boolean isNull = requests.isEmpty();
        if (isNull != (batch.timeMillis() == 0) || batch.timeMillis() < 0) {
            throw new Refused(Rejection.BAD_BATCH, requests.size() + " requests with the time " + batch.timeMillis());
        }
        if (requests.size() > Limits.BATCH_REQUESTS_MAX || batch.operations() > Limits.BATCH_OPERATIONS_MAX) {
            throw new Refused(
                    Rejection.BAD_BATCH, requests.size() + " requests with " + batch.operations() + " operations");
        }
        boolean named = !batch.keys().isEmpty();
        if (!isNull && (named ? keys == Keys.NEVER : keys == Keys.ALWAYS)) {
            throw new Refused(
                    Rejection.BAD_BATCH,
                    requests.size() + " requests with " + batch.keys().size() + " keys");
        }
        long bytes = Long.BYTES + Integer.BYTES + (long) batch.keys().size() * PublicKey.SIZE;
        for (int i = 0; i < requests.size(); i++) {
            Signed<Request> request = requests.get(i);
            request(request.statement());
            bytes += Codec.size(request);
        }
        if (bytes > Limits.BATCH_BYTES_MAX) {
            throw new Refused(Rejection.BAD_BATCH, "at most " + Limits.BATCH_BYTES_MAX + " bytes, found " + bytes);
        }
    }

    /** An outline must come directly from the primary, because only the primary tracks the requests a backup has. */
    public void outline(NodeId from, Outline outline) {
        PrePrepare prePrepare = outline.prePrepare().statement();
        statement(prePrepare);
        if (!from.equals(prePrepare.signer())) {
            throw new Refused(Rejection.WRONG_SENDER, "an OUTLINE of " + prePrepare.signer() + " from " + from);
        }
        if (outline.gaps() != outline.leftOut().size()) {
            throw new Refused(
                    Rejection.BAD_BATCH, outline.leftOut().size() + " digests for " + outline.gaps() + " requests");
        }
    }

    private void vote(Vote vote) {
        if (vote.view() >= 0) {
            inEra(vote, Era.of(vote.view()));
        }
        if (!has(vote.signer())) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, vote.type() + " by " + vote.signer());
        }
        view(vote, vote.view(), 0);
        if (vote.seq() <= era.base().seq()) {
            throw new Refused(Rejection.BAD_SEQ, vote.type() + " for seq " + vote.seq());
        }
    }

    /** Checks that {@code view} is in this era and at least {@code later} views after the era's first view. */
    private void view(Statement statement, long view, int later) {
        if (view >= 0) {
            inEra(statement, Era.of(view));
        }
        if (view < era.firstView() + later) {
            throw new Refused(Rejection.BAD_VIEW, statement.type() + " for view " + view);
        }
    }

    private void inEra(Statement statement, long number) {
        if (number != era.number()) {
            throw new Refused(
                    Rejection.OTHER_ERA, statement.type() + " of era " + number + ", this is era " + era.number());
        }
    }

    public void prePrepare(PrePrepare statement) {
        vote(statement);
        byPrimary(statement, statement.view(), statement.replica());
    }

    private void byPrimary(Statement statement, long view, int replica) {
        if (replica != members.primary(view)) {
            throw new Refused(
                    Rejection.NOT_BY_PRIMARY,
                    statement.type() + " by replica " + replica + ", primary of view " + view + " is replica "
                            + members.primary(view));
        }
    }

    // TOCS'02, section 2.3.2: 2f PREPAREs from different backups. The primary's PRE-PREPARE is its agreement.
    private void prepare(Prepare statement) {
        vote(statement);
        if (statement.replica() == members.primary(statement.view())) {
            throw new Refused(
                    Rejection.PREPARE_BY_PRIMARY, "replica " + statement.replica() + " in view " + statement.view());
        }
    }

    private void checkpoint(Checkpoint statement) {
        inEra(statement, statement.era());
        if (!has(statement.signer())) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, "CHECKPOINT by " + statement.signer());
        }
        // The core checks the sequence number further, because the valid ones depend on its window.
        if (statement.seq() <= era.base().seq()) {
            throw new Refused(Rejection.BAD_SEQ, "CHECKPOINT at " + statement.seq());
        }
    }

    private void replyRoot(ReplyRoot statement) {
        if (statement.view() < 0) {
            throw new Refused(Rejection.BAD_VIEW, statement.type() + " for view " + statement.view());
        }
        if (statement.leaves() < 1 || statement.leaves() > Limits.REPLY_LEAVES_MAX) {
            throw new Refused(Rejection.BAD_FIELD, "a tree of " + statement.leaves() + " leaves");
        }
    }

    // Certificates

    public void prepared(PreparedCertificate certificate) {
        prePrepare(certificate.prePrepare().statement());
        List<Signed<Prepare>> prepares = certificate.prepares();
        count("PREPAREs of a certificate", prepares.size(), quorum.prepares());
        int previous = -1;
        for (int i = 0; i < prepares.size(); i++) {
            Prepare prepare = prepares.get(i).statement();
            prepare(prepare);
            previous = ascending("PREPAREs of a certificate", previous, prepare.replica());
            matches(prepare, certificate.view(), certificate.seq(), certificate.digest());
        }
    }

    public void committed(CommitCertificate certificate) {
        List<Signed<Commit>> commits = certificate.commits();
        count("COMMITs of a certificate", commits.size(), quorum.quorum());
        int previous = -1;
        for (int i = 0; i < commits.size(); i++) {
            Commit commit = commits.get(i).statement();
            vote(commit);
            previous = ascending("COMMITs of a certificate", previous, commit.replica());
            matches(commit, certificate.view(), certificate.seq(), certificate.digest());
        }
    }

    private static void matches(Vote vote, long view, long seq, Digest digest) {
        if (vote.view() != view || vote.seq() != seq || !vote.digest().equals(digest)) {
            throw new Refused(
                    Rejection.VOTE_MISMATCH, "certificate of (" + view + ", " + seq + ", " + digest + ") with " + vote);
        }
    }

    public void stable(CheckpointCertificate certificate) {
        if (certificate.seq() == era.base().seq()) {
            if (!certificate.equals(era.base())) {
                // This may be the proof that ended the previous era, which is still sent to lagging replicas.
                certificate.proof().stream().map(Signed::statement).limit(1).forEach(vote -> inEra(vote, vote.era()));
                throw new Refused(
                        Rejection.BAD_GENESIS,
                        "a checkpoint at " + certificate.seq() + " with "
                                + (era.number() == 0 ? "a state" : "another state") + " or a proof");
            }
            return;
        }
        List<Signed<Checkpoint>> proof = certificate.proof();
        count("CHECKPOINTs of a certificate", proof.size(), quorum.quorum());
        int previous = -1;
        for (int i = 0; i < proof.size(); i++) {
            Checkpoint vote = proof.get(i).statement();
            checkpoint(vote);
            previous = ascending("CHECKPOINTs of a certificate", previous, vote.replica());
            if (vote.seq() != certificate.seq()
                    || !vote.state().equals(certificate.state())
                    || !vote.border().equals(certificate.border())) {
                throw new Refused(
                        Rejection.VOTE_MISMATCH,
                        "certificate of (" + certificate.seq() + ", " + certificate.state() + ") with " + vote);
            }
        }
    }

    /** Checks that a link leads from this era to the next. The caller verifies the signatures. */
    public void link(Link link) {
        Plan plan = link.plan().plan();
        if (plan.era() != era.number() + 1) {
            throw new Refused(Rejection.OTHER_ERA, "a LINK to era " + plan.era() + ", this is era " + era.number());
        }
        stable(link.border());
        boolean named = link.border()
                .border()
                .filter(border -> border.plan().equals(plan.digest()))
                .isPresent();
        if (!named || !link.border().isBorder()) {
            throw new Refused(Rejection.DIGEST_MISMATCH, "a LINK to a plan that its checkpoint does not name");
        }
    }

    private static void count(String what, int found, int expected) {
        if (found != expected) {
            throw new Refused(Rejection.WRONG_COUNT, what + ": expected " + expected + ", found " + found);
        }
    }

    private static int ascending(String what, int previous, int next) {
        if (next <= previous) {
            throw new Refused(Rejection.NOT_ASCENDING, what + ": replica " + next + " after " + previous);
        }
        return next;
    }

    // VIEW-CHANGE and NEW-VIEW (OSDI'99, section 4.4)

    private void viewChange(ViewChange change) {
        if (change.view() >= 0) {
            inEra(change, Era.of(change.view()));
        }
        if (!has(change.signer())) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, "VIEW-CHANGE by " + change.signer());
        }
        view(change, change.view(), 1);
        stable(change.stable());
        long low = change.stable().seq();
        long high = low + context.parameters().window();
        long previous = low;
        for (PreparedCertificate certificate : change.prepared()) {
            long seq = certificate.seq();
            if (seq <= low || seq > high) {
                throw new Refused(Rejection.BAD_SEQ, "prepared " + seq + " outside of the window " + low + ".." + high);
            }
            if (seq <= previous) {
                throw new Refused(Rejection.NOT_ASCENDING, "prepared " + seq + " after " + previous);
            }
            previous = seq;
            if (certificate.view() >= change.view()) {
                throw new Refused(
                        Rejection.BAD_VIEW,
                        "prepared in view " + certificate.view() + " by one who leaves for " + change.view());
            }
            prepared(certificate);
        }
    }

    private void newView(NewView newView) {
        view(newView, newView.view(), 1);
        byPrimary(newView, newView.view(), newView.replica());
        List<Signed<ViewChange>> viewChanges = newView.viewChanges();
        count("VIEW-CHANGEs of a NEW-VIEW", viewChanges.size(), quorum.quorum());
        int previous = -1;
        for (Signed<ViewChange> signed : viewChanges) {
            ViewChange change = signed.statement();
            previous = ascending("VIEW-CHANGEs of a NEW-VIEW", previous, change.replica());
            if (change.view() != newView.view()) {
                throw new Refused(
                        Rejection.BAD_VIEW,
                        "a VIEW-CHANGE for " + change.view() + " in the NEW-VIEW of " + newView.view());
            }
            viewChange(change);
        }
        proposals(newView);
    }

    // Checks only that O has no gaps and belongs to this view. The core recomputes O from V and compares.
    private void proposals(NewView newView) {
        List<Signed<PrePrepare>> proposals = newView.proposals();
        int window = context.parameters().window();
        if (proposals.size() > window) {
            throw new Refused(
                    Rejection.WRONG_COUNT, "O: expected at most " + window + " entries, found " + proposals.size());
        }
        for (int i = 0; i < proposals.size(); i++) {
            PrePrepare proposal = proposals.get(i).statement();
            if (proposal.view() != newView.view()) {
                throw new Refused(
                        Rejection.BAD_VIEW,
                        "a PRE-PREPARE of view " + proposal.view() + " in the NEW-VIEW of " + newView.view());
            }
            prePrepare(proposal);
            long before = i == 0
                    ? proposal.seq() - 1
                    : proposals.get(i - 1).statement().seq();
            if (proposal.seq() - 1 != before) {
                throw new Refused(Rejection.NOT_ASCENDING, "O: seq " + proposal.seq() + " after " + before);
            }
        }
    }
}
