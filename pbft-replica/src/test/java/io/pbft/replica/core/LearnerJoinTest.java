package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.admin.ReconfigurationState;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that a new replica becomes a member only after it has copied the state and reported that it is ready. */
class LearnerJoinTest extends ReconfigurableCluster {
    @Test
    void learnerBecomesMemberOnceItHasTheState() {
        ask();
        world.deliver();
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        // The new replica does not start. The cluster is unchanged and still tolerates the loss of a member.
        world.crash(2);
        for (int i = 0; i < 30; i++) {
            ask();
            world.deliver();
            world.tick(1);
        }
        world.restart(2);
        world.tick(60);
        assertThat(eraStatus().boundary()).isZero();
        assertThat(eraStatus().waitingPlan()).isPresent();
        assertThat(world.node(0).report().concerns()).containsExactly(new Concern(Concern.Kind.AWAITED, 4, 0));
        world.join(4, 0);
        assertThat(world.node(4).report().status()).isEqualTo(ReplicaReport.Status.JOINING);
        tickUntil(200, () -> inEra(1, 0, 1, 2, 4));
        assertThat(world.node(3).era.number()).isZero();
        ask();
        world.deliver();
        world.tick(20);
        allExecutedEverything(0, 1, 2, 4);
        assertThat(world.node(4).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(eraStatus().waitingPlan()).isEmpty();
    }

    /** Only the Byzantine member still has that state, and it could serve it as slowly as it likes. */
    @Test
    void outdatedProofFromOneMemberDoesNotDelayLearner() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        world.tick(100);
        StableProof outdated = new StableProof(world.node(3).stable);
        for (int i = 0; i < 30; i++) {
            ask();
            world.deliver();
        }
        world.nodes.forEach(node -> node.snapshots.remove(outdated.certificate().seq()));
        world.join(4, 0);
        world.receive(4, 3, outdated);
        assertThat(world.node(4).installing).contains(outdated.certificate());

        tickUntil(100, () -> inEra(1, 0, 1, 2, 4));
    }

    @Test
    void replayEndsOnlyAtATargetThatMakesTheLearnerReady() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        world.holdSnapshots = true;
        world.join(4, 0);
        for (int member = 0; member < 3; member++) {
            world.receive(4, member, new StableProof(world.checkpointCertificate(16, Digest.ZERO)));
        }

        world.receive(4, 0, new StableProof(world.checkpointCertificate(28, Digest.ZERO)));
        world.step(4, new Input.TransferFinishing());
        assertThat(world.node(4).installing.orElseThrow().seq()).isEqualTo(16);

