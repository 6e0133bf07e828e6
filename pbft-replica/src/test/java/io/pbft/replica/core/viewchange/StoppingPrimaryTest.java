package io.pbft.replica.core.viewchange;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import org.junit.jupiter.api.Test;

/**
 * Tests that a graceful shutdown of the primary costs clients no timeout (rule: orderly stop). The clock never
 * advances.
 */
class StoppingPrimaryTest {
    @Test
    void stoppingPrimaryHandsOverViewAndPendingRequests() {
        CoreHarness world = new CoreHarness(4);
        world.submit(0, 1, "a", world.all());
        world.deliver();
        // Only the primary has this request, and its PRE-PREPARE is lost.
        world.link = letter -> letter.message().type() != MessageType.PROPOSAL;
        world.submit(0, 2, "b", 0);
        world.deliver();
        world.link = letter -> true;
        world.step(0, new Input.ShutdownRequested());
        world.deliver();
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
            assertThat(node.report().view()).isEqualTo(1);
            assertThat(node.notes(CoreEvent.REQUEST_TIMED_OUT)).isEmpty();
            assertThat(node.executed).containsExactly("a", "b");
        }
        world.crash(0);
        world.submit(0, 3, "c", 1);
        world.deliver();
        assertThat(world.node(1).executed).containsExactly("a", "b", "c");
    }

    @Test
    void stoppingBackupCausesNoViewChange() {
        CoreHarness world = new CoreHarness(4);
        world.step(2, new Input.ShutdownRequested());
        world.deliver();
        assertThat(world.nodes)
                .allSatisfy(node -> assertThat(node.report().view()).isZero());
    }

    @Test
    void primaryThatKeepsRunningVotesInNextView() {
        CoreHarness world = new CoreHarness(4);
        world.step(0, new Input.ShutdownRequested());
        world.deliver();
        world.crash(3);
        world.submit(0, 1, "a", 0, 1, 2);
        world.deliver();
        assertThat(world.node(0).executed).containsExactly("a");
    }
}
