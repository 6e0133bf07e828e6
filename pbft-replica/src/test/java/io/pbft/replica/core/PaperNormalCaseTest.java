package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ordering.Pipeline;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests each rule of the normal case (TOCS'02, sections 4.1 to 4.4; OSDI'99, sections 4.1 and 4.2). */
class PaperNormalCaseTest {
    private final CoreHarness world = new CoreHarness(4);
    private final Batch batch = world.batch("a");
    private final ProposedBatch proposedBatch = world.proposedBatch(0, 1, batch);

    private CoreHarness.Node backup() {
        return world.node(3);
    }

    private void alone() {
        world.link = letter -> letter.from().isClient();
    }

    /** TOCS'02, section 4.1: the primary of view v is replica v mod n. */
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 7, 10})
    void thePrimaryIsTheViewModuloTheNumberOfReplicas(int n) {
        CoreHarness other = new CoreHarness(n);
        for (int id = 0; id < n; id++) {
            assertThat(other.node(id).report().primary()).isEqualTo(id == 0);
        }
        for (int sender = 0; sender < new io.pbft.protocol.Quorum(n).weak(); sender++) {
            other.receive(
                    n - 1,
                    sender,
                    other.viewChange(sender, n + 2L, io.pbft.protocol.message.CheckpointCertificate.GENESIS));
        }
        other.deliver();
        other.tick(30);
        assertThat(other.node(2).report().primary())
                .isEqualTo(other.node(2).report().view() % n == 2);
    }

    /** OSDI'99, section 4.2: a backup accepts a PRE-PREPARE of its view, and only then sends PREPARE. */
    @Test
    void aBackupPreparesAPrePrepareOfItsView() {
        alone();
        world.receive(3, 0, proposedBatch);
        assertThat(backup().promises(Promise.SendPrepare.class))
                .extracting(promise -> promise.prepare().digest())
                .containsExactly(batch.digest());
        world.receive(3, 1, world.proposedBatch(1, 2, world.batch("of a later view")));
        assertThat(backup().promises(Promise.SendPrepare.class)).hasSize(1);
    }

    /** OSDI'99, section 4.2: a backup accepts only one digest per view and sequence number. */
    @Test
    void conflictingPrePrepareIsRejectedAndKeptAsEvidence() {
        alone();
        world.receive(3, 0, proposedBatch);
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch("b")));
        assertThat(backup().promises(Promise.SendPrepare.class)).hasSize(1);
        assertThat(backup().effects(Effect.StoreEvidence.class)).hasSize(1);
        Effect.StoreEvidence evidence =
                backup().effects(Effect.StoreEvidence.class).get(0);
        assertThat(((PrePrepare) evidence.first().statement()).digest()).isEqualTo(batch.digest());
    }

    /** OSDI'99, section 4.2: the sequence number must lie between the watermarks h and H = h + L. */
    @Test
    void sequenceNumberMustLieBetweenWatermarks() {
        alone();
        long high = world.parameters.window();
        world.receive(3, 0, world.proposedBatch(0, high + 1, world.batch("above")));
        assertThat(backup().promises(Promise.SendPrepare.class)).isEmpty();
        world.receive(3, 0, world.proposedBatch(0, high, world.batch("at H")));
        // A PRE-PREPARE in the last checkpoint interval is deferred until the primary proves that its window has
        // advanced.
        assertThat(backup().promises(Promise.SendPrepare.class)).isEmpty();
        long first = world.parameters.checkpointInterval();
        world.receive(3, 0, new StableProof(world.checkpointCertificate(first, Digest.of(Bytes.utf8("state")))));
        assertThat(backup().promises(Promise.SendPrepare.class)).hasSize(1);
    }

    /** OSDI'99, section 4.2: prepared(m, v, n, i) needs the PRE-PREPARE and 2f PREPAREs of different backups for it. */
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 6, 7, 8, 10, 13})
    @DisplayName("Prepared needs matching PREPAREs from distinct backups that form a quorum with the primary")
    void preparedNeedsMatchingPreparesFromDistinctBackups(int n) {
        CoreHarness other = new CoreHarness(n);
        other.link = letter -> letter.from().isClient();
        int needed = new io.pbft.protocol.Quorum(n).prepares();
        Batch wrong = other.batch("wrong");
        other.receive(n - 1, 0, other.proposedBatch(0, 1, batch));
        other.receive(n - 1, 1, other.prepare(1, 0, 1, batch));
        other.receive(n - 1, 1, other.prepare(1, 0, 1, batch));
        other.receive(n - 1, 2, other.prepare(2, 0, 1, wrong));
        other.receive(n - 1, 2, other.prepare(2, 0, 1, batch));
        // So far only its own vote and that of replica 1 count. The second vote of replica 2 does not.
        for (int sender = 3; sender < n - 1 && sender < needed + 1; sender++) {
            assertThat(other.node(n - 1).promises(Promise.SendCommit.class)).isEmpty();
            other.receive(n - 1, sender, other.prepare(sender, 0, 1, batch));
        }
        int matching = 2 + Math.min(needed + 1, n - 1) - 3;
        assertThat(other.node(n - 1).promises(Promise.SendCommit.class)).hasSize(matching >= needed ? 1 : 0);
        assertThat(other.node(n - 1).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    /** OSDI'99, section 4.2: PREPAREs may come before the PRE-PREPARE that they are for. */
    @Test
    void preparesThatArriveBeforePrePrepareCount() {
        alone();
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        world.receive(3, 2, world.prepare(2, 0, 1, batch));
        assertThat(backup().promises(Promise.SendCommit.class)).isEmpty();
        world.receive(3, 0, proposedBatch);
        assertThat(backup().promises(Promise.SendCommit.class)).hasSize(1);
    }

    /**
     * OSDI'99, section 4.2: a request is executed only after committed-local, which needs 2f + 1 matching COMMITs.
     */
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 6, 7, 8, 10, 13})
    void committedNeedsQuorumOfMatchingCommitsFromDistinctReplicas(int n) {
        CoreHarness other = new CoreHarness(n);
        other.link = letter -> letter.from().isClient();
        int quorum = new io.pbft.protocol.Quorum(n).quorum();
        other.receive(n - 1, 0, other.proposedBatch(0, 1, batch));
        other.receive(n - 1, 0, other.commit(0, 0, 1, other.batch("wrong")));
        for (int sender = 1; sender <= quorum; sender++) {
            assertThat(other.node(n - 1).executed).isEmpty();
            other.receive(n - 1, 1, other.commit(1, 0, 1, batch));
            other.receive(n - 1, 1, other.commit(sender, 0, 1, batch));
        }
        assertThat(other.node(n - 1).executed).containsExactly("a");
    }

    @Test
    void commitsOfDifferentViewsDoNotAddUp() {
        alone();
        world.receive(3, 0, proposedBatch);
        world.receive(3, 0, world.commit(0, 0, 1, batch));
        world.receive(3, 1, world.commit(1, 1, 1, batch));
        world.receive(3, 2, world.commit(2, 2, 1, batch));
        assertThat(backup().executed).isEmpty();
    }

    /** TOCS'02, section 4.3: a request is executed only after all lower sequence numbers. */
    @Test
    void batchesExecuteInSequenceNumberOrder() {
        alone();
        Batch second = world.batch(world.wallMillis(), List.of(world.request(1, 1, "b")));
        world.receive(3, 0, world.decision(0, 2, second));
        assertThat(backup().executed).isEmpty();
        world.receive(3, 0, world.decision(0, 1, batch));
        assertThat(backup().executed).containsExactly("a", "b");
    }

    /** TOCS'02, section 4.2: a replica resends the reply to an executed request instead of executing it again. */
    @Test
    void retransmittedRequestIsAnsweredFromCache() {
        Signed<Request> request = world.submit(0, 1, "a", 0);
        world.deliver();
        world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 3, request));
        world.deliver();
        assertThat(backup().executed).containsExactly("a");
        List<Effect.SendReplies> replies = backup().effects(Effect.SendReplies.class);
        assertThat(replies).hasSize(2);
        assertThat(replies.get(1).replies()).isEqualTo(replies.get(0).replies());
    }

    /** OSDI'99, section 4.1: a backup forwards a request that it has not executed to the primary. */
    @Test
    void backupForwardsRequestAndRetriesAfterLoss() {
        world.submit(0, 1, "a", 3);
        world.deliver();
        assertThat(world.node(0).executed).containsExactly("a");
        world.link = letter -> letter.from().isClient() || letter.to() != 0;
        world.submit(0, 2, "b", 3);
        world.deliver();
        world.link = letter -> true;
        world.tick(world.ticks(4 * world.parameters.statusIntervalMillis()));
        assertThat(world.node(0).executed).containsExactly("a", "b");
        assertThat(world.node(0).report().view()).isZero();
    }

    /**
     * A checkpoint is taken every K sequence numbers (OSDI'99, section 4.3) and becomes stable with a quorum of
     * matching CHECKPOINTs (TOCS'02, section 4.4).
     */
    @Test
    void checkpointIsTakenEveryIntervalAndBecomesStableWithQuorum() {
        for (int i = 1; i <= 9; i++) {
            world.submit(0, i, "op" + i, 0);
            world.deliver();
        }
        assertThat(backup().effects(Effect.TakeSnapshot.class))
                .extracting(Effect.TakeSnapshot::seq)
                .containsExactly(4L, 8L);
        assertThat(backup().effects(Effect.TruncateJournal.class))
                .extracting(truncate -> truncate.stable().seq())
                .containsExactly(4L, 8L);
        for (Effect.TruncateJournal truncate : backup().effects(Effect.TruncateJournal.class)) {
            assertThat(truncate.stable().proof()).hasSize(3);
        }
        assertThat(backup().report().logSlots())
                .as("slots below the low watermark are discarded")
                .isEqualTo(1);
    }

    /** A backup accepts the primary's timestamp only if it is close to its own clock. */
    @Test
    void timestampIsCheckedAndAgreedTimeNeverDecreases() {
        alone();
        long skew = world.parameters.clockSkewMillis();
        Signed<Request> one = world.request(0, 1, "a");
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch(world.wallMillis() + skew + 1, List.of(one))));
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch(world.wallMillis() - skew - 1, List.of(one))));
        assertThat(backup().promises(Promise.SendPrepare.class)).isEmpty();
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch(world.wallMillis() + skew, List.of(one))));
        assertThat(backup().promises(Promise.SendPrepare.class)).hasSize(1);
        world.receive(3, 0, world.decision(0, 1, world.batch(world.wallMillis() + skew, List.of(one))));
        world.receive(3, 0, world.decision(0, 2, world.batch(world.wallMillis(), List.of(world.request(0, 2, "b")))));
        world.receive(3, 0, world.decision(0, 3, Batch.NULL));
        assertThat(backup().effects(Effect.Execute.class))
                .extracting(Effect.Execute::timeMillis)
                .containsExactly(world.wallMillis() + skew, world.wallMillis() + skew, world.wallMillis() + skew);
    }

    /** SRDS'21 and Paxos quorum reads: see spec/reads.md. */
    @Test
    void upToDateReadWaitsForPromisedCommits() {
        alone();
        world.receive(3, 0, proposedBatch);
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        assertThat(backup().promises(Promise.SendCommit.class)).hasSize(1);
        world.step(
                3,
                new Input.Received(world.verified(NodeId.client(0), new ReadRequest(1, true, true, Bytes.utf8("q")))));
        world.step(
                3,
                new Input.Received(world.verified(NodeId.client(0), new ReadRequest(2, false, true, Bytes.utf8("q")))));
        assertThat(backup().effects(Effect.RunQuery.class))
                .extracting(Effect.RunQuery::nonce)
                .containsExactly(2L);
        world.receive(3, 0, world.decision(0, 1, batch));
        assertThat(backup().effects(Effect.RunQuery.class))
                .extracting(Effect.RunQuery::nonce)
                .containsExactly(2L, 1L);
        assertThat(backup().effects(Effect.RunQuery.class).get(1).seq()).isEqualTo(1);
    }

    @Test
    void upToDateReadWaitsForCommitsPromisedBeforeRestart() {
        alone();
        world.receive(3, 0, proposedBatch);
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        world.crash(3);
        world.restart(3);
        world.step(
                3,
                new Input.Received(world.verified(NodeId.client(0), new ReadRequest(1, true, true, Bytes.utf8("q")))));
        assertThat(backup().effects(Effect.RunQuery.class)).isEmpty();
    }

    /** Lost messages are retransmitted, so that loss by itself causes no view change. */
    @ParameterizedTest
    @ValueSource(
            classes = {
                ProposedBatch.class,
                io.pbft.protocol.message.Prepare.class,
                io.pbft.protocol.message.Commit.class
            })
    void lostVotesAreResentWithoutViewChange(Class<?> lost) {
        world.link = letter -> !lost.isInstance(letter.message())
                && !(letter.message() instanceof Signed<?> signed && lost.isInstance(signed.statement()));
        world.submit(0, 1, "a", world.all());
        world.deliver();
        assertThat(backup().executed).isEmpty();
        world.link = letter -> true;
        world.tick(world.ticks(world.parameters.statusIntervalMillis()) * 3);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).containsExactly("a");
            assertThat(node.report().view()).isZero();
        }
    }

    @Test
    @DisplayName("TOCS'02 4.3: a PREPARE for an earlier view is ignored, and one for a later view is stored")
    void prepareOfEarlierViewIsIgnored() {
        alone();
        world.receive(3, 1, world.newView(1, viewChanges(1), 1));
        Batch batch = world.batch("a");
        world.receive(3, 2, world.prepare(2, 0, 1, batch));
        assertThat(world.node(3).report().ignoredMessages()).containsEntry("PREPARE of an earlier view", 1L);
        assertThat(world.node(3).report().logSlots()).isZero();
        world.receive(3, 0, world.prepare(0, 2, 1, batch));
        world.receive(3, 1, world.prepare(1, 2, 1, batch));
        world.receive(3, 2, world.newView(2, viewChanges(2), 1));
        world.receive(3, 2, world.proposedBatch(2, 1, batch));
        assertThat(world.node(3).promises(Promise.SendCommit.class)).hasSize(1);
    }

    private List<Signed<ViewChange>> viewChanges(long view) {
        return List.of(
                world.viewChange(0, view, CheckpointCertificate.GENESIS),
                world.viewChange(1, view, CheckpointCertificate.GENESIS),
                world.viewChange(2, view, CheckpointCertificate.GENESIS));
    }

    @Test
    @DisplayName("TOCS'02 6.1: the pipeline depth limits the primary's batches in flight")
    void thePipelineIsBounded() {
        alone();
        world.submit(0, 1, "first", 0);
        // The batch is slow although it runs alone, so the primary assumes high latency.
        world.tick(Pipeline.HIGH_LATENCY_TICKS + 1);
        decide(1);
        for (int i = 2; i <= 20; i++) {
            world.submit(0, i, "op" + i, 0);
            world.tick(1);
        }
        int depth = world.parameters.pipelineDepth();
        assertThat(world.node(0).promises(Promise.SendPrePrepare.class)).hasSize(1 + depth);
        decide(2);
        assertThat(world.node(0).promises(Promise.SendPrePrepare.class)).hasSize(1 + depth + 1);
    }

    private void decide(int seq) {
        world.receive(
                0,
                1,
                world.decision(0, seq, world.node(0).prePrepares.get(seq - 1).batch()));
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(seq);
    }

    @Test
    @DisplayName("Unlike TOCS'02 4.3, a quorum of COMMITs decides a batch even if it has not prepared locally")
    void aQuorumOfCommitsDecidesWithoutPrepares() {
        alone();
        Batch batch = world.batch("a");
        world.receive(3, 0, world.proposedBatch(0, 1, batch));
        for (int sender = 0; sender < 3; sender++) {
            world.receive(3, sender, world.commit(sender, 0, 1, batch));
        }
        assertThat(world.node(3).promises(Promise.SendCommit.class)).isEmpty();
        assertThat(world.node(3).executed).containsExactly("a");
    }
}
