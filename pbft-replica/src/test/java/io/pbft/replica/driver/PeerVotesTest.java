package io.pbft.replica.driver;

import static io.pbft.replica.driver.DriverFixture.VERIFIER;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Input;
import io.pbft.replica.votes.PeerVotes;
import io.pbft.replica.votes.VoteReport;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Observes replica 3 from replica 0. */
class PeerVotesTest {
    private static final Digest DIGEST = Digest.of(Bytes.utf8("batch"));
    private static final Digest OTHER = Digest.of(Bytes.utf8("different"));
    private static final int OVERDUE_MILLIS = DriverFixture.CONFIG.parameters().fairnessTimeoutMillis();

    private final PeerVotes votes = new PeerVotes(DriverFixture.CONFIG);

    private void receive(Statement vote) {
        votes.onMessage(vote.signer(), DriverFixture.signed(vote));
    }

    private void receiveForged(Statement vote) {
        Signature ofOtherVote = DriverFixture.signed(new Commit(1, 1, OTHER, 3)).signature();
        votes.onMessage(vote.signer(), new Signed<>(vote, ofOtherVote));
    }

    private void commit(long seq, int... replicas) {
        IntStream.of(replicas).forEach(replica -> receive(new Commit(1, seq, DIGEST, replica)));
    }

    private void waitMillis(long millis) {
        for (long i = 0; i < millis / DriverFixture.CONFIG.parameters().tickMillis(); i++) {
            votes.onInput(DriverFixture.TICK);
        }
    }

    private void reportsExecuted(long seq, long awaitedSeq) {
        votes.onMessage(NodeId.replica(3), new Status(1, false, seq, 0, false, awaitedSeq));
    }

    private List<String> observed() {
        return votes.report(VERIFIER).observations().stream()
                .filter(each -> each.peer() == 3)
                .map(each -> each.type() + " " + each.result() + " " + each.seq())
                .toList();
    }

    @Test
    void voteMatchesBeforeTheOwnVoteAndManyWindowsAfterIt() {
        commit(1, 3, 0, 1);
        assertThat(observed()).containsExactly("COMMIT MATCHED 1");

        IntStream.rangeClosed(2, 3_000).forEach(seq -> commit(seq, 0, 1, 2));
        commit(2, 3);
        assertThat(observed()).containsExactly("COMMIT MATCHED 2");
    }

    @Test
    void voteIsMissingUntilARecentOneMatches() {
        commit(1, 0, 1);
        commit(2, 0, 1);
        waitMillis(OVERDUE_MILLIS / 2);
        assertThat(observed()).isEmpty();
        waitMillis(OVERDUE_MILLIS / 2);
        commit(3, 0, 1);
        commit(1, 3);
        assertThat(observed()).containsExactly("COMMIT MISSING 3");

        commit(2, 3);
        commit(3, 3);
        waitMillis(2L * OVERDUE_MILLIS);
        assertThat(observed()).containsExactly("COMMIT MATCHED 3");
    }

    @Test
    void peerIsIdleUntilACommitIsDueOnItsConnection() {
        assertThat(votes.report(VERIFIER).idlePeers()).containsExactly(1, 2, 3);
        commit(1, 0, 1, 2);
        waitMillis(OVERDUE_MILLIS);
        reportsExecuted(1, 0);
        assertThat(observed()).isEmpty();
        assertThat(votes.report(VERIFIER).idlePeers())
                .as("an excused COMMIT was due")
                .isEmpty();

        votes.onInput(new Input.ConnectionChanged(3, true));
        assertThat(votes.report(VERIFIER).idlePeers()).containsExactly(3);
        commit(2, 0, 1, 2);
        assertThat(votes.report(VERIFIER).idlePeers()).isEmpty();
    }

    @Test
    void voteThatNoPeerSharesIsNotExpected() {
        receive(new Checkpoint(8, DIGEST, 0));
        waitMillis(2L * OVERDUE_MILLIS);

        assertThat(votes.report(VERIFIER).observations()).isEmpty();
    }

