package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static io.pbft.client.testing.TestCluster.leaves;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;

/** Feeds inputs to the core and returns its effects. Replies go through real signing, encoding and verification. */
abstract class ClientCoreFixture {
    static final long EPOCH = 1_000;
    static final long NONCE = ClientCore.initialNonce(EPOCH);
    static final Bytes OP = Bytes.utf8("op");
    static final UnaryOperator<Bytes> MACHINE = TestCluster::reverse;

    final TestCluster cluster = new TestCluster(4);
    final ClientCoreConfig config = ClientCoreConfig.of(0, cluster.quorum(), ProtocolParameters.DEFAULT);
    ClientCore core = new ClientCore(config, EPOCH);
    final Effects effects = new Effects();

    static Effect toBackups(Request request) {
        return new Effect.SendRequest(List.of(1, 2, 3), request);
    }

    List<Effect> step(Input input) {
        core.step(input, effects);
        return effects.drain();
    }

    List<Effect> reduceWindow(int window) {
        step(new Input.MembershipChanged(
                Members.initial(4),
                1,
                ProtocolParameters.builder().sessionWindow(window).build()));
        List<Effect> out = new ArrayList<>();
        for (int replica = 0; replica < 4; replica++) {
            out.addAll(step(new Input.ConnectionChanged(replica, true)));
        }
        return out;
    }

    List<Effect> submit(long ticket, Bytes operation) {
        return step(new Input.Submit(ticket, operation));
    }

    /** Submits several operations in one step. */
    List<Effect> submit(long firstTicket, int operations) {
        List<Input> together = LongStream.range(firstTicket, firstTicket + operations)
                .<Input>mapToObj(i -> new Input.Submit(i, OP))
                .toList();
        core.step(together, effects);
        return effects.drain();
    }

    List<Effect> receive(int from, Message message) {
        return step(new Input.Received(cluster.verified(from, message)));
    }

    List<Effect> ticks(int count) {
        for (int i = 0; i < count; i++) {
            core.step(new Input.Tick(), effects);
        }
        return effects.drain();
    }

    /** Delivers the correct reply from two replicas. */
    List<Effect> answer(Request request, int one, int other) {
        List<Effect> out = new ArrayList<>(receive(one, cluster.reply(one, 0, request, 7, MACHINE, true)));
        out.addAll(receive(other, cluster.reply(other, 0, request, 7, MACHINE, true)));
        return out;
    }

    /** Returns a request that designates a replier, because the client has just received a large result. */
    Request requestWithReplier(int replier) {
        Request first = onlyRequest(submit(1, OP));
        UnaryOperator<Bytes> large = operation -> large(100_000, 1);
        receive(0, cluster.reply(0, 0, first, 6, large, true));
        receive(2, cluster.reply(2, 0, first, 6, large, true));
        Request request = onlyRequest(submit(2, Bytes.utf8("large")));
        assertThat(request.replier()).isEqualTo(replier);
        assertThat(leaves(request, 7, MACHINE)).hasSize(1);
        return request;
    }

    static List<Request> requests(List<Effect> out) {
        return out.stream()
                .filter(Effect.SendRequest.class::isInstance)
                .map(effect -> ((Effect.SendRequest) effect).request())
                .toList();
    }

    static Request onlyRequest(List<Effect> out) {
        assertThat(requests(out)).hasSize(1);
        return requests(out).get(0);
    }

    static List<String> operations(List<Effect> out) {
        return onlyRequest(out).operations().stream().map(Bytes::toUtf8).toList();
    }

    static List<AgreedReply> completed(List<Effect> out) {
        return out.stream()
                .filter(Effect.CompleteOperation.class::isInstance)
                .map(effect -> ((Effect.CompleteOperation) effect).reply())
                .toList();
    }

    ClientCoreConfig withWindow(int window) {
        return new ClientCoreConfig(
                0,
                Members.initial(4),
                0,
                window,
                Math.min(4, window),
                64,
                64,
                50,
                400,
                2,
                25,
                1_024,
                12 << 20,
                0,
                10,
                10_000);
    }
}
