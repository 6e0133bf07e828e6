package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import org.junit.jupiter.api.Test;

/** Tests that a replica that left its view without its peers is reported and regains its vote. */
class LoneViewChangesTest {
    /** Isolates replica 3 from its peers until it leaves view 0, while the peers keep serving the client. */
    private static CoreHarness world() {
        CoreHarness world = new CoreHarness(4);
        world.link = letter -> letter.to() != 3 || letter.from().isClient();
        world.submit(0, 1, "a", world.all());
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        world.link = letter -> true;
        return world;
    }

    @Test
    void primaryResignsToRestoreLoneReplicasVote() {
        CoreHarness world = world();
        int patience = world.ticks(world.parameters.fairnessTimeoutMillis());
        world.tick(patience / 2);
        assertThat(world.node(3).executed).as("it still executes decisions").containsExactly("a");
        assertThat(world.node(0).report().view()).isZero();
        world.tick(patience / 2 + world.ticks(world.parameters.statusIntervalMillis()));
        Concern concern = new Concern(Concern.Kind.LEFT_ALONE, 3, 1);
        assertThat(concern.text())
                .isEqualTo("replica 3 left its view alone: it has no vote until the others reach view 1");
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.notes(CoreEvent.LEFT_ALONE))
                    .as("replica %d", node.id)
                    .hasSizeLessThanOrEqualTo(1);
            assertThat(node.report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
            assertThat(node.report().view()).isEqualTo(1);
            assertThat(node.report().concerns()).isEmpty();
        }
        assertThat(world.node(0).notes(CoreEvent.LEFT_ALONE)).hasSize(1);
        assertThat(world.node(0).notes(CoreEvent.LEFT_ALONE).get(0).detail()).isEqualTo(concern.text());

        world.crash(2);
        world.submit(0, 2, "b", world.all());
        world.deliver();
        assertThat(world.node(0).executed).as("a quorum with its vote").containsExactly("a", "b");
    }

    @Test
    void laggingLoneReplicaIsReportedButCausesNoResignation() {
        CoreHarness world = world();
        world.link = letter -> letter.to() != 3 || letter.message().type() == MessageType.STATUS;
        for (int i = 2; i <= 30; i++) {
            world.submit(0, i, "op" + i, 0, 1, 2);
            world.tick(world.ticks(world.parameters.fairnessTimeoutMillis()) / 15);
        }
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().concerns())
                    .as("replica %d", node.id)
                    .containsExactly(new Concern(Concern.Kind.LEFT_ALONE, 3, 1));
        }
        assertThat(world.node(0).report().view()).isZero();
    }

    /** Lets replica 3 claim for the given time that it has left each view. Only the current primary receives its claims. */
    private static void claimToLeave(CoreHarness world, int millis, boolean signed) {
        world.crash(3);
        int stepTicks = world.ticks(world.parameters.fairnessTimeoutMillis()) / 4;
        for (int ticks = 0; ticks < world.ticks(millis); ticks += stepTicks) {
            long view = world.node(0).report().view();
            world.receive((int) view % 4, 3, new Status(view + 1, true, 1_000_000, 0, true));
            if (signed) {
                world.receive((int) view % 4, 3, world.viewChange(3, view + 1, CheckpointCertificate.GENESIS));
            }
            world.tick(stepTicks);
        }
    }

    @Test
    void statusWithoutViewChangeCausesNoResignation() {
        CoreHarness world = new CoreHarness(4);
        claimToLeave(world, 4 * world.parameters.fairnessTimeoutMillis(), false);
        assertThat(world.node(0).report().view()).isZero();
    }

    @Test
    void clusterResignsForOneReplicaAtDoublingIntervals() {
        CoreHarness world = new CoreHarness(4);
        int holdDownMillis = world.parameters.viewChangeTimeoutMaxMillis();
        claimToLeave(world, holdDownMillis, true);
        assertThat(world.node(0).report().view()).isEqualTo(1);
        claimToLeave(world, 2 * holdDownMillis, true);
        assertThat(world.node(0).report().view()).isEqualTo(2);
    }

    @Test
    void primaryDoesNotResignToASuccessorThatUsedUpItsBudget() {
        CoreHarness world = new CoreHarness(4);
        world.step(0, new Input.ShutdownRequested());
        world.deliver();
        // Replica 1 ignores client 0 until the fairness timeout ends its view.
        world.link = letter -> letter.to() != 1
                || !CoreHarness.carries(letter, Request.class)
                || letter.from().equals(NodeId.client(1));
        world.submit(0, 1, "censored", world.all());
        for (int number = 1; world.node(0).report().view() == 1; number++) {
            world.submit(1, number, "served", 1);
            world.tick(20);
        }
        for (int primary = 2; primary < 4; primary++) {
            world.step(primary, new Input.ShutdownRequested());
            world.tick(20);
        }
        claimToLeave(world, 4 * world.parameters.fairnessTimeoutMillis(), true);
        assertThat(world.node(0).report().view()).isEqualTo(4);
    }

    @Test
    void resignationsInAnIdleClusterDoNotLengthenTheTimeouts() {
        CoreHarness world = new CoreHarness(4);
        for (int primary = 0; primary < 3; primary++) {
            world.step(primary, new Input.ShutdownRequested());
            world.tick(world.ticks(world.parameters.fairnessTimeoutMillis()));
        }
        world.link = letter -> letter.to() != 3;
        world.submit(0, 1, "a", world.all());
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
        assertThat(world.node(0).executed).containsExactly("a");
    }
}
