package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ResultBudget;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Verifies that each probe fires when its path is taken, and not earlier. */
class CoverageProbesTest {
    private static final Signature SIGNATURE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
    private static final Digest A = Digest.of(Bytes.utf8("a"));
    private static final Digest B = Digest.of(Bytes.utf8("b"));

    private final List<String> hits = new ArrayList<>();
    private final CoverageProbes probes = new CoverageProbes(hits::add);

    private static <S extends Statement> Signed<S> signed(S statement) {
        return new Signed<>(statement, SIGNATURE);
    }

    private static ViewChange viewChange(long view, int replica, long stable, PreparedCertificate... prepared) {
        CheckpointCertificate checkpoint =
                stable == 0 ? CheckpointCertificate.GENESIS : new CheckpointCertificate(stable, A, List.of());
        return new ViewChange(view, checkpoint, List.of(prepared), replica);
    }

    private static PreparedCertificate prepared(long view, Digest digest) {
        return new PreparedCertificate(signed(new PrePrepare(view, 9, digest, (int) (view % 4))), List.of());
    }

    private void leave(long view) {
        probes.onEffect(1, new Effect.JournalAndSend(new Promise.SendViewChange(viewChange(view, 1, 0))));
    }

    private void enter(long view, List<ViewChange> changes, Digest... prePrepares) {
        List<Signed<PrePrepare>> o = new ArrayList<>();
        for (Digest digest : prePrepares) {
            o.add(signed(new PrePrepare(view, 9, digest, (int) (view % 4))));
        }
        NewView newView = new NewView(
                view, changes.stream().map(CoverageProbesTest::signed).toList(), o, (int) (view % 4));
        probes.onEffect(1, new Effect.JournalAndSend(new Promise.EnterView(signed(newView))));
    }

    private void agree(long view, Digest digest) {
        ProposedBatch proposed =
                new ProposedBatch(signed(new PrePrepare(view, 9, digest, (int) (view % 4))), Batch.NULL);
        probes.onEffect(
                1, new Effect.JournalAndSend(new Promise.SendPrepare(new Prepare(view, 9, digest, 1), proposed)));
    }

    private void install() {
        probes.onEffect(1, new Effect.InstallState(CheckpointCertificate.GENESIS));
    }

    @Test
    void viewChangeProbesFire() {
        leave(1);
        enter(1, List.of(viewChange(1, 0, 0), viewChange(1, 1, 0)));
        leave(2);
        assertThat(hits).isEmpty();
        leave(3);
        assertThat(hits).containsExactly(CoverageProbes.CONSECUTIVE_VIEW_CHANGES);
        leave(6);
        assertThat(hits).contains(CoverageProbes.VIEWS_SKIPPED);
        enter(7, List.of());
        assertThat(hits).contains(CoverageProbes.VIEW_ENTERED_DIRECTLY);
    }

    @Test
    void newViewProbesFire() {
        leave(6);
        hits.clear();
        enter(6, List.of(viewChange(6, 0, 0, prepared(4, A)), viewChange(6, 1, 0, prepared(5, A))), A);
        assertThat(hits).isEmpty();
        enter(6, List.of(viewChange(6, 0, 0, prepared(4, A)), viewChange(6, 1, 8, prepared(5, B))), B);
        assertThat(hits).containsExactly(CoverageProbes.COMPETING_PREPARED, CoverageProbes.NEW_VIEW_MIXED_CHECKPOINTS);
        enter(6, List.of(), Batch.NULL.digest());
        assertThat(hits).contains(CoverageProbes.NEW_VIEW_WITH_NULL_REQUEST);
    }

    @Test
    void prepareAndStateTransferProbesFire() {
        agree(0, A);
        agree(1, A);
        install();
        assertThat(hits).isEmpty();
        agree(2, B);
        install();
        assertThat(hits).containsExactly(CoverageProbes.SECOND_BATCH_IN_LATER_VIEW, CoverageProbes.TRANSFER_RETARGETED);
        leave(1);
        install();
        assertThat(hits).contains(CoverageProbes.TRANSFER_IN_VIEW_CHANGE);
    }

    @Test
    void equivocationProbesFire() {
        agree(0, A);
        agree(0, A);
        probes.onEffect(1, new Effect.Send(NodeId.replica(2), signed(new Prepare(0, 9, A, 1))));
        assertThat(hits).isEmpty();
        agree(0, B);
        assertThat(hits).contains(CoverageProbes.CONFLICTING_PREPARES);
        probes.onEffect(1, new Effect.Send(NodeId.replica(2), signed(new PrePrepare(0, 9, A, 0))));
        assertThat(hits).contains(CoverageProbes.PRE_PREPARE_FORWARDED);
    }

    @Test
    void nullCheckpointProbeFires() {
        probes.onCheckpoint(new Effect.Execute(8, 1, A, List.of(), ResultBudget.UNBOUNDED));
        assertThat(hits).isEmpty();
        probes.onCheckpoint(new Effect.Execute(16, 1, Batch.NULL.digest(), List.of(), ResultBudget.UNBOUNDED));
        assertThat(hits).containsExactly(CoverageProbes.CHECKPOINT_AT_NULL_REQUEST);
    }
}
