package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static io.pbft.client.testing.TestCluster.leaf;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** Tests how the client obtains large results, which only a designated replica sends in full. */
class ResultFetchesTest extends ClientCoreFixture {
    @Test
    void largeResultsRotateTheDesignatedReplier() {
        UnaryOperator<Bytes> large = operation -> large(10_000, operation.get(0));
        List<Integer> repliers = new ArrayList<>();
        for (int i = 1; i <= 6; i++) {
            Request request = onlyRequest(submit(i, OP));
            repliers.add(request.replier());
            for (int replica = 0; replica < 4; replica++) {
                boolean full = request.replier() < 0 || request.replier() == replica;
                receive(replica, cluster.reply(replica, 0, request, 7, large, full));
            }
        }

        assertThat(repliers.get(0)).isEqualTo(-1);
        assertThat(repliers.subList(1, 6)).containsExactly(1, 2, 3, 0, 1);
        assertThat(core.report().pending()).isZero();
    }

    @Test
    void silentReplierCausesAFetchAndTheNumberStaysOutstanding() {
        Request request = requestWithReplier(1);
        assertThat(receive(0, cluster.reply(0, 0, request, 7, TestCluster::reverse, false)))
                .isEmpty();
        assertThat(receive(3, cluster.reply(3, 0, request, 7, TestCluster::reverse, false)))
                .containsExactly(new Effect.DiscardSignedRequest(request.firstNumber()));
        assertThat(core.report().lowest()).isEqualTo(request.firstNumber());

        List<Effect> asked = ticks(config.fetchDelayTicks());

        assertThat(asked).containsExactly(new Effect.SendUnsigned(3, new ReplyFetch(EPOCH, request.firstNumber())));
        assertThat(ticks(config.fetchDelayTicks()))
                .as("then the second signer")
                .containsExactly(new Effect.SendUnsigned(0, new ReplyFetch(EPOCH, request.firstNumber())));
        assertThat(completed(receive(0, cluster.reply(0, 0, request, 7, TestCluster::reverse, true))))
                .extracting(AgreedReply::result)
                .containsExactly(TestCluster.reverse(request.operations().get(0)));
    }

    @Test
    void resultIsFetchedImmediatelyIfTheReplierOmitsItOrDisconnects() {
        Request request = requestWithReplier(1);
        receive(1, cluster.reply(1, 0, request, 7, TestCluster::reverse, false));
        assertThat(receive(3, cluster.reply(3, 0, request, 7, TestCluster::reverse, false)))
                .containsExactly(
                        new Effect.DiscardSignedRequest(request.firstNumber()),
                        new Effect.SendUnsigned(3, new ReplyFetch(EPOCH, request.firstNumber())));

        core = new ClientCore(config, EPOCH);
        Request again = requestWithReplier(1);
        receive(0, cluster.reply(0, 0, again, 7, TestCluster::reverse, false));
        receive(3, cluster.reply(3, 0, again, 7, TestCluster::reverse, false));
        assertThat(step(new Input.ConnectionChanged(1, false)))
                .containsExactly(new Effect.SendUnsigned(3, new ReplyFetch(EPOCH, again.firstNumber())));
    }

    @Test
    void wrongResultFromTheDesignatedReplierIsDiscarded() {
        Request request = requestWithReplier(1);
        Bytes lie = large(20_000, 9);
        ReplyLeaf lying = leaf(request, 0, 7, Outcome.EXECUTED, lie);
        receive(1, cluster.reply(1, 0, List.of(lying), List.of(Optional.of(lie))));
        receive(0, cluster.reply(0, 0, request, 7, TestCluster::reverse, false));

        List<Effect> out = receive(2, cluster.reply(2, 0, request, 7, TestCluster::reverse, false));

        assertThat(out)
                .containsExactly(
                        new Effect.DiscardSignedRequest(request.firstNumber()),
                        new Effect.SendUnsigned(2, new ReplyFetch(EPOCH, request.firstNumber())));
        assertThat(core.report().heldBytes()).as("the wrong result is released").isZero();
    }

    @Test
    void retransmissionFetchesTheRepliesThatLargeResultsDisplaced() {
        Request request = onlyRequest(submit(1, 3));
        deliverLargeResult(request, 2, 0, 1);
        deliverLargeResult(request, 1, 0);
        step(new Input.ConnectionChanged(2, false));
        step(new Input.ConnectionChanged(3, false));

        assertThat(unsignedIn(config.retransmitTicks())).containsExactly(fetch(0, 1), fetch(1, 1), fetch(1, 2));
        deliverLargeResult(request, 1, 1);
        assertThat(ticks(config.retransmitTicks())).containsExactly(fetch(0, 1), fetch(1, 1));
        assertThat(ticks(config.retransmitTicks()))
                .as("the fetches achieved nothing")
                .containsExactly(new Effect.SendRequest(List.of(0, 1), request));
        assertThat(ticks(2 * config.retransmitTicks())).containsExactly(fetch(0, 1), fetch(1, 1));
    }

    @Test
    void callEndsIfItsSessionIsEvictedBeforeTheResultIsFetched() {
        Request request = requestWithReplier(1);
        receive(0, cluster.reply(0, 0, request, 7, TestCluster::reverse, false));
        receive(3, cluster.reply(3, 0, request, 7, TestCluster::reverse, false));
        Refusal refusal = new Refusal(EPOCH, request.firstNumber(), Refusal.Reason.SESSION_EXPIRED);

        assertThat(receive(3, refusal)).as("one replica may be faulty").isEmpty();
        assertThat(receive(0, refusal))
                .startsWith(new Effect.FailCall(2, CallFailure.SESSION_LOST))
                .anyMatch(Effect.RequestNewSession.class::isInstance);
    }

    private void deliverLargeResult(Request request, int index, int... replicas) {
        Bytes result = large(10_000, index);
        List<ReplyLeaf> leaves = List.of(leaf(request, index, 7, Outcome.EXECUTED, result));
        for (int replica : replicas) {
            receive(replica, cluster.reply(replica, 0, leaves, List.of(Optional.of(result))));
        }
    }

    private List<Effect> unsignedIn(int ticks) {
        return ticks(ticks).stream()
                .filter(Effect.SendUnsigned.class::isInstance)
                .toList();
    }

    private static Effect fetch(int replica, long number) {
        return new Effect.SendUnsigned(replica, new ReplyFetch(EPOCH, number));
    }

    @Test
    void unconfirmedResultsAreBufferedUpToALimit() {
        core = new ClientCore(
                new ClientCoreConfig(
                        0, Members.initial(4), 0, 64, 4, 1, 64, 50, 400, 2, 25, 1_024, 12 * 25_000, 0, 10, 10_000),
                EPOCH);
        List<Input> together = List.of(new Input.Submit(1, OP), new Input.Submit(2, OP), new Input.Submit(3, OP));
        core.step(together, effects);
        Request request = onlyRequest(effects.drain());
        UnaryOperator<Bytes> large = operation -> large(10_000, 1);

        receive(0, cluster.reply(0, 0, request, 7, large, true));
        assertThat(core.report().heldBytes()).isEqualTo(20_000);
        assertThat(core.report().ignored()).containsEntry(Ignored.TOO_MUCH_HELD, 1L);

        assertThat(completed(receive(1, cluster.reply(1, 0, request, 7, large, true))))
                .hasSize(3);
        assertThat(core.report().heldBytes()).isZero();
    }
}
