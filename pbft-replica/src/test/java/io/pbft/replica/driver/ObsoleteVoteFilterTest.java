package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ResultBudget;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ObsoleteVoteFilterTest {
    private static final Digest DIGEST = Digest.of(Bytes.utf8("batch"));
    private static final Digest OTHER = Digest.of(Bytes.utf8("another"));
    private static final int WINDOW = DriverFixture.CONFIG.parameters().window();

    private final Deque<Effect> wanted = new ArrayDeque<>();
    private final DriverFixture bench =
            new DriverFixture(input -> wanted.isEmpty() ? List.of() : List.of(wanted.removeFirst()));

    private static Message prepare(long view, long seq, Digest digest) {
        return DriverFixture.signed(new Prepare(view, seq, digest, 2));
    }

    private static Message commit(long view, long seq, Digest digest) {
        return DriverFixture.signed(new Commit(view, seq, digest, 2));
    }

    private boolean spent(Message message) {
        return spent(NodeId.replica(1), message);
    }

    private boolean spent(NodeId from, Message message) {
        return bench.driver.obsoleteVotes().isObsolete(from, message);
    }

    private void prepared(long view, long seq) {
        PrePrepare prePrepare = new PrePrepare(view, seq, DIGEST, (int) view);
        wanted.add(new Effect.JournalAndSend(new Promise.SendCommit(
                new Commit(view, seq, DIGEST, 0),
                new PreparedCertificate(DriverFixture.signed(prePrepare), List.of()),
                Optional.empty())));
        bench.driver.handle(DriverFixture.TICK);
    }

    private void executed(long seq) {
        wanted.add(new Effect.Execute(seq, 1, DIGEST, List.of(), ResultBudget.UNBOUNDED));
        bench.driver.handle(DriverFixture.TICK);
    }

    @Test
    void aPrepareIsSpentOnceItsBatchIsPrepared() {
        assertThat(spent(prepare(1, 5, DIGEST))).isFalse();
        prepared(1, 5);
        assertThat(spent(prepare(1, 5, DIGEST))).isTrue();
        assertThat(spent(prepare(1, 6, DIGEST))).isFalse();
        assertThat(spent(prepare(1, 5 + WINDOW, DIGEST))).isFalse();
        assertThat(spent(commit(1, 5, DIGEST))).as("not executed yet").isFalse();
    }

    @Test
    void aCommitIsSpentOnceItsBatchIsExecuted() {
        prepared(1, 5);
        executed(5);
        assertThat(spent(commit(1, 5, DIGEST))).isTrue();
        assertThat(spent(prepare(1, 5, DIGEST))).isTrue();
        assertThat(spent(commit(1, 4, DIGEST))).isFalse();
    }

    /** The core needs such a vote, because it may show that its signer or the primary equivocated. */
    @Test
    void voteForADifferentDigestIsNeverSpent() {
        prepared(1, 5);
        executed(5);
        assertThat(spent(prepare(1, 5, OTHER))).isFalse();
        assertThat(spent(commit(1, 5, OTHER))).isFalse();
    }

    /** A batch must be prepared and committed again in a new view, even if it was executed. */
    @Test
    void votesOfALaterViewAreNeeded() {
        prepared(1, 5);
        executed(5);
        assertThat(spent(prepare(2, 5, DIGEST))).isFalse();
        assertThat(spent(commit(2, 5, DIGEST))).isFalse();
        prepared(2, 5);
        assertThat(spent(prepare(2, 5, DIGEST))).isTrue();
        assertThat(spent(commit(2, 5, DIGEST))).isTrue();
    }

    @Test
    void votesOutsideOfTheWindowAreSpent() {
        wanted.add(new Effect.PersistStableProof(new CheckpointCertificate(100, DIGEST, List.of())));
        bench.driver.handle(DriverFixture.TICK);
        assertThat(spent(commit(1, 100, OTHER))).isTrue();
        assertThat(spent(prepare(1, 101, OTHER))).isFalse();
        assertThat(spent(prepare(1, 100 + WINDOW, OTHER))).isFalse();
        assertThat(spent(prepare(1, 101 + 4 * WINDOW, OTHER))).isTrue();
    }

    private void emit(Effect effect) {
        wanted.add(effect);
        bench.driver.handle(DriverFixture.TICK);
    }

    private static ProposedBatch proposedBatch(int view, long seq, Batch batch) {
        return new ProposedBatch(DriverFixture.signed(new PrePrepare(view, seq, batch.digest(), view)), batch);
    }

    @Test
    void expensiveBatchIsVerifiedOnlyIfTheCoreCanUseIt() {
        emit(new Effect.ReportEvent(CoreEvent.VIEW_ENTERED, 1, 0, ""));
        emit(new Effect.PersistStableProof(new CheckpointCertificate(100, DIGEST, List.of())));
        Batch cheap = DriverFixture.batch(0, 1, "");
        assertThat(spent(proposedBatch(2, 101, cheap))).isFalse();
        for (Batch batch : List.of(
                DriverFixture.batch(Administrators.FIRST_ID, 1, ""),
                new Batch(1, Collections.nCopies(9, cheap.requests().get(0))))) {
            assertThat(spent(proposedBatch(1, 101, batch))).isFalse();
            assertThat(List.of(
                            proposedBatch(0, 101, batch), proposedBatch(2, 101, batch), proposedBatch(1, 100, batch)))
                    .allMatch(this::spent);
            assertThat(spent(new Decision(new CommitCertificate(0, 101, DIGEST, List.of()), batch)))
                    .isFalse();
            assertThat(spent(new Decision(new CommitCertificate(0, 100, DIGEST, List.of()), batch)))
                    .isTrue();

            assertThat(spent(new BatchBody(batch))).isTrue();
            emit(new Effect.Send(NodeId.replica(1), new BatchFetch(List.of(batch.digest()))));
            assertThat(spent(new BatchBody(batch))).isFalse();
            assertThat(spent(new BatchBody(batch))).isTrue();
        }
    }

    /** A body that passes the filter can still be dropped, for example because its sender is a client or is blocked. */
    @Test
    void bodyFromOneSenderDoesNotDisplaceTheResponseOfAnother() {
        BatchBody body = new BatchBody(DriverFixture.batch(Administrators.FIRST_ID, 1, ""));
        BatchFetch fetch = new BatchFetch(List.of(body.batch().digest()));
        emit(new Effect.Send(NodeId.replica(1), fetch));
        emit(new Effect.Send(NodeId.replica(2), fetch));
        assertThat(List.of(NodeId.client(1), NodeId.replica(3), NodeId.replica(2), NodeId.replica(1)))
                .filteredOn(sender -> !spent(sender, body))
                .containsExactly(NodeId.replica(2), NodeId.replica(1));
    }

    @Test
    void prePrepareIsNeverSpent() {
        prepared(1, 5);
        executed(5);
        Statement prePrepare = new PrePrepare(1, 5, DIGEST, 1);
        assertThat(spent(DriverFixture.signed(prePrepare))).isFalse();
    }
}
