package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Verifies every certificate that a correct replica journals or sends. The rules come directly from the paper (OSDI'99,
 * sections 4.2 to 4.4) and share no code with the replica. In particular, this class counts quorums and computes the
 * set O itself. Not thread-safe.
 */
final class CertificateCheck {
    private final ViolationCollector findings;
    private final List<Integer> members;

    /** The initial checkpoint, which needs no proof. */
    private final long baseSeq;

    private final Digest baseState;
    private final int checkpointInterval;
    private final LongPredicate isNullRequest;
    private final Predicate<Signed<?>> isSigned;
    private final BiPredicate<PublicKey, Signed<?>> isSignedBy;

    /**
     * The statements already verified, by identity, because votes recur in many certificates. Used only for lookups.
     */
    private final Set<Signed<?>> verifiedStatements = Collections.newSetFromMap(new IdentityHashMap<>());

    /** The certificates and NEW-VIEWs already checked, by identity. They are immutable and recur often. */
    private final Set<Object> checkedCertificates = Collections.newSetFromMap(new IdentityHashMap<>());

    /** The context for a violation message. It is built lazily because violations are rare. */
    private Supplier<String> violationContext = () -> "";

    /**
     * Creates a checker for one era.
     *
     * @param members the IDs of the voting replicas, in ascending order
     * @param baseSeq the checkpoint at which the era starts
     * @param isNullRequest whether a null request was decided at a sequence number, which allows diverged replicas to
     *     take an extra checkpoint there
     * @param isSigned verifies that a statement is signed by the signer that it names
     * @param isSignedBy verifies that a statement is signed with a given key
     */
    CertificateCheck(
            ViolationCollector findings,
            List<Integer> members,
            CheckpointCertificate baseSeq,
            int checkpointInterval,
            LongPredicate isNullRequest,
            Predicate<Signed<?>> isSigned,
            BiPredicate<PublicKey, Signed<?>> isSignedBy) {
        this.findings = findings;
        this.members = members;
        this.baseSeq = baseSeq.seq();
        this.baseState = baseSeq.state();
        this.checkpointInterval = checkpointInterval;
        this.isNullRequest = isNullRequest;
        this.isSigned = isSigned;
        this.isSignedBy = isSignedBy;
    }

    /** Checks a message that a correct replica sends. */
    void onSent(int replica, Message message) {
        violationContext = () -> "replica " + replica + " sent a " + ViolationText.of(message.type());
        switch (message) {
            case Decision decision -> {
                checkCommitted(decision.certificate());
                checkBatch(decision.certificate().digest(), decision.batch());
            }
            case StableProof proof -> checkStable(proof.certificate());
            case Signed<?>(NewView newView, var _) -> checkNewView(newView);
            case Signed<?> _,
                    ProposedBatch _,
                    Outline _,
                    SpreadRequest _,
                    Reply _,
                    ReplyFetch _,
                    Refusal _,
                    ReadRequest _,
                    ReadReply _,
                    Status _,
                    BatchFetch _,
                    BatchBody _,
                    StateFetch _,
                    StateNodes _,
                    Link _,
                    Held _,
                    RequestNotice _,
                    FollowRequest _,
                    Events _ -> {}
        }
    }

    /** Checks the certificates in an effect of a correct replica, such as the proof that it journals with a vote. */
    public void onEffect(int replica, Effect effect) {
        switch (effect) {
            case Effect.JournalAndSend journalAndSend -> {
                violationContext = () -> "replica " + replica + " journaled a message";
                checkPromise(journalAndSend.promise());
            }
            case Effect.PersistStableProof keep -> {
                violationContext = () -> "replica " + replica + " advanced its log window";
                checkStable(keep.stable());
            }
            case Effect.TruncateJournal truncate -> {
                violationContext = () -> "replica " + replica + " truncated its journal";
                checkStable(truncate.stable());
            }
            case Effect.InstallState install -> {
                violationContext = () -> "replica " + replica + " started a state transfer";
                checkTransferTarget(install.checkpoint());
            }
            case Effect.Send _,
                    Effect.Broadcast _,
                    Effect.Execute _,
                    Effect.JournalConfirmation _,
                    Effect.VerifyProposedBatch _,
                    Effect.SubmitRequest _,
                    Effect.AppendLedger _,
                    Effect.SendReplies _,
                    Effect.RunQuery _,
                    Effect.PublishClientKeys _,
                    Effect.TakeSnapshot _,
                    Effect.InstallKeptState _,
                    Effect.SuspendService _,
                    Effect.EnterNextEra _,
                    Effect.StoreEvidence _,
                    Effect.ReportClientConflict _,
                    Effect.ReportEvent _ -> {}
        }
    }

