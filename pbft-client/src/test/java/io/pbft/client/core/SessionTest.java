package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.leaf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests how the client probes, loses and replaces its session. */
class SessionTest extends ClientCoreFixture {
    @Test
    void expiredSessionRejectsTheOperationAndStartsANewSession() {
        Request request = onlyRequest(submit(1, OP));
        ReplyLeaf expired = leaf(request, 0, 9, Outcome.SESSION_EXPIRED, Bytes.EMPTY);
        List<Optional<Bytes>> full = List.of(Optional.of(Bytes.EMPTY));
        receive(0, cluster.reply(0, 0, List.of(expired), full));

        List<Effect> out = receive(1, cluster.reply(1, 0, List.of(expired), full));

        assertThat(completed(out))
                .extracting(answer -> answer.leaf().outcome())
                .containsExactly(Outcome.SESSION_EXPIRED);
        assertThat(out).endsWith(new Effect.RequestNewSession(Outcome.SESSION_EXPIRED, TestCluster.TIME + 9));
        assertThat(submit(2, OP)).as("waits for the session").isEmpty();
        Request asked = onlyRequest(step(new Input.SessionStarted(EPOCH + 1)));
        assertThat(asked).isEqualTo(asks(EPOCH + 1));
        assertThat(answerOpening(asked, Outcome.OUT_OF_WINDOW))
                .contains(new Effect.SendRequest(List.of(0), new Request(0, EPOCH + 1, 1, 1, -1, List.of(OP))));
    }

    @Test
    void sessionOfALogEndsBeforeItsNumbersNameADifferentLog() {
        long last = LogBinding.firstNumber(LogBinding.LOG_MAX) + (1L << 25) - 2;
        core = new ClientCore(config, EPOCH, last);
        Request request = onlyRequest(submit(1, OP));
        assertThat(LogBinding.logOf(request.lastNumber())).isEqualTo(LogBinding.LOG_MAX);
        assertThat(submit(2, OP)).as("waits for the next session").isEmpty();

        assertThat(answer(request, 0, 1)).endsWith(new Effect.RequestNewSession(Outcome.OUT_OF_WINDOW, 0));
        assertThat(onlyRequest(step(new Input.SessionStarted(EPOCH + 1))))
                .isEqualTo(new Request(0, EPOCH + 1, last, last, -1, List.of(OP)));
    }

    @Test
    void endingSessionWaitsForOutstandingOperations() {
        Request first = onlyRequest(submit(1, OP));
        Request second = onlyRequest(submit(2, Bytes.utf8("two")));
        ReplyLeaf future = leaf(first, 0, 9, Outcome.SESSION_IN_FUTURE, Bytes.EMPTY);
        List<Optional<Bytes>> full = List.of(Optional.of(Bytes.EMPTY));
        receive(0, cluster.reply(0, 0, List.of(future), full));

        List<Effect> out = receive(1, cluster.reply(1, 0, List.of(future), full));
        assertThat(out).doesNotContain(new Effect.RequestNewSession(Outcome.SESSION_IN_FUTURE, 0));

        assertThat(answer(second, 0, 1)).endsWith(new Effect.RequestNewSession(Outcome.SESSION_IN_FUTURE, 0));
    }

