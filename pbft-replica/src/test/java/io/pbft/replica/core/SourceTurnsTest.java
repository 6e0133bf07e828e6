package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that no client gets a correct primary replaced (rule: sources take turns). A batch takes one tick, the request timeout
 * 50 ticks and the fairness timeout 200 ticks.
 */
class SourceTurnsTest {
    private static final long BEYOND_WINDOW = 1_000_000;
    private static final String LARGE = "x".repeat(2_000);

    private CoreHarness world = cluster(1);

    private static CoreHarness cluster(int batchOperationsMax) {
        CoreHarness cluster = new CoreHarness(
                4,
                CoreHarness.PARAMETERS.toBuilder()
                        .batchOperationsMax(batchOperationsMax)
                        .batchBytesMax(16 << 10)
                        .pipelineDepth(1)
                        .sessionWindow(4_096)
                        .checkpointInterval(64)
                        .window(256)
                        .build(),
                ReconfigurableCluster.founders());
        cluster.delay = letter -> letter.message() instanceof ProposedBatch ? 1 : 0;
        return cluster;
    }

    private void send(NodeId from, Signed<Request> request, int... replicas) {
        IntStream.of(replicas).forEach(to -> world.inFlight.add(new CoreHarness.Envelope(from, to, request)));
        world.deliver();
    }

    private void assertPrimaryIsNotSuspected() {
        assertThat(world.nodes).extracting(node -> node.report().view()).containsOnly(0L);
        assertThat(world.sent)
                .noneMatch(letter -> letter.message() instanceof Status status && status.isSlowPrimaryReport());
    }

    @ParameterizedTest
    @ValueSource(strings = {"small", "large", "faulty backup"})
    void forwardedRequestOvertakesRejectedOnesWithLowerNumbers(String kind) {
        NodeId source = kind.equals("faulty backup") ? NodeId.replica(3) : NodeId.client(0);
        for (int tick = 0; tick < 60; tick++) {
            for (int i = 0; i < 4; i++) {
                send(source, world.request(0, BEYOND_WINDOW + i, "rejected"), 0);
            }
            if (tick < 2) {
                world.submit(0, 2 * BEYOND_WINDOW + tick, kind.equals("large") ? LARGE : "waits", 1, 2);
            }
            world.tick(1);
        }
        assertPrimaryIsNotSuspected();
        assertThat(world.node(1).report().queuedRequests()).isZero();
    }

    @Test
    void announcedRequestOvertakesTheBacklogThatContainsIt() {
        IntStream.rangeClosed(1, 20).forEach(number -> world.submit(0, number, "backlog", 0));
        Signed<Request> large = world.submit(0, 21, LARGE, 0);
        world.deliver();
        world.receive(0, 1, RequestNotice.of(large.statement()));
        world.tick(5);
        assertThat(world.node(1).executed).contains(LARGE);
    }

    /** The four clients' rejected requests take 64 ticks in total. */
    @Test
    void roundOfRejectedRequestsRestartsTheRequestTimer() {
        world.delay = letter -> letter.message() instanceof ProposedBatch ? 16 : 0;
        IntStream.range(0, 4).forEach(client -> world.submit(client, BEYOND_WINDOW, LARGE, 0));
        world.submit(4, 1, "waits", 1, 2, 3);
        world.tick(90);
        assertPrimaryIsNotSuspected();
        assertThat(world.node(1).executed).containsExactly("waits");
    }

    /** Each backup times 16 requests, which wait for 48 that it does not know. */
    @Test
    void turnsOfOtherSourcesAreNotCharged() {
        world = cluster(100);
        world.delay = letter -> letter.message() instanceof ProposedBatch ? 3 : 0;
        for (int tick = 0; tick < 240; tick++) {
            world.submit(1, 1 + tick, "other client", 0);
            for (int i = 0; i < 64 && tick % 30 == 0; i++) {
                world.submit(0, 10L * tick + 64 - i, "op", i % 4);
            }
            world.tick(1);
        }
        assertPrimaryIsNotSuspected();
    }

    /** The primary drops its version of each request, because a third request settles it. */
    @Test
    void shorterRequestWithTheSameNumberIsNotBlamedOnPrimary() {
        for (long number = 2; number < 40; number += 3) {
            send(NodeId.client(0), world.request(0, number - 1, "op", "op"), 0);
            send(NodeId.client(0), world.request(0, number, "op"), 0);
            send(NodeId.client(0), world.request(0, number, "op", "op"), 1, 2, 3);
            world.tick(40);
        }
        assertPrimaryIsNotSuspected();
    }
}