    @Test
    void outvotedReplicaComplainsAboutNoPeerButKnowsTheBatch() {
        IntStream.range(0, 4).forEach(id -> receive(new OutcomeVote(0, 5, id == 0 ? OTHER : DIGEST, id)));
        waitMillis(OVERDUE_MILLIS);

        assertThat(votes.report(VERIFIER).observations()).isEmpty();
        assertThat(votes.differingOutcomeSeq()).isEqualTo(5);
    }

    @Test
    void oneSkippedRangeIsIntermittentForAWhileAndRepeatedOnesAreMissing() {
        for (int seq = 1; seq <= 200; seq++) {
            commit(seq, 0, 1);
            if (seq < 10 || (seq >= 50 && seq <= 100) || (seq > 100 && seq % 10 == 0)) {
                commit(seq, 3);
            }
            if (seq == 56 || seq == 57 || seq == 200) {
                assertThat(observed())
                        .containsExactly("COMMIT " + (seq == 56 ? "INTERMITTENT" : seq == 57 ? "MATCHED" : "MISSING")
                                + " " + seq);
            }
        }
    }

    @Test
    void secondFetchedCheckpointIsExcusedOnceThePeerCommits() {
        for (long seq : List.of(8, 16)) {
            receive(new Checkpoint(seq, DIGEST, 0));
            receive(new Checkpoint(seq, DIGEST, 1));
            waitMillis(OVERDUE_MILLIS);
            reportsExecuted(seq, 0);
        }
        assertThat(observed()).containsExactly("CHECKPOINT MISSING 16");

        commit(17, 0, 3);
        reportsExecuted(17, 0);
        assertThat(observed()).containsExactly("COMMIT MATCHED 17");
    }

    @Test
    void relayedVoteAndSecondVoteDoNotCount() {
        receive(new Prepare(1, 1, OTHER, 3));
        receive(new Prepare(1, 1, DIGEST, 3));
        receive(new Prepare(1, 1, DIGEST, 0));
        commit(1, 0, 1);
        votes.onMessage(NodeId.replica(3), DriverFixture.signed(new Commit(1, 1, DIGEST, 1)));
        waitMillis(OVERDUE_MILLIS);

        assertThat(observed()).containsExactly("PREPARE MISSING 1", "COMMIT MISSING 1");
        assertThat(votes.report(VERIFIER).hasMatch(1, MessageType.PREPARE, 1))
                .as("the primary")
                .isTrue();
    }

    @Test
    void differenceOutlastsLaterMatchesForTenMinutes() {
        for (long seq = 5; seq <= 7; seq++) {
            receive(new OutcomeVote(0, seq, DIGEST, 0));
            receive(new OutcomeVote(0, seq, seq < 7 ? OTHER : DIGEST, 3));
            receive(new OutcomeVote(0, seq, DIGEST, 1));
        }
        waitMillis(PeerVotes.DIFFERENCE_MILLIS - 1_000);
        assertThat(observed()).containsExactly("OUTCOME DIFFERED 5");
        assertThat(votes.differingOutcomeSeq()).isEqualTo(5);

        waitMillis(1_000);
        assertThat(observed()).containsExactly("OUTCOME MATCHED 7");
        assertThat(votes.differingOutcomeSeq()).isZero();
    }

    @Test
    void reconnectionDiscardsMatchesButKeepsADifferenceUntilTheNextMatch() {
        commit(1, 0, 3);
        receive(new Checkpoint(8, DIGEST, 0));
        receive(new Checkpoint(8, DIGEST, 1));
        receive(new Checkpoint(8, OTHER, 3));
        votes.onInput(new Input.ConnectionChanged(3, true));
        assertThat(observed()).containsExactly("CHECKPOINT DIFFERED 8");

        receive(new Checkpoint(16, DIGEST, 0));
        receive(new Checkpoint(16, DIGEST, 3));
        assertThat(observed()).containsExactly("CHECKPOINT MATCHED 16");
    }