    private void checkPromise(Promise promise) {
        switch (promise) {
            case Promise.SendPrepare p -> {
                checkProposedBatch(p.proposedBatch());
                require(
                        p.prepare().view()
                                == p.proposedBatch().prePrepare().statement().view(),
                        () -> "its PREPARE in view " + Era.text(p.prepare().view()) + " is for "
                                + ViolationText.of(
                                        p.proposedBatch().prePrepare().statement()));
            }
            case Promise.SendPrePrepare p -> {
                int checks = p.batch().requests().stream()
                        .mapToInt(request -> ApprovalVerifier.countChecks(request.statement()))
                        .sum();
                require(
                        checks <= ApprovalVerifier.CHECKS_MAX,
                        () -> "the batch has too many approvals and keys (" + checks + ")");
            }
            case Promise.SendCommit p -> checkPrepared(p.certificate());
            case Promise.SendViewChange p -> checkViewChange(p.viewChange());
            case Promise.EnterView p -> checkNewView(p.newView().statement());
            case Promise.SendNewView p -> {
                checkViewChanges(p.view(), p.viewChanges());
                checkNewViewPrePrepares(p.view(), p.viewChanges(), p.prePrepares());
            }
            case Promise.SendCheckpoint _, Promise.SendOutcome _ -> {}
        }
    }

    private void checkProposedBatch(ProposedBatch proposed) {
        PrePrepare header = proposed.prePrepare().statement();
        require(
                header.replica() == primary(header.view()),
                () -> ViolationText.of(header) + " is not from the primary");
        checkSignature(proposed.prePrepare());
        checkBatch(header.digest(), proposed.batch());
    }

    private void checkBatch(Digest digest, Batch batch) {
        require(
                batch.digest().equals(digest),
                () -> "the batch has digest " + batch.digest() + " instead of " + digest);
        if (batch.keys().isEmpty()) {
            batch.requests().forEach(this::checkSignature);
        } else if (checkedCertificates.add(batch)) {
            for (int i = 0; i < batch.keys().size(); i++) {
                Signed<Request> request = batch.requests().get(i);
                PublicKey key = batch.keys().get(i);
                require(
                        isSignedBy.test(key, request),
                        () -> ViolationText.of(request.statement())
                                + " is not signed with the key that the batch lists for it");
            }
        }
    }

    private void checkPrepared(PreparedCertificate certificate) {
        if (!checkedCertificates.add(certificate)) {
            return;
        }
        PrePrepare header = certificate.prePrepare().statement();
        int primary = primary(header.view());
        require(
                header.replica() == primary,
                () -> ViolationText.of(header) + " in the prepared certificate is not from the primary");
        checkSignature(certificate.prePrepare());
        Set<Integer> backups = checkVotes(certificate.prepares(), header.view(), header.seq(), header.digest());
        backups.remove(primary);
        require(
                backups.size() + 1 >= quorumSize(),
                () -> ViolationText.of(header) + " has PREPAREs from only backups " + backups);
    }

    private void checkCommitted(CommitCertificate certificate) {
        Set<Integer> voters =
                checkVotes(certificate.commits(), certificate.view(), certificate.seq(), certificate.digest());
        require(
                voters.size() >= quorumSize(),
                () -> "sequence number " + certificate.seq() + " has COMMITs from only replicas " + voters);
    }

    private Set<Integer> checkVotes(List<? extends Signed<? extends Vote>> votes, long view, long seq, Digest digest) {
        Set<Integer> voters = new TreeSet<>();
        for (Signed<? extends Vote> vote : votes) {
            Vote statement = vote.statement();
            if (statement.view() == view
                    && statement.seq() == seq
                    && statement.digest().equals(digest)) {
                checkSignature(vote);
                voters.add(statement.replica());
            } else {
                require(
                        false,
                        () -> "the certificate for batch " + digest + " at sequence number " + seq + " in view "
                                + Era.text(view) + " contains " + ViolationText.of(statement));
            }
        }
        return voters;
    }

    private void checkStable(CheckpointCertificate certificate) {
        checkCheckpoint(certificate, quorumSize(), "the stable checkpoint");
    }

    /**
     * f + 1 CHECKPOINTs include a correct replica's. That suffices only for fetching the state (TOCS'02, section 6.2.2).
     */
    private void checkTransferTarget(CheckpointCertificate certificate) {
        checkCheckpoint(certificate, (members.size() - 1) / 3 + 1, "the target checkpoint");
    }

