package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which replicas receive a request and when: first sends, overdue requests, samples and retransmissions. */
class RequestSenderTest extends ClientCoreFixture {
    private long lastTicket;

    @Test
    void idleClientSendsImmediatelyAndOnlyToThePrimary() {
        List<Effect> out = submit(1, OP);

        Request request = new Request(0, EPOCH, 1, 1, -1, List.of(OP));
        assertThat(out).containsExactly(new Effect.SendRequest(List.of(0), request));
    }

    @Test
    void largeRequestIsSpreadOnceAndThenRetransmittedNormally() {
        core = new ClientCore(
                ClientCoreConfig.of(
                        0,
                        Members.initial(4),
                        0,
                        ProtocolParameters.DEFAULT,
                        OP.size(),
                        ClientCoreConfig.RECEIVE_BYTES_MAX),
                EPOCH);
        step(new Input.ConnectionChanged(2, false));
        Request request = new Request(0, EPOCH, 1, 1, -1, List.of(OP));
        assertThat(submit(1, OP)).containsExactly(new Effect.SpreadLargeRequest(List.of(0, 1, 3), request));
        assertThat(ticks(60))
                .containsExactly(
                        new Effect.SendRequest(List.of(1, 3), request),
                        new Effect.SendRequest(List.of(0, 1, 3), request));

        assertThat(submit(2, Bytes.utf8("o"))).singleElement().isInstanceOf(Effect.SendRequest.class);
        step(new Input.ConnectionChanged(0, false));
        assertThat(submit(3, OP))
                .as("the backups are to watch the primary")
                .singleElement()
                .isInstanceOf(Effect.SendRequest.class);
    }

    private int overdueTicks() {
        return config.retransmitTicks() / RequestSender.OVERDUE_DIVISOR;
    }

    /** The primary serves each sample just in time, and delays all other requests. */
    @Test
    void overdueRequestGoesToTheBackupsHoweverSlowEarlierRepliesWere() {
        for (int i = 1; i <= 200; i += 2) {
            Request request = onlyRequest(submit(i, OP));
            assertThat(ticks(overdueTicks() - 1)).isEmpty();
            assertThat(ticks(1)).containsExactly(toBackups(request));
            assertThat(ticks(config.retransmitTicks() / 2)).isEmpty();
            answer(request, 0, 1);

            List<Effect> sample = submit(i + 1, OP);
            assertThat(sample).containsExactly(toAll(onlyRequest(sample)));
            ticks(overdueTicks());
            answer(onlyRequest(sample), 0, 1);
        }
    }

    private static Effect toAll(Request request) {
        return new Effect.SendRequest(List.of(0, 1, 2, 3), request);
    }

    @Test
    void sampleRevealsTheRequestsBeforeIt() {
        Request slow = onlyRequest(submit(1, OP));
        ticks(overdueTicks() + 1);
        Request earlier = onlyRequest(submit(2, OP));
        answer(slow, 0, 1);
        List<Effect> out = submit(3, OP);
        assertThat(out).containsExactly(toBackups(earlier), toAll(requests(out).get(1)));
    }

    /** Keeps requests in flight, with latencies within a third of the mean. Counts the requests sent to the backups. */
    private long revealedUnderLoad(int inFlight, int meanTicks, int seconds) {
        Random random = new Random(1);
        Map<Request, Integer> dueTicks = new LinkedHashMap<>();
        long revealed = 0;
        for (int tick = 0; tick < 100 * seconds || !dueTicks.isEmpty(); tick++) {
            List<Effect> out = new ArrayList<>(ticks(1));
            for (Request request : List.copyOf(dueTicks.keySet())) {
                if (dueTicks.remove(request, tick)) {
                    answer(request, 0, 1);
                }
            }
            if (tick < 100 * seconds && dueTicks.size() < inFlight) {
                out.addAll(submit(++lastTicket, OP));
                int latency = 2 * meanTicks / 3 + random.nextInt(2 * meanTicks / 3 + 1);
                dueTicks.put(requests(out).get(requests(out).size() - 1), tick + latency);
            }
            revealed += out.stream()
                    .filter(effect -> effect instanceof Effect.SendRequest sent
                            && sent.to().contains(1))
                    .count();
        }
        return revealed;
    }

