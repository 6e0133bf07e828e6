package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/**
 * Tests that only clients that sign two requests with the same number are reported (rule: one request for a number).
 */
class ContradictionTest {
    private static final int LIAR = 2;

    private final CoreHarness world = new CoreHarness(4);

    private void noViewChanged() {
        for (int id : world.all()) {
            assertThat(world.node(id).report().view()).isZero();
        }
    }

    @Test
    @DisplayName("A client that sends each replica a different operation is reported, and one operation executes")
    void equivocatingClientIsReportedByAllReplicas() {
        for (int id : world.all()) {
            world.submit(LIAR, 1, "to replica " + id, id);
        }
        world.deliver();
        world.tick(3 * world.ticks(world.parameters.requestTimeoutMillis()));
        for (int id : world.all()) {
            assertThat(world.node(id).effects(Effect.ReportClientConflict.class))
                    .as("replica %s", id)
                    .isNotEmpty()
                    .containsOnly(new Effect.ReportClientConflict(LIAR));
            assertThat(world.node(id).executed).containsExactly("to replica 0");
            assertThat(world.node(id).report().queuedRequests()).isZero();
        }
        noViewChanged();
    }

    @Test
    void conflictingRequestGetsNoCachedReply() {
        world.submit(LIAR, 1, "the first", world.all());
        world.deliver();
        int answers = world.node(1).effects(Effect.SendReplies.class).size();
        world.submit(LIAR, 1, "the second", 1);
        world.deliver();
        assertThat(world.node(1).effects(Effect.SendReplies.class)).hasSize(answers);
        assertThat(world.node(1).effects(Effect.ReportClientConflict.class))
                .containsExactly(new Effect.ReportClientConflict(LIAR));
    }

    @Test
    void retransmissionsAreNotReported() {
        Signed<Request> request = world.submit(0, 1, "again and again", world.all());
        for (int id : world.all()) {
            for (int from : world.all()) {
                world.inFlight.add(new CoreHarness.Envelope(NodeId.replica(from), id, request));
            }
        }
        world.deliver();
        world.submit(0, 1, "again and again", world.all());
        world.deliver();
        for (int id : world.all()) {
            assertThat(world.node(id).effects(Effect.ReportClientConflict.class))
                    .isEmpty();
            assertThat(world.node(id).executed).containsExactly("again and again");
        }
    }
}