    @Test
    void newSessionMayStartOnlyIfNothingIsOutstanding() {
        Request first = onlyRequest(submit(1, OP));
        assertThatThrownBy(() -> step(new Input.SessionStarted(EPOCH + 1)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("1 operations outstanding");
        answer(first, 0, 1);

        assertThat(step(new Input.SessionStarted(EPOCH + 1))).isEmpty();
        assertThat(onlyRequest(submit(2, OP))).isEqualTo(new Request(0, EPOCH + 1, 1, 1, -1, List.of(OP)));
        assertThatThrownBy(() -> step(new Input.SessionStarted(EPOCH))).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void fPlusOneExpiryHintsFailAllOperationsOfTheSession() {
        submit(1, OP);
        submit(2, OP);
        step(new Input.AbandonCall(2));
        Refusal refusal = new Refusal(EPOCH, 1, Refusal.Reason.SESSION_EXPIRED);

        assertThat(receive(3, refusal)).as("one replica may be faulty").isEmpty();
        assertThat(receive(3, refusal)).as("a duplicate does not count").isEmpty();

        assertThat(receive(2, refusal))
                .containsExactly(
                        new Effect.FailCall(1, CallFailure.SESSION_LOST),
                        new Effect.DiscardSignedRequest(1),
                        new Effect.FailCall(2, CallFailure.GIVEN_UP),
                        new Effect.DiscardSignedRequest(2),
                        new Effect.RequestNewSession(Outcome.SESSION_EXPIRED, 1_000));
    }

    private static Request asks(long epoch) {
        return new Request(0, epoch, 1, SessionProbe.PROBE_NUMBER, -1, List.of(Bytes.EMPTY));
    }

    private List<Effect> answerOpening(Request asked, Outcome outcome) {
        ReplyLeaf leaf = leaf(asked, 0, 9, outcome, Bytes.EMPTY);
        List<Optional<Bytes>> full = List.of(Optional.of(Bytes.EMPTY));
        assertThat(receive(0, cluster.reply(0, 0, List.of(leaf), full)))
                .as("one replica may be faulty")
                .isEmpty();
        return receive(1, cluster.reply(1, 0, List.of(leaf), full));
    }

    @Test
    void operationsWaitForTheSessionProbe() {
        Request asked = onlyRequest(step(new Input.SessionStarted(EPOCH + 1, true)));
        assertThat(asked).isEqualTo(asks(EPOCH + 1));
        assertThat(submit(1, OP)).as("waits").isEmpty();
        assertThat(step(new Input.Read(2, OP, false)))
                .as("reads need no session")
                .hasSize(4);
        for (int tick = 0; tick < config.retransmitTicks(); tick++) {
            List<Effect> out = step(new Input.Tick());
            if (!out.isEmpty() && out.get(0) instanceof Effect.SendRequest again) {
                assertThat(again.request()).isEqualTo(asked);
            }
        }
        List<Effect> out = answerOpening(asked, Outcome.OUT_OF_WINDOW);
        assertThat(out).contains(new Effect.DiscardSignedRequest(SessionProbe.PROBE_NUMBER));
        assertThat(onlyRequest(out).operations())
                .as("the read timed out in the meantime")
                .containsExactly(OP, OP);
        assertThat(step(new Input.AbandonCall(1))).containsExactly(new Effect.FailCall(1, CallFailure.UNKNOWN));
    }

    @Test
    void rejectedProbeFailsNoOperation() {
        Request asked = onlyRequest(step(new Input.SessionStarted(2_000L << 20, true)));
        submit(1, OP);
        assertThat(answerOpening(asked, Outcome.SESSION_IN_FUTURE))
                .containsExactly(
                        new Effect.DiscardSignedRequest(SessionProbe.PROBE_NUMBER),
                        new Effect.RequestNewSession(Outcome.SESSION_IN_FUTURE, 1_000));
        // An earlier epoch may follow. The replicas reject this one as expired.
        step(new Input.SessionStarted(1_000L << 20));
        Refusal refusal = new Refusal(1_000L << 20, SessionProbe.PROBE_NUMBER, Refusal.Reason.SESSION_EXPIRED);
        assertThat(receive(2, refusal)).isEmpty();
        assertThat(receive(3, refusal)).endsWith(new Effect.RequestNewSession(Outcome.SESSION_EXPIRED, 1_500));
        asked = onlyRequest(step(new Input.SessionStarted(1_500L << 20)));
        assertThat(onlyRequest(answerOpening(asked, Outcome.OUT_OF_WINDOW)).operations())
                .containsExactly(OP);
    }
}
