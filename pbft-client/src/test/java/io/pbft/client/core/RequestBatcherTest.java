package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests how the client combines waiting operations into requests, and how it limits and paces those requests. */
class RequestBatcherTest extends ClientCoreFixture {
    private long nextTicket;

    @Test
    void batchingWaitsForALargerQueueOrAWholeTickUnderLoad() {
        int few = RequestBatcher.LOW_LOAD_OPERATIONS;
        assertThat(operations(submit(1, 1))).hasSize(1);
        assertThat(operations(submit(2, few))).hasSize(few);

        int worth = RequestBatcher.BATCH_OPERATIONS_MIN;
        assertThat(submit(100, worth)).isEmpty();
        assertThat(operations(submit(200, 1))).hasSize(worth + 1);

        int inFlight = few + worth + 2;
        assertThat(submit(300, inFlight)).isEmpty();
        assertThat(step(new Input.Tick())).isEmpty();
        assertThat(operations(step(new Input.Tick()))).hasSize(inFlight);
    }

    @Test
    void replyReleasesQueuedOperations() {
        int few = RequestBatcher.LOW_LOAD_OPERATIONS;
        onlyRequest(submit(1, few));
        int many = RequestBatcher.BATCH_OPERATIONS_MIN + 1;
        Request second = onlyRequest(submit(100, many));
        assertThat(submit(200, many)).isEmpty();

        assertThat(operations(answer(second, 0, 1))).hasSize(many);
    }

    @Test
    void operationsQueuedAtTheRequestLimitShareTheNextRequest() {
        List<Request> inFlight = new ArrayList<>();
        for (int i = 1; i <= config.requestsInFlightMax(); i++) {
            inFlight.add(onlyRequest(submit(i, Bytes.utf8("op" + i))));
        }
        for (int i = 5; i <= 9; i++) {
            assertThat(submit(i, Bytes.utf8("op" + i))).isEmpty();
            assertThat(step(new Input.Tick())).isEmpty();
        }

        List<Effect> out = answer(inFlight.get(0), 0, 1);

        Request next = onlyRequest(out);
        assertThat(next.firstNumber()).isEqualTo(5);
        assertThat(next.lowestUnacked()).isEqualTo(2);
        assertThat(next.operations())
                .containsExactlyElementsOf(IntStream.rangeClosed(5, 9)
                        .mapToObj(i -> Bytes.utf8("op" + i))
                        .toList());
    }

    /** Submits one operation per tick, gets no reply, and returns the ticks at which requests were first sent. */
    private List<Integer> sendingTicks(Bytes operation, int perTick, int... roundTripMillis) {
        core = new ClientCore(config, EPOCH);
        for (int replica = 0; replica < roundTripMillis.length; replica++) {
            step(new Input.RoundTripMeasured(replica, roundTripMillis[replica]));
        }
        List<Integer> ticks = new ArrayList<>();
        Set<Long> sent = new HashSet<>();
        for (int tick = 0; tick < config.retransmitTicks() - 1; tick++) {
            long first = (long) tick * perTick;
            core.step(
                    LongStream.range(first, first + perTick)
                            .mapToObj(i -> new Input.Submit(i, operation))
                            .toList(),
                    effects);
            core.step(new Input.Tick(), effects);
            long added = requests(effects.drain()).stream()
                    .filter(request -> sent.add(request.firstNumber()))
                    .count();
            ticks.addAll(Collections.nCopies((int) added, tick));
        }
        return ticks;
    }

    @Test
    void distantClientSendsMoreRequestsAtEvenIntervals() {
        assertThat(sendingTicks(OP, 1, 80, 80, 0, 80))
                .containsExactly(0, 1, 2, 3, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24, 26);
        assertThat(sendingTicks(OP, 1, 160, 160, 0, 160)).startsWith(0, 1, 2, 3, 6, 10, 14);
        assertThat(sendingTicks(OP, 1, 20, 20, 0, 20)).hasSize(7);
    }

    @Test
    void oneSlowReplicaDoesNotMakeTheClientDistant() {
        assertThat(sendingTicks(OP, 1, 500, 9, 9, 9)).hasSize(config.requestsInFlightMax());
    }

    @Test
    void distantClientHasNoMoreBytesInFlight() {
        Bytes big = large(Limits.OPERATION_BYTES_MAX, 1);
        assertThat(sendingTicks(big, 32, 80, 80, 0, 80).size() * big.size())
                .isBetween(3 * Limits.REQUEST_BYTES_MAX, 3 * Limits.REQUEST_BYTES_MAX + big.size());
    }