    /** Without the tolerance, every request would be overdue, and three to thirteen per second would reach the backups. */
    @ParameterizedTest
    @CsvSource({"1, 12", "1, 30", "4, 30"})
    void overloadedClientRevealsFewRequestsPerSecond(int inFlight, int meanTicks) {
        revealedUnderLoad(inFlight, meanTicks, 40);
        long revealed = revealedUnderLoad(inFlight, meanTicks, 40);
        assertThat(revealed).isBetween(1L, 40L * inFlight);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void toleranceEndsWithTimeOrWithThePrimary(boolean isReplaced) {
        revealedUnderLoad(1, 30, 15);
        if (isReplaced) {
            Request last = onlyRequest(submit(++lastTicket, OP));
            receive(1, cluster.reply(1, 4, last, 7, MACHINE, true));
            receive(2, cluster.reply(2, 4, last, 7, MACHINE, true));
        } else {
            answer(onlyRequest(submit(++lastTicket, OP)), 0, 1);
            ticks(40_000);
        }
        Request request = onlyRequest(submit(++lastTicket, OP));
        assertThat(ticks(overdueTicks())).containsExactly(toBackups(request));
    }

    @Test
    void timeInTheClientsQueueCountsUntilARequestIsOverdue() {
        List<Request> inFlight = new ArrayList<>();
        for (int i = 1; i <= config.requestsInFlightMax(); i++) {
            inFlight.add(onlyRequest(submit(i, OP)));
        }
        assertThat(submit(100, OP)).isEmpty();
        ticks(overdueTicks());
        Request queued = onlyRequest(answer(inFlight.get(0), 0, 1));
        assertThat(ticks(1)).containsExactly(new Effect.SendRequest(List.of(1, 2, 3), queued));
    }

    @Test
    void timeoutBroadcastsTheRequestWithExponentialBackoff() {
        Request request = onlyRequest(submit(1, OP));
        Effect.SendRequest toAll = new Effect.SendRequest(List.of(0, 1, 2, 3), request);

        assertThat(ticks(config.retransmitTicks() - 1))
                .containsExactly(new Effect.SendRequest(List.of(1, 2, 3), request));
        assertThat(ticks(1)).containsExactly(toAll);
        assertThat(ticks(2 * config.retransmitTicks() - 1)).isEmpty();
        assertThat(ticks(1)).containsExactly(toAll);
        assertThat(ticks(4 * config.retransmitTicks())).containsExactly(toAll);
        assertThat(ticks(8 * config.retransmitTicks())).containsExactly(toAll);
        assertThat(ticks(8 * config.retransmitTicks()))
                .as("the backoff is capped")
                .containsExactly(toAll);
    }

    @Test
    void highLatencyBroadcastsSomeLargeRequestsImmediately() {
        List<Integer> toldAtOnce = new ArrayList<>();
        for (int i = 1; i <= 80; i++) {
            List<Effect> out = submit(i, large(RequestSender.SMALL_REQUEST_BYTES_MAX + 1, 1));
            Effect.SendRequest sent = (Effect.SendRequest) out.get(0);
            toldAtOnce.add(sent.to().size());
            // The first twenty replies take just under the request timeout, and the remaining ones are fast.
            ticks(i <= 20 ? 9 * config.retransmitTicks() / 5 : 1);
            answer(sent.request(), 0, 1);
        }
        assertThat(toldAtOnce.subList(0, 6)).containsOnly(1);
        assertThat(toldAtOnce.subList(10, 14)).containsExactlyInAnyOrder(1, 1, 1, 4);
        assertThat(toldAtOnce.subList(14, 18)).containsExactlyInAnyOrder(1, 1, 1, 4);
        assertThat(toldAtOnce.subList(28, 80)).containsOnly(1);
    }

    @Test
    void losingThePrimarysConnectionBroadcastsImmediately() {
        Request request = onlyRequest(submit(1, OP));

        assertThat(step(new Input.ConnectionChanged(0, false)))
                .containsExactly(new Effect.SendRequest(List.of(1, 2, 3), request));
        assertThat(step(new Input.ConnectionChanged(2, false))).isEmpty();
        assertThat(step(new Input.ConnectionChanged(2, true)))
                .containsExactly(new Effect.SendRequest(List.of(2), request));
        Request next = new Request(0, EPOCH, 1, 2, -1, List.of(OP));
        assertThat(submit(2, OP)).containsExactly(new Effect.SendRequest(List.of(1, 2, 3), next));
    }

    @Test
    void operationAbandonedWhileDisconnectedIsNeverSent() {
        for (int replica = 0; replica < 4; replica++) {
            step(new Input.ConnectionChanged(replica, false));
        }
        assertThat(submit(1, OP)).isEmpty();
        assertThat(submit(2, Bytes.utf8("two"))).isEmpty();

        assertThat(step(new Input.AbandonCall(1))).containsExactly(new Effect.FailCall(1, CallFailure.NOT_SENT));

        Request request = new Request(0, EPOCH, 1, 1, -1, List.of(Bytes.utf8("two")));
        assertThat(step(new Input.ConnectionChanged(0, true)))
                .containsExactly(new Effect.SendRequest(List.of(0), request));
    }

    @Test
    void theClientFollowsThePrimaryThatFPlusOneReplicasReport() {
        Request first = onlyRequest(submit(1, OP));
        receive(3, cluster.reply(3, 1_000_001, first, 7, MACHINE, true));
        assertThat(core.report().view()).as("one replica may be faulty").isZero();

        List<Effect> out = receive(2, cluster.reply(2, 5, first, 7, MACHINE, true));

        assertThat(completed(out)).hasSize(1);
        assertThat(core.report().view()).isEqualTo(5);
        assertThat(((Effect.SendRequest) submit(2, OP).get(0)).to()).containsExactly(1);
    }

    @Test
    void requestSentOnlyToTheOldPrimaryIsRedirected() {
        Request first = onlyRequest(submit(1, OP));
        Request second = onlyRequest(submit(2, OP));
        receive(3, cluster.reply(3, 2, first, 7, MACHINE, true));

        List<Effect> out = receive(1, cluster.reply(1, 2, first, 7, MACHINE, true));

        assertThat(out).contains(new Effect.SendRequest(List.of(2), second));
    }

    @Test
    void retransmissionTimeoutAdaptsToLatency() {
        for (int i = 1; i <= 40; i++) {
            Request request = onlyRequest(submit(i, OP));
            ticks(40);
            answer(request, 0, 1);
        }
        Request request = onlyRequest(submit(100, OP));

        assertThat(ticks(100)).isEmpty();
        assertThat(ticks(60)).containsExactly(new Effect.SendRequest(List.of(0, 1, 2, 3), request));
    }

    @Test
    void fPlusOneOverloadHintsDelayRetransmission() {
        Request request = onlyRequest(submit(1, OP));
        ticks(config.retransmitTicks() - 1);
        Refusal refusal = new Refusal(EPOCH, 1, Refusal.Reason.OVERLOADED);

        assertThat(receive(0, refusal)).isEmpty();
        assertThat(receive(1, refusal)).isEmpty();

        assertThat(ticks(2 * config.retransmitTicks() - 1)).isEmpty();
        assertThat(ticks(1)).containsExactly(new Effect.SendRequest(List.of(0, 1, 2, 3), request));
    }
}
