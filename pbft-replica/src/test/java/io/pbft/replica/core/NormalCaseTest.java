package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ordering.Pipeline;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NormalCaseTest {
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 6, 7, 10, 13})
    void aRequestToThePrimaryIsExecutedByAll(int n) {
        CoreHarness world = new CoreHarness(n);
        world.submit(0, 1, "a", 0);
        world.deliver();
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).containsExactly("a");
            assertThat(node.report().lastExecuted()).isEqualTo(1);
            assertThat(node.effects(Effect.SendReplies.class)).hasSize(1);
        }
    }

    @Test
    void manyRequestsAreExecutedInOneOrderAndCheckpointsMoveTheWindow() {
        CoreHarness world = new CoreHarness(4);
        for (int i = 1; i <= 40; i++) {
            world.submit(i % 3, 1 + (i - 1) / 3, "op" + i, 0);
            world.deliver();
        }
        List<String> order = world.node(0).executed;
        assertThat(order).hasSize(40);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).isEqualTo(order);
            assertThat(node.report().stableCheckpoint()).isEqualTo(40);
            assertThat(node.report().view()).isZero();
        }
    }

    /**
     * A batch costs the same votes at any size, so requests that arrive while one is in flight share the next batch.
     */
    @Test
    void queuedRequestsShareOneBatchOncePipelineIsEmpty() {
        CoreHarness world = new CoreHarness(4);
        CoreHarness.Node primary = world.node(0);
        receive(world, 1, "a");
        assertThat(proposedOperations(primary)).containsExactly(1);
        receive(world, 2, "b", "c");
        receive(world, 4, "d");
        world.step(0, new Input.Tick(world.wallMillis));
        assertThat(proposedOperations(primary)).containsExactly(1);
        world.deliver();
        assertThat(proposedOperations(primary)).containsExactly(1, 3);
        assertThat(primary.executed).containsExactly("a", "b", "c", "d");
    }

    @Test
    void largeBacklogIsProposedImmediately() {
        CoreHarness world = new CoreHarness(4);
        receive(world, 1, "a");
        String[] many = new String[Pipeline.OVERLAP_OPERATIONS_MIN];
        Arrays.fill(many, "b");
        receive(world, 2, many);
        assertThat(proposedOperations(world.node(0))).containsExactly(1, many.length);
    }

    @Test
    void requestsOfABurstShareOneBatch() {
        CoreHarness world = new CoreHarness(4);
        world.step(0, new Input.Burst(true));
        receive(world, 1, "a");
        receive(world, 2, "b");
        assertThat(proposedOperations(world.node(0))).isEmpty();
        world.step(0, new Input.Burst(false));
        assertThat(proposedOperations(world.node(0))).containsExactly(2);
    }

    /** Delivers a request to the primary without delivering the primary's messages. */
    private static void receive(CoreHarness world, long number, String... operations) {
        Signed<Request> request = world.request(0, number, operations);
        world.step(0, new Input.Received(world.verified(NodeId.client(0), request)));
    }

    private static List<Integer> proposedOperations(CoreHarness.Node node) {
        return node.promises(Promise.SendPrePrepare.class).stream()
                .map(proposed -> proposed.batch().operationCount())
                .toList();
    }

    @Test
    void votesAreNotSentBeforeTheyAreDurable() {
        CoreHarness world = new CoreHarness(4);
        world.node(1).disk = false;
        world.submit(0, 1, "a", 0);
        world.deliver();
        assertThat(world.sent)
                .noneMatch(letter -> letter.from().index() == 1
                        && letter.message() instanceof io.pbft.protocol.message.Signed<?> signed
                        && (signed.statement() instanceof Prepare || signed.statement() instanceof Commit));
        world.node(1).disk = true;
        world.persistPromises(world.node(1));
        world.deliver();
        world.tick(1);
        assertThat(world.node(1).executed).containsExactly("a");
    }

    @Test
    void aDeadPrimaryIsReplaced() {
        CoreHarness world = new CoreHarness(4);
        world.submit(0, 1, "a", 0);
        world.deliver();
        world.crash(0);
        world.submit(0, 2, "b", 1, 2, 3);
        world.deliver();
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 5);
        for (int i = 1; i < 4; i++) {
            assertThat(world.node(i).report().view()).isEqualTo(1);
            assertThat(world.node(i).executed).containsExactly("a", "b");
        }
        world.restart(0);
        world.tick(100);
        assertThat(world.node(0).executed).containsExactly("a", "b");
        assertThat(world.node(0).report().view()).isEqualTo(1);
    }
}