    @Test
    void distantClientDividesABurstAmongSeveralRequests() {
        IntStream.range(0, 4).forEach(replica -> step(new Input.RoundTripMeasured(replica, 80)));
        Bytes operation = large(100, 1);
        core.step(
                LongStream.range(0, 1_000)
                        .mapToObj(i -> new Input.Submit(i, operation))
                        .toList(),
                effects);
        List<Request> sent = new ArrayList<>(requests(effects.drain()));
        sent.addAll(requests(ticks(20)));
        assertThat(sent)
                .hasSize(8)
                .allSatisfy(request -> assertThat(request.operations()).hasSize(125));
    }

    @Test
    void operationsInOneStepShareARequest() {
        List<Input> together = List.of(new Input.Submit(1, OP), new Input.Submit(2, OP), new Input.Submit(3, OP));

        core.step(together, effects);

        assertThat(onlyRequest(effects.drain()).operations()).hasSize(3);
    }

    @Test
    void requestRespectsOperationAndByteLimits() {
        List<Input> many = LongStream.rangeClosed(1, Limits.REQUEST_OPERATIONS_MAX + 1)
                .<Input>mapToObj(i -> new Input.Submit(i, OP))
                .toList();
        core.step(many, effects);
        core.step(new Input.Tick(), effects);
        core.step(new Input.Tick(), effects);
        assertThat(requests(effects.drain()))
                .extracting(request -> request.operations().size())
                .containsExactly(Limits.REQUEST_OPERATIONS_MAX, 1);

        core = new ClientCore(config, EPOCH);
        assertThat(requestSizes(large(Limits.OPERATION_BYTES_MAX, 1), 30, 0))
                .startsWith(1)
                .contains(4)
                .allMatch(operations -> operations <= 4);
    }

    /** Submits a backlog, answers one request at a time after the given ticks, and returns the operations per request. */
    private List<Integer> requestSizes(Bytes operation, int count, int ticksPerReply) {
        core.step(
                Stream.<Input>generate(() -> new Input.Submit(nextTicket++, operation))
                        .limit(count)
                        .toList(),
                effects);
        List<Request> sent = new ArrayList<>(requests(effects.drain()));
        for (int answered = 0; answered < sent.size(); answered++) {
            List<Effect> out = new ArrayList<>(ticks(ticksPerReply));
            out.addAll(answer(sent.get(answered), 0, 1));
            requests(out).stream()
                    .filter(request -> request.firstNumber() > sent.getLast().firstNumber())
                    .forEach(sent::add);
        }
        return sent.stream().map(request -> request.operations().size()).toList();
    }

    @Test
    void requestsGrowWhileRepliesArePromptAndShrinkAgainWhenIdle() {
        Bytes operation = large(RequestSizer.BASE_BYTES / 4, 1);

        assertThat(requestSizes(operation, 200, 0)).startsWith(4, 4, 4, 4, 5).anyMatch(size -> size > 16);
        assertThat(core.needsIdleTicks()).isTrue();
        ticks(20 * config.retransmitTicks());

        assertThat(core.needsIdleTicks()).isFalse();
        assertThat(requestSizes(operation, 20, 0)).startsWith(5, 5, 5, 5);
    }

    @Test
    void requestsShrinkBelowTheBaseWhileRepliesAreSlow() {
        List<Integer> sizes = requestSizes(large(1 << 10, 1), 1_600, 2 * config.retransmitTicks());

        assertThat(sizes).startsWith(64);
        assertThat(sizes.get(sizes.size() - 2)).isLessThan(40);
    }

    @Test
    void windowLimitsOutstandingNumbersAndAdvancesWithTheLowest() {
        core = new ClientCore(withWindow(2), EPOCH);
        Request first = onlyRequest(submit(1, Bytes.utf8("a")));
        Request second = onlyRequest(submit(2, Bytes.utf8("b")));
        assertThat(submit(3, Bytes.utf8("c"))).isEmpty();

        assertThat(requests(answer(second, 0, 1)))
                .as("the lowest is still awaited")
                .isEmpty();

        Request third = onlyRequest(answer(first, 0, 1));
        assertThat(third.lowestUnacked()).isEqualTo(3);
        assertThat(third.firstNumber()).isEqualTo(3);
    }

    @Test
    void fullQueueFailsOperationsAsOverloaded() {
        core = new ClientCore(
                new ClientCoreConfig(
                        0, Members.initial(4), 0, 1, 1, 1, 2, 50, 400, 2, 25, 1_024, 12 << 20, 0, 10, 10_000),
                EPOCH);
        submit(1, OP);
        submit(2, OP);
        submit(3, OP);

        assertThat(submit(4, OP)).containsExactly(new Effect.FailCall(4, CallFailure.OVERLOADED));
    }
}
