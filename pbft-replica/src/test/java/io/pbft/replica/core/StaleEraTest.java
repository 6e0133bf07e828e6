package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests a replica that voted in era 1, lost its disk and starts with the configuration of era 0. It must not conclude
 * there that it may vote, because it would carry that conclusion into era 1 (rule: stale era).
 */
class StaleEraTest extends ReconfigurableCluster {
    private final Era first = world.node(0).era;

    /**
     * Replica 3 never left era 0, replica 0 signed the boundary and was removed, and replica 1 is faulty. Together they
     * are a quorum that responds in era 0.
     */
    @Test
    void rejoinDoesNotFinishInAnEraThatHasEnded() {
        world.crash(3);
        CheckpointCertificate old = orderUntilStable(2L * world.parameters.window());
        assertThat(adopt(plan(1, world.parameters, 1, 1, 2, 3, 4))).isEqualTo(Verdict.DONE);
        tickUntil(100, () -> inEra(1, 1, 2));
        CheckpointCertificate boundary = world.node(1).links.get(0).border();
        world.link = letter -> false;
        restartEmptyInFirstEra(2, true);

        Status atStart = new Status(0, false, 0, 0, true, 0);
        world.receive(2, 3, atStart);
        world.receive(2, 1, atStart);
        world.tick(1);
        // The faulty replica replays a checkpoint that is two windows above every one reported so far.
        world.receive(2, 1, new StableProof(old));
        world.tick(50);
        assertThat(world.node(2).report().lastExecuted()).isEqualTo(old.seq());
        assertThat(world.node(2).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);

        world.link = letter -> letter.to() == 2
                ? letter.from().equals(NodeId.replica(0)) && !(letter.message() instanceof Link)
                : letter.to() == 0 && letter.from().equals(NodeId.replica(2));
        world.tick(200);
        assertThat(world.node(2).signedStatements).isEmpty();
        assertThat(world.node(2).report().stableCheckpoint()).isEqualTo(boundary.seq());
        assertThat(inEra(1, 2)).isTrue();
        assertThat(world.node(2).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);
    }

    /** Replica 3 is correct. It was offline when replica 4 replaced it, so it still waits for that learner. */
    @Test
    void formerLearnerDoesNotReportReadyInAnEraThatHasEnded() {
        assertThat(await(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        CheckpointCertificate old = orderUntilStable(1);
        world.crash(3);
        world.join(4, 0);
        tickUntil(400, () -> inEra(1, 0, 1, 2, 4));
        world.link = letter -> letter.to() >= 3 && letter.from().index() >= 3;
        world.restart(3);
        restartEmptyInFirstEra(4, false);

        world.tick(200);
        // Replica 1 is faulty and confirms the old checkpoint.
        world.receive(4, 1, new StableProof(old));
        world.tick(200);
        assertThat(world.node(4).report().lastExecuted()).isEqualTo(old.seq());
        world.link = letter -> true;
        tickUntil(200, () -> inEra(1, 4));

        // Without a READY, the data directory makes the replica rejoin.
        assertThat(world.node(4).effects(Effect.SubmitRequest.class)).isEmpty();
    }

    private CheckpointCertificate orderUntilStable(long seq) {
        while (world.node(0).stable.seq() < seq) {
            ask();
            world.deliver();
        }
        return world.node(0).stable;
    }

    private void restartEmptyInFirstEra(int id, boolean rejoining) {
        CoreHarness.Node node = world.node(id);
        world.crash(id);
        node.era = first;
        List.of(node.links, node.effects, node.signedStatements).forEach(List::clear);
        world.loseDisk(id);
        world.restart(id, rejoining);
    }
}