        world.receive(4, 0, new StableProof(world.checkpointCertificate(32, Digest.ZERO)));
        world.step(4, new Input.TransferFinishing());
        assertThat(world.node(4).installing.orElseThrow().seq()).isEqualTo(32);
    }

    @Test
    void cancelledLearnerDoesNotJoin() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        assertThat(world.node(0).publishedKeys).containsKey(LearnerIds.clientId(4));
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        assertThat(world.node(0).publishedKeys).doesNotContainKey(LearnerIds.clientId(4));
        world.join(4, 0);
        world.tick(300);
        assertThat(eraStatus().waitingPlan()).isEmpty();
        assertThat(eraStatus().boundary()).isZero();
        assertThat(world.node(4).report().status()).isEqualTo(ReplicaReport.Status.JOINING);
        // A later reconfiguration does not add it either.
        assertThat(adopt(plan(1, with(3, 9), 2, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(200, () -> inEra(1, 0, 1, 2, 3));
    }

    @Test
    void planWaitsForAllLearnersAcrossRestart() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3, 4))).isEqualTo(Verdict.DONE);
        world.join(4, 0);
        world.node(4).store = true;
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3, 4, 5))).isEqualTo(Verdict.DONE);
        world.tick(200);
        assertThat(eraStatus().readyLearners()).containsExactly(4);
        assertThat(eraStatus().boundary()).isZero();
        world.tick(100);
        for (int id = 0; id < 4; id++) {
            world.crash(id);
        }
        for (int id = 0; id < 4; id++) {
            world.restart(id);
        }
        world.tick(20);
        assertThat(eraStatus().readyLearners()).containsExactly(4);
        world.join(5, 0);
        tickUntil(300, () -> inEra(1, 0, 1, 2, 3, 4, 5));
        ask();
        world.deliver();
        world.tick(20);
        allExecutedEverything(0, 1, 2, 3, 4, 5);
    }

    /** Sends a learner's "ready" request under its replica key, in the session that {@code epoch} selects. */
    private void saysReady(int id, long epoch) {
        Request request = new Request(
                LearnerIds.clientId(id),
                (world.wallMillis << ClientTable.EPOCH_RANDOM_BITS) + epoch,
                1,
                1,
                -1,
                List.of(new AdminOperation.LearnerReady().encode()));
        var signed = world.sealer(id).asLearner().seal(request).message();
        for (int to = 0; to < 4; to++) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.replica(id), to, signed));
        }
    }

    /** Any other operation is rejected before the signatures inside it are verified. */
    @Test
    void learnerMayOnlyReportThatItIsReady() {
        Plan joins = plan(1, world.parameters, 0, 0, 1, 2, 3, 4);
        assertThat(await(joins)).isEqualTo(Verdict.DONE);
        world.join(4, 0);
        for (AdminOperation operation :
                List.of(new AdminOperation.LearnerReady(), new AdminOperation.AdoptPlan(approved(joins)))) {
            Request request = new Request(LearnerIds.clientId(4), 1, 1, 1, -1, List.of(operation.encode()));
            var letter = new CoreHarness.Envelope(
                    NodeId.replica(4),
                    0,
                    world.sealer(4).asLearner().seal(request).message());
            assertThat(
                            world.verdict(letter, world.node(0).publishedKeys)
                                    instanceof io.pbft.protocol.validation.VerifierResult.Accepted)
                    .isEqualTo(operation instanceof AdminOperation.LearnerReady);
        }
    }

    /** The learner's request is queued or in transit when the administrators cancel its addition. */
    @Test
    void requestsOfCancelledLearnerAreDropped() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3, 4, 5))).isEqualTo(Verdict.DONE);
        world.join(4, 0);
        world.crash(4);
        world.tick(5);
        send(new AdminOperation.StagePlanForLearners(waiting(plan(1, world.parameters, 0, 0, 1, 2, 3, 5))));
        for (int i = 0; i < 20; i++) {
            saysReady(4, i);
        }
        world.deliver();
        ask();
        world.deliver();
        allExecutedEverything(0, 1, 2, 3);
    }

    /** This is true even if its report is in the same batch that replaces it. */
    @Test
    void replacedLearnerCannotMakePlanReady() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3, 4))).isEqualTo(Verdict.DONE);
        ReconfigurationState plans = new ReconfigurationState(world.config(0));
        plans.setWaitingPlan(1, approved(plan(1, world.parameters, 0, 0, 1, 2, 3, 4)));
        plans.setWaitingPlan(2, approved(plan(1, world.parameters, 0, 0, 1, 2, 3, 5)));
        plans.markLearnerReady(2, 4);
        assertThat(plans.boundarySeq()).isEqualTo(Long.MAX_VALUE);
    }

    /** The learner was ready, a different plan was adopted first, and the learner is now added again. */
    @Test
    void learnerAddedAgainRepeatsItsReadyReport() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3, 4, 5))).isEqualTo(Verdict.DONE);
        world.join(4, 0);
        tickUntil(300, () -> eraStatus().readyLearners().contains(4));
        world.tick(3_000);
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(200, () -> inEra(1, 0, 1, 2, 3));
        assertThat(await(plan(2, world.parameters, 0, 0, 1, 2, 3, 4, 5))).isEqualTo(Verdict.DONE);
        tickUntil(300, () -> eraStatus().readyLearners().contains(4));
    }

    @Test
    void signaturesForWaitingAndImmediatePlansAreNotInterchangeable() {
        Plan joins = plan(1, world.parameters, 0, 0, 1, 2, 3, 4);
        send(new AdminOperation.AdoptPlan(waiting(joins)));
        world.deliver();
        assertThat(eraStatus().boundary()).isZero();
        send(new AdminOperation.StagePlanForLearners(approved(joins)));
        world.deliver();
        assertThat(eraStatus().waitingPlan()).isEmpty();
    }

    /** A cancelled plan must not come back through its old signatures. */
    @Test
    void replacedPlanCannotBeReplayed() {
        Plan joins = plan(1, world.parameters, 0, 0, 1, 2, 3, 4);
        assertThat(await(joins)).isEqualTo(Verdict.DONE);
        world.tick(10);
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        assertThat(await(joins)).isEqualTo(Verdict.OUTDATED);
        assertThat(adopt(joins)).isEqualTo(Verdict.OUTDATED);
    }
}