    @Test
    void peerThatClaimsToHaveCaughtUpIsExcusedAtMostTwice() {
        for (long seq = 1; seq <= 3; seq++) {
            commit(seq, 0, 1);
            reportsExecuted(seq, seq == 1 ? 0 : 99);
            waitMillis(OVERDUE_MILLIS);
            reportsExecuted(seq - 1, 0);
            assertThat(observed()).containsExactly("COMMIT MISSING " + seq);
            reportsExecuted(seq, 0);
            assertThat(observed()).hasSize(seq < 3 ? 0 : 1);
        }
    }

    @Test
    void matchWithAnInvalidSignatureIsMissingForTenMinutesOrUntilThePeerReconnects() {
        commit(1, 0, 1);
        receiveForged(new Commit(1, 1, DIGEST, 3));
        assertThat(observed()).containsExactly("COMMIT MISSING 1");

        commit(2, 0, 1, 3);
        waitMillis(PeerVotes.DIFFERENCE_MILLIS - 1_000);
        assertThat(observed()).containsExactly("COMMIT MISSING 2");
        waitMillis(1_000);
        assertThat(observed()).containsExactly("COMMIT MATCHED 2");

        commit(3, 0, 1);
        receiveForged(new Commit(1, 3, DIGEST, 3));
        assertThat(observed()).containsExactly("COMMIT MISSING 3");
        votes.onInput(new Input.ConnectionChanged(3, true));
        commit(4, 0, 1, 3);
        assertThat(observed()).containsExactly("COMMIT MATCHED 4");
    }

    @Test
    void validOlderVoteDoesNotHideAnInvalidSignature() {
        for (long seq = 1; seq <= 2; seq++) {
            receive(new Prepare(1, seq, DIGEST, 0));
        }
        receiveForged(new Prepare(1, 2, DIGEST, 3));
        receive(new Prepare(1, 1, DIGEST, 3));
        receiveForged(new OutcomeVote(0, 2, DIGEST, 3));
        receive(new OutcomeVote(0, 2, DIGEST, 0));

        assertThat(observed()).containsExactly("PREPARE MISSING 2", "OUTCOME MISSING 2");
    }

    /** A correct peer may send such a vote at the boundary, and it is not valid in this era. */
    @Test
    void outcomeOfADifferentEraIsNeitherAMatchNorInvalid() {
        receive(new OutcomeVote(0, 5, DIGEST, 0));
        receive(new OutcomeVote(1, 5, DIGEST, 3));
        assertThat(observed()).isEmpty();

        receive(new OutcomeVote(0, 5, DIGEST, 3));
        assertThat(observed()).containsExactly("OUTCOME MATCHED 5");
    }

    @Test
    void reportsVerifyOnlyTheLastMatchOfEachPeerOnce() {
        Verifier verifier = DriverFixture.verifier(DriverFixture.SCHEME, 100);
        IntStream.rangeClosed(1, 20).forEach(seq -> commit(seq, 0, 1, 2, 3));

        assertThat(votes.report(verifier)).isEqualTo(votes.report(verifier));
        assertThat(verifier.cacheMisses()).isEqualTo(3);
    }

    @Test
    void driverObservesAVoteThatItDiscardsUnverified() {
        DriverFixture bench = new DriverFixture(input -> List.of());
        long farAhead = 1_000_000;
        for (int replica : List.of(0, 3)) {
            Commit vote = new Commit(1, farAhead, DIGEST, replica);
            assertThat(bench.driver.discardIfObsolete(vote.signer(), DriverFixture.signed(vote)))
                    .isTrue();
        }

        assertThat(bench.driver.voteReport(VERIFIER).observations())
                .containsExactly(
                        new VoteReport.Observation(3, MessageType.COMMIT, VoteReport.Result.MATCHED, farAhead));
    }
}
