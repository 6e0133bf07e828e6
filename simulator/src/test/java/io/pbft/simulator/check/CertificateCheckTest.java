package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Verifies that the checker detects each kind of invalid certificate and accepts valid certificates. */
class CertificateCheckTest {
    private static final Signature GOOD = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
    private static final Signature FORGED = forged();
    private static final Digest NULL = Batch.NULL.digest();
    private static final Digest A = Digest.of(Bytes.utf8("a"));
    private static final Digest STATE = Digest.of(Bytes.utf8("state"));

    private final ViolationCollector findings = new ViolationCollector(() -> 0);
    private final CertificateCheck certificates = new CertificateCheck(
            findings,
            List.of(0, 1, 2, 3),
            CheckpointCertificate.GENESIS,
            8,
            seq -> false,
            statement -> statement.signature().equals(GOOD),
            (key, statement) -> false);

    private static Signature forged() {
        byte[] bytes = new byte[Signature.SIZE];
        bytes[0] = 1;
        return Signature.copyOf(bytes, 0, bytes.length);
    }

    private static <S extends Statement> Signed<S> signed(S statement) {
        return new Signed<>(statement, GOOD);
    }

    private static CommitCertificate committed(Digest digest, int... replicas) {
        return new CommitCertificate(
                0,
                3,
                digest,
                Arrays.stream(replicas)
                        .mapToObj(replica -> signed(new Commit(0, 3, digest, replica)))
                        .toList());
    }

    private static PreparedCertificate prepared(long view, long seq, Digest digest, int... replicas) {
        return new PreparedCertificate(
                signed(new PrePrepare(view, seq, digest, (int) (view % 4))),
                Arrays.stream(replicas)
                        .mapToObj(replica -> signed(new Prepare(view, seq, digest, replica)))
                        .toList());
    }

    private static CheckpointCertificate stable(long seq, int... replicas) {
        return new CheckpointCertificate(
                seq,
                STATE,
                Arrays.stream(replicas)
                        .mapToObj(replica -> signed(new Checkpoint(seq, STATE, replica)))
                        .toList());
    }

    private static Signed<ViewChange> viewChange(
            long view, CheckpointCertificate stable, int replica, PreparedCertificate... prepared) {
        return signed(new ViewChange(view, stable, List.of(prepared), replica));
    }

    private static Signed<PrePrepare> proposedBatch(long view, long seq, Digest digest) {
        return signed(new PrePrepare(view, seq, digest, (int) (view % 4)));
    }

    private void enter(List<Signed<ViewChange>> changes, List<Signed<PrePrepare>> prePrepares) {
        NewView newView = new NewView(6, changes, prePrepares, 2);
        certificates.onEffect(1, new Effect.JournalAndSend(new Promise.EnterView(signed(newView))));
    }

    private void fine() {
        assertThat(findings.violations()).isEmpty();
    }

    private void found(String text) {
        assertThat(findings.violations()).isNotEmpty().allSatisfy(violation -> {
            assertThat(violation.check()).isEqualTo(Check.CERTIFICATES);
            assertThat(violation.text()).contains(text);
        });
    }

    @Test
    void detectsDecisionWithTooFewCommits() {
        certificates.onSent(1, new Decision(committed(NULL, 0, 2, 3), Batch.NULL));
        fine();
        certificates.onSent(1, new Decision(committed(NULL, 0, 2), Batch.NULL));
        found("replica 1 sent a DECISION, but sequence number 3 has COMMITs from only replicas [0, 2]");
    }

    @Test
    void detectsDecisionWithWrongBatch() {
        certificates.onSent(1, new Decision(committed(A, 0, 2, 3), Batch.NULL));
        found("the batch has digest " + NULL + " instead of " + A);
    }

    @Test
    void detectsDuplicateVote() {
        certificates.onSent(1, new Decision(committed(NULL, 0, 2, 2), Batch.NULL));
        found("COMMITs from only replicas [0, 2]");
    }

    @Test
    void detectsMismatchedVote() {
        CommitCertificate honest = committed(NULL, 0, 2, 3);
        List<Signed<Commit>> commits =
                List.of(honest.commits().get(0), honest.commits().get(1), signed(new Commit(1, 3, NULL, 3)));
        certificates.onSent(1, new Decision(new CommitCertificate(0, 3, NULL, commits), Batch.NULL));
        assertThat(findings.count(Check.CERTIFICATES)).isEqualTo(2);
    }

    @Test
    void detectsForgedSignature() {
        List<Signed<Checkpoint>> proof = List.of(
                signed(new Checkpoint(8, STATE, 0)),
                signed(new Checkpoint(8, STATE, 1)),
                new Signed<>(new Checkpoint(8, STATE, 2), FORGED));
        certificates.onSent(1, new StableProof(new CheckpointCertificate(8, STATE, proof)));
        found("has an invalid signature");
    }

