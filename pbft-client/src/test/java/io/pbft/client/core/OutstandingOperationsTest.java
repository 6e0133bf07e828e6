package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the operations in flight after their caller abandons them, or after a reconfiguration reduces the session window. */
class OutstandingOperationsTest extends ClientCoreFixture {
    private static final long SECOND_ERA = 1L << 40;

    @Test
    void abandonedOperationIsRetransmittedAndMayStillComplete() {
        // An operation that timed out is retried with the same number, never with a new one.
        Request request = onlyRequest(submit(1, OP));

        assertThat(step(new Input.AbandonCall(1))).containsExactly(new Effect.FailCall(1, CallFailure.UNKNOWN));
        assertThat(step(new Input.AbandonCall(1))).as("once").isEmpty();
        assertThat(ticks(config.retransmitTicks()))
                .containsExactly(toBackups(request), new Effect.SendRequest(List.of(0, 1, 2, 3), request));
        assertThat(completed(answer(request, 0, 1))).hasSize(1);
    }

    @Test
    void laterOperationWaitsForTheWindowSlotOfAnAbandonedOne() {
        core = new ClientCore(withWindow(1), EPOCH);
        Request first = onlyRequest(submit(1, OP));
        step(new Input.AbandonCall(1));

        assertThat(submit(2, Bytes.utf8("two"))).isEmpty();

        List<Effect> out = answer(first, 0, 1);
        assertThat(completed(out)).hasSize(1);
        assertThat(operations(out)).containsExactly("two");
    }

    @Test
    void partlyAbandonedRequestStaysInFlight() {
        core.step(List.of(new Input.Submit(1, OP), new Input.Submit(2, Bytes.utf8("two"))), effects);
        Request request = onlyRequest(effects.drain());
        step(new Input.AbandonCall(1));

        assertThat(ticks(config.retransmitTicks()))
                .containsExactly(toBackups(request), new Effect.SendRequest(List.of(0, 1, 2, 3), request));
        assertThat(completed(answer(request, 0, 1))).hasSize(2);
    }

    @Test
    void operationBehindAbandonedRequestsFailsAsNotSent() {
        for (int i = 1; i <= config.requestsInFlightMax(); i++) {
            submit(i, OP);
            step(new Input.AbandonCall(i));
        }

        assertThat(submit(9, OP)).isEmpty();
        assertThat(step(new Input.AbandonCall(9))).containsExactly(new Effect.FailCall(9, CallFailure.NOT_SENT));
        assertThat(core.needsIdleTicks()).as("the retransmissions continue").isTrue();
    }

    @Test
    void abandonedOperationIsGivenUpAfterTenMinutesWithAConnectedQuorum() {
        core = new ClientCore(withWindow(1), EPOCH);
        submit(1, OP);
        step(new Input.AbandonCall(1));
        submit(2, Bytes.utf8("two"));
        step(new Input.ConnectionChanged(3, false));
        assertThat(failuresIn(599)).isEmpty();

        step(new Input.ConnectionChanged(2, false));
        assertThat(failuresIn(1_200)).as("an outage does not count").isEmpty();
        step(new Input.ConnectionChanged(2, true));

        assertThat(ticks(1_000 / config.tickMillis()))
                .containsSubsequence(
                        new Effect.FailCall(1, CallFailure.GIVEN_UP),
                        new Effect.DiscardSignedRequest(1),
                        new Effect.SendRequest(
                                List.of(0), new Request(0, EPOCH, 2, 2, -1, List.of(Bytes.utf8("two")))));
        assertThat(failuresIn(1_200))
                .as("its caller still waits for the second")
                .isEmpty();
    }

    @Test
    void abandonedOperationOfARevokedClientIsGivenUp() {
        submit(1, OP);
        step(new Input.AbandonCall(1));
        for (int replica = 0; replica < 4; replica++) {
            step(new Input.ConnectionChanged(replica, false));
            step(new Input.KeyRejected(replica));
        }

        assertThat(failuresIn(600)).containsExactly(new Effect.FailCall(1, CallFailure.GIVEN_UP));
    }

    private List<Effect> failuresIn(int seconds) {
        return ticks(seconds * 1_000 / config.tickMillis()).stream()
                .filter(Effect.FailCall.class::isInstance)
                .toList();
    }

    @Test
    void newRequestsObeyAReducedWindow() {
        reduceWindow(3);
        assertThat(onlyRequest(submit(1, 10)).operations()).hasSize(3);
    }

    @Test
    void operationsBeyondAReducedWindowAreResentUnderTheSameNumbers() {
        Request whole = onlyRequest(submit(1, 8));
        List<ReplyLeaf> leaves = new ArrayList<>();
        List<Optional<Bytes>> results = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            leaves.add(TestCluster.leaf(whole, i, 7, i < 3 ? Outcome.EXECUTED : Outcome.OUT_OF_WINDOW, Bytes.EMPTY));
            results.add(Optional.of(Bytes.EMPTY));
        }
        receive(0, cluster.reply(0, SECOND_ERA, leaves, results));
        assertThat(completed(receive(1, cluster.reply(1, SECOND_ERA, leaves, results))))
                .hasSize(3);

        Request second = requests(reduceWindow(3)).get(0);
        assertThat(second).isEqualTo(new Request(0, EPOCH, 4, 4, -1, List.of(OP, OP, OP)));
        List<Effect> out = answer(second, 0, 1);
        assertThat(completed(out)).hasSize(3);
        Request third = onlyRequest(out);
        assertThat(third).isEqualTo(new Request(0, EPOCH, 7, 7, -1, List.of(OP, OP)));
        assertThat(completed(answer(third, 0, 1))).hasSize(2);
        assertThat(core.report().pending()).isZero();
    }

    @Test
    void unansweredOversizedRequestIsSplitOnlyAfterATimeout() {
        submit(1, 8);
        assertThat(requests(reduceWindow(3))).isEmpty();
        assertThat(onlyRequest(ticks(config.retransmitTicks())))
                .isEqualTo(new Request(0, EPOCH, 1, 1, -1, List.of(OP, OP, OP)));
    }
}