    private void checkCheckpoint(CheckpointCertificate certificate, int needed, String description) {
        if (certificate.seq() == baseSeq) {
            require(
                    certificate.state().equals(baseState),
                    () -> "the initial checkpoint has the incorrect state " + certificate.state());
            return;
        }
        if (certificate.proof().size() >= quorumSize() && !checkedCertificates.add(certificate)) {
            return;
        }
        require(
                (certificate.seq() - baseSeq) % checkpointInterval == 0 || isNullRequest.test(certificate.seq()),
                () -> description + " " + certificate.seq() + " is not at a checkpoint interval");
        Set<Integer> voters = new TreeSet<>();
        certificate.proof().forEach(vote -> {
            checkSignature(vote);
            boolean equal = vote.statement().seq() == certificate.seq()
                    && vote.statement().state().equals(certificate.state());
            require(
                    equal,
                    () -> "the proof of checkpoint " + certificate.seq() + " contains "
                            + ViolationText.of(vote.statement()));
            voters.add(vote.statement().replica());
        });
        require(
                voters.size() >= needed,
                () -> description + " " + certificate.seq() + " has CHECKPOINTs from only replicas " + voters);
    }

    private void checkViewChange(ViewChange change) {
        checkStable(change.stable());
        Set<Long> numbers = new TreeSet<>();
        for (PreparedCertificate certificate : change.prepared()) {
            boolean fits = certificate.seq() > change.stable().seq()
                    && certificate.view() < change.view()
                    && numbers.add(certificate.seq());
            require(
                    fits,
                    () -> "the VIEW-CHANGE for view " + Era.text(change.view())
                            + " has a duplicate or out-of-range certificate for "
                            + ViolationText.of(certificate.prePrepare().statement()));
            checkPrepared(certificate);
        }
    }

    private void checkNewView(NewView newView) {
        if (!checkedCertificates.add(newView)) {
            return;
        }
        require(
                newView.replica() == primary(newView.view()),
                () -> "the NEW-VIEW for view " + Era.text(newView.view()) + " is from backup " + newView.replica());
        checkViewChanges(newView.view(), newView.viewChanges());
        List<PrePrepare> prePrepares = new ArrayList<>();
        for (Signed<PrePrepare> proposed : newView.prePrepares()) {
            checkSignature(proposed);
            prePrepares.add(proposed.statement());
        }
        checkNewViewPrePrepares(newView.view(), newView.viewChanges(), prePrepares);
    }

    private void checkViewChanges(long view, List<Signed<ViewChange>> changes) {
        Set<Integer> senders = new TreeSet<>();
        for (Signed<ViewChange> change : changes) {
            checkSignature(change);
            require(
                    change.statement().view() == view,
                    () -> "the NEW-VIEW for view " + Era.text(view) + " contains a VIEW-CHANGE for view "
                            + Era.text(change.statement().view()));
            checkViewChange(change.statement());
            senders.add(change.statement().replica());
        }
        require(
                senders.size() >= quorumSize(),
                () -> "the NEW-VIEW for view " + Era.text(view) + " has VIEW-CHANGEs from only replicas " + senders);
    }

    /**
     * Checks O, which spans from the highest stable checkpoint in V to the highest prepared sequence number (OSDI'99,
     * section 4.4).
     */
    private void checkNewViewPrePrepares(long view, List<Signed<ViewChange>> changes, List<PrePrepare> prePrepares) {
        long low = changes.stream()
                .mapToLong(c -> c.statement().stable().seq())
                .max()
                .orElse(baseSeq);
        TreeMap<Long, PreparedCertificate> latest = new TreeMap<>();
        for (Signed<ViewChange> change : changes) {
            for (PreparedCertificate certificate : change.statement().prepared()) {
                PreparedCertificate other = latest.get(certificate.seq());
                if (certificate.seq() > low && (other == null || other.view() < certificate.view())) {
                    latest.put(certificate.seq(), certificate);
                }
            }
        }
        List<PrePrepare> expected = new ArrayList<>();
        for (long seq = low + 1; !latest.isEmpty() && seq <= latest.lastKey(); seq++) {
            PreparedCertificate certificate = latest.get(seq);
            Digest digest = certificate == null ? Batch.NULL.digest() : certificate.digest();
            expected.add(new PrePrepare(view, seq, digest, primary(view)));
        }
        require(
                expected.equals(prePrepares),
                () -> "the NEW-VIEW for view " + Era.text(view) + " contains "
                        + prePrepares.stream().map(ViolationText::of).toList() + " instead of "
                        + expected.stream().map(ViolationText::of).toList());
    }

    private void checkSignature(Signed<? extends Statement> statement) {
        if (!verifiedStatements.contains(statement)) {
            require(
                    isSigned.test(statement),
                    () -> ViolationText.of(statement.statement()) + " has an invalid signature");
            verifiedStatements.add(statement);
        }
    }

    private int quorumSize() {
        return quorumSize(members.size());
    }

    /** Returns ceil((n + f + 1) / 2) as in the paper. Calling the product's formula would hide an error in it. */
    static int quorumSize(int replicas) {
        return (replicas + (replicas - 1) / 3 + 2) / 2;
    }

    private int primary(long view) {
        return members.get((int) (Era.within(view) % members.size()));
    }

    private void require(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.CERTIFICATES, violationContext.get() + ", but " + otherwise.get());
        }
    }
}