    @Test
    void detectsUnstableCheckpoint() {
        certificates.onEffect(1, new Effect.TruncateJournal(stable(8, 0, 1, 2)));
        certificates.onEffect(1, new Effect.TruncateJournal(CheckpointCertificate.GENESIS));
        fine();
        certificates.onEffect(1, new Effect.TruncateJournal(stable(8, 0, 1)));
        found("truncated its journal, but the stable checkpoint 8 has CHECKPOINTs from only replicas [0, 1]");
    }

    /** f + 1 CHECKPOINTs include a correct replica's, which is enough to fetch the state. */
    @Test
    void detectsStateTransferWithTooFewCheckpoints() {
        certificates.onEffect(1, new Effect.InstallState(stable(8, 0, 1)));
        fine();
        certificates.onEffect(1, new Effect.InstallState(stable(8, 0)));
        found("started a state transfer, but the target checkpoint 8 has CHECKPOINTs from only replicas [0]");
    }

    @Test
    void detectsCommitWithoutPreparedCertificate() {
        Commit commit = new Commit(0, 3, A, 1);
        certificates.onEffect(
                1,
                new Effect.JournalAndSend(new Promise.SendCommit(commit, prepared(0, 3, A, 1, 2), Optional.empty())));
        fine();
        // A PREPARE from the primary does not count in addition to its PRE-PREPARE.
        certificates.onEffect(
                1,
                new Effect.JournalAndSend(new Promise.SendCommit(commit, prepared(0, 3, A, 0, 2), Optional.empty())));
        found("PREPAREs from only backups [2]");
    }

    @Test
    void detectsPrePrepareFromBackup() {
        ProposedBatch proposed = new ProposedBatch(signed(new PrePrepare(0, 3, NULL, 2)), Batch.NULL);
        certificates.onEffect(
                1, new Effect.JournalAndSend(new Promise.SendPrepare(new Prepare(0, 3, NULL, 1), proposed)));
        found("is not from the primary");
    }

    @Test
    void detectsDuplicateCertificateInViewChange() {
        ViewChange twice = new ViewChange(
                1, CheckpointCertificate.GENESIS, List.of(prepared(0, 3, A, 1, 2), prepared(0, 3, A, 1, 2)), 1);
        certificates.onEffect(1, new Effect.JournalAndSend(new Promise.SendViewChange(twice)));
        found("the VIEW-CHANGE for view 1 has a duplicate or out-of-range certificate");
    }

    @Test
    void detectsNewViewThatContradictsItsViewChanges() {
        CheckpointCertificate low = stable(8, 0, 1, 2);
        Digest b = Digest.of(Bytes.utf8("b"));
        List<Signed<ViewChange>> changes = List.of(
                viewChange(6, CheckpointCertificate.GENESIS, 0, prepared(4, 7, A, 1, 2)),
                viewChange(6, low, 1, prepared(4, 10, A, 1, 2)),
                viewChange(6, low, 3, prepared(5, 10, b, 0, 2)));
        enter(changes, List.of(proposedBatch(6, 9, NULL), proposedBatch(6, 10, b)));
        fine();
        enter(changes, List.of(proposedBatch(6, 9, NULL), proposedBatch(6, 10, A)));
        found("instead of");
    }

    @Test
    void detectsNewViewWithPrePreparesOfADifferentView() {
        List<Signed<ViewChange>> changes = List.of(
                viewChange(6, CheckpointCertificate.GENESIS, 0, prepared(4, 1, A, 1, 2)),
                viewChange(6, CheckpointCertificate.GENESIS, 1),
                viewChange(6, CheckpointCertificate.GENESIS, 3));
        enter(changes, List.of(proposedBatch(6, 1, A)));
        fine();
        enter(changes, List.of(proposedBatch(10, 1, A)));
        found("instead of");
    }

    @Test
    void detectsNewViewWithOneDistinctSender() {
        Signed<ViewChange> own = viewChange(6, CheckpointCertificate.GENESIS, 2);
        enter(List.of(own, own, own), List.of());
        found("the NEW-VIEW for view 6 has VIEW-CHANGEs from only replicas [2]");
    }

    @Test
    void detectsNewViewFromBackup() {
        List<Signed<ViewChange>> changes = List.of(
                viewChange(6, CheckpointCertificate.GENESIS, 0),
                viewChange(6, CheckpointCertificate.GENESIS, 1),
                viewChange(6, CheckpointCertificate.GENESIS, 2));
        NewView newView = new NewView(6, changes, List.of(), 1);
        certificates.onSent(1, signed(newView));
        found("the NEW-VIEW for view 6 is from backup 1");
    }
}
