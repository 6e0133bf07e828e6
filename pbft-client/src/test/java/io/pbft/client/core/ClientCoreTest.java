package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static io.pbft.client.testing.TestCluster.leaf;
import static io.pbft.client.testing.TestCluster.leaves;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.VerifierResult;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Feeds inputs to the core and checks its effects. Replies go through real signing, encoding and verification. */
class ClientCoreTest {
    private static final long EPOCH = 1_000;
    private static final long NONCE = ClientCore.initialNonce(EPOCH);
    private static final Bytes OP = Bytes.utf8("op");
    private static final UnaryOperator<Bytes> MACHINE = TestCluster::reverse;

    private final TestCluster cluster = new TestCluster(4);
    private final ClientCoreConfig config = ClientCoreConfig.of(0, cluster.quorum(), ProtocolParameters.DEFAULT);
    private ClientCore core = new ClientCore(config, EPOCH);
    private final Effects effects = new Effects();

    /** The input type is sealed, so null stands in for a new type that has no handler. */
    @Test
    void unknownInputIsRejected() {
        assertThatIllegalStateException()
                .isThrownBy(() -> core.step((Input) null, effects))
                .withMessageContaining("unknown input type");
    }

    // ---- sending ----

    @Test
    void idleClientSendsImmediatelyAndOnlyToThePrimary() {
        List<Effect> out = submit(1, OP);

        Request request = new Request(0, EPOCH, 1, 1, -1, List.of(OP));
        assertThat(out).containsExactly(new Effect.SendRequest(List.of(0), request));
    }

    @Test
    void largeRequestIsSpreadOnceAndThenRetransmittedNormally() {
        core = new ClientCore(
                ClientCoreConfig.of(0, Members.initial(4), 0, ProtocolParameters.DEFAULT, OP.size()), EPOCH);
        step(new Input.ConnectionChanged(2, false));
        Request request = new Request(0, EPOCH, 1, 1, -1, List.of(OP));
        assertThat(submit(1, OP)).containsExactly(new Effect.BroadcastLargeRequest(List.of(0, 1, 3), request));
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

    private static Effect toBackups(Request request) {
        return new Effect.SendRequest(List.of(1, 2, 3), request);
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

    private long lastTicket;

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
        assertThat(sendingTicks(big, 32, 80, 80, 0, 80)).hasSize(config.requestsInFlightMax());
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

        Bytes big = large(Limits.OPERATION_BYTES_MAX, 1);
        List<Input> large = LongStream.rangeClosed(2_001, 2_005)
                .<Input>mapToObj(i -> new Input.Submit(i, big))
                .toList();
        core.step(large, effects);
        assertThat(requests(effects.drain()))
                .extracting(request -> request.operations().size())
                .containsExactly(4);
        core.step(new Input.Tick(), effects);
        core.step(new Input.Tick(), effects);
        assertThat(requests(effects.drain()))
                .extracting(request -> request.operations().size())
                .containsExactly(1);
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
                new ClientCoreConfig(0, Members.initial(4), 0, 1, 1, 1, 2, 50, 400, 2, 25, 1_024, 1 << 20, 0, 10),
                EPOCH);
        submit(1, OP);
        submit(2, OP);
        submit(3, OP);

        assertThat(submit(4, OP)).containsExactly(new Effect.FailCall(4, CallFailure.OVERLOADED));
    }

    @Test
    void invalidInputsThrow() {
        submit(5, OP);

        assertThatThrownBy(() -> submit(5, OP)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> submit(6, large(Limits.OPERATION_BYTES_MAX + 1, 0)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("262145");
        assertThatThrownBy(() -> step(new Input.SessionStarted(2_000))).isInstanceOf(IllegalArgumentException.class);
    }

    // ---- OSDI'99, section 4.1: "the client waits for f + 1 replies with valid signatures from different replicas"
    // ----

    @Test
    void fPlusOneMatchingRepliesCompleteAnOperationWithProof() {
        Request request = onlyRequest(submit(1, OP));

        assertThat(receive(2, cluster.reply(2, 0, request, 7, MACHINE, true))).isEmpty();
        List<Effect> out = receive(1, cluster.reply(1, 0, request, 7, MACHINE, true));

        assertThat(out).first().isEqualTo(new Effect.DiscardSignedRequest(1));
        Effect.CompleteOperation complete = (Effect.CompleteOperation) out.get(1);
        assertThat(complete.ticket()).isEqualTo(1);
        assertThat(complete.reply().result()).isEqualTo(Bytes.utf8("po"));
        assertThat(complete.reply().leaf()).isEqualTo(leaf(request, 0, 7, Outcome.EXECUTED, Bytes.utf8("po")));
        assertThat(complete.reply().attestations())
                .extracting(AgreedReply.Attestation::replica)
                .containsExactly(1, 2);
        assertThat(core.report().pending()).isZero();
        assertThat(core.report().lowest()).isEqualTo(2);
    }

    @Test
    void duplicateOrRelayedRepliesCountOnce() {
        Request request = onlyRequest(submit(1, OP));
        Reply reply = cluster.reply(2, 0, request, 7, MACHINE, true);

        receive(2, reply);
        assertThat(receive(2, reply)).isEmpty();
        assertThat(receive(3, reply)).as("relayed by a different replica").isEmpty();

        assertThat(core.report().ignored()).containsEntry(Ignored.REPEATED, 2L);
    }

    @Test
    void fByzantineReplicasAreOutvotedOnEveryLeafField() {
        Request request = onlyRequest(submit(1, OP));
        ReplyLeaf truth = leaf(request, 0, 7, Outcome.EXECUTED, Bytes.utf8("po"));
        List<ReplyLeaf> lies = List.of(
                leaf(request, 0, 7, Outcome.EXECUTED, Bytes.utf8("lie")),
                leaf(request, 0, 8, Outcome.EXECUTED, Bytes.utf8("po")),
                leaf(request, 0, 7, Outcome.FAILED, Bytes.utf8("po")),
                leaf(request, 0, 7, Outcome.SESSION_EXPIRED, Bytes.EMPTY),
                new ReplyLeaf(0, EPOCH, 1, 7, 1, truth.operation(), Outcome.EXECUTED, truth.result()));
        for (ReplyLeaf lie : lies) {
            core = new ClientCore(config, EPOCH);
            submit(1, OP);
            assertThat(receive(0, cluster.reply(0, 0, List.of(lie), List.of(Optional.empty()))))
                    .isEmpty();
            assertThat(receive(1, cluster.reply(1, 0, request, 7, MACHINE, true)))
                    .as("one faulty and one correct reply: " + lie)
                    .isEmpty();
            assertThat(completed(receive(2, cluster.reply(2, 0, request, 7, MACHINE, true))))
                    .extracting(AgreedReply::leaf)
                    .containsExactly(truth);
        }
    }

    @Test
    void conflictingSecondReplyIsIgnored() {
        Request request = onlyRequest(submit(1, OP));
        ReplyLeaf lie = leaf(request, 0, 7, Outcome.EXECUTED, Bytes.utf8("lie"));
        receive(0, cluster.reply(0, 0, List.of(lie), List.of(Optional.empty())));
        receive(1, cluster.reply(1, 0, request, 7, MACHINE, true));

        assertThat(receive(0, cluster.reply(0, 0, request, 7, MACHINE, true))).isEmpty();

        assertThat(core.report().ignored()).containsEntry(Ignored.CONTRADICTION, 1L);
    }

    /** A request that is ordered again is rejected again. Rejections at different sequence numbers never match. */
    @Test
    void latestRejectionFromAReplicaReplacesEarlierOnes() {
        Request request = onlyRequest(submit(1, OP));
        for (int replica = 0; replica < 3; replica++) {
            assertThat(receive(replica, refusal(replica, request, 7 + replica))).isEmpty();
        }
        assertThat(receive(1, refusal(1, request, 20))).isEmpty();
        assertThat(receive(0, refusal(0, request, 7)))
                .as("a repeated rejection")
                .isEmpty();

        assertThat(completed(receive(2, refusal(2, request, 20))))
                .extracting(answer -> answer.leaf().seq())
                .containsExactly(20L);
    }

    private Reply refusal(int replica, Request request, long seq) {
        ReplyLeaf leaf = leaf(request, 0, seq, Outcome.SESSION_EXPIRED, Bytes.EMPTY);
        return cluster.reply(replica, 0, List.of(leaf), List.of(Optional.of(Bytes.EMPTY)));
    }

    @Test
    void leafForADifferentOperationIsIgnored() {
        // Simulate a primary that alters the client's operation.
        Request request = onlyRequest(submit(1, OP));
        Request changed = new Request(0, EPOCH, 1, 1, -1, List.of(Bytes.utf8("other")));

        for (int replica = 0; replica < 4; replica++) {
            assertThat(receive(replica, cluster.reply(replica, 0, changed, 7, MACHINE, true)))
                    .isEmpty();
        }

        assertThat(core.report().ignored()).containsEntry(Ignored.WRONG_OPERATION, 4L);
        assertThat(completed(answer(request, 1, 2))).hasSize(1);
    }

    @Test
    void repliesForOtherSessionsAndUnknownOrCompletedNumbersAreIgnored() {
        Request request = onlyRequest(submit(1, OP));
        Request foreign = new Request(0, EPOCH - 1, 1, 1, -1, List.of(OP));
        Request future = new Request(0, EPOCH, 1, 2, -1, List.of(OP));

        for (int replica = 0; replica < 4; replica++) {
            assertThat(receive(replica, cluster.reply(replica, 0, foreign, 7, MACHINE, true)))
                    .isEmpty();
            assertThat(receive(replica, cluster.reply(replica, 0, future, 7, MACHINE, true)))
                    .isEmpty();
        }
        answer(request, 0, 1);
        receive(2, cluster.reply(2, 0, request, 7, MACHINE, true));

        assertThat(core.report().ignored())
                .containsEntry(Ignored.WRONG_SESSION, 4L)
                .containsEntry(Ignored.NEVER_SENT, 4L)
                .containsEntry(Ignored.ALREADY_DONE, 1L);
    }

    @Test
    void verifierRejectsForgedReplies() {
        Request request = onlyRequest(submit(1, OP));
        Reply good = cluster.reply(1, 0, request, 7, MACHINE, true);
        Reply.Item item = good.items().get(0);

        Reply ofAnotherCluster = new TestCluster(4, "another cluster").reply(1, 0, request, 7, MACHINE, true);
        Reply inAnothersName = new Reply(
                new io.pbft.protocol.message.Signed<>(
                        new io.pbft.protocol.ReplyRoot(
                                0,
                                good.root().statement().root(),
                                good.root().statement().leaves(),
                                2),
                        good.root().signature()),
                good.items());
        Reply wrongPath = new Reply(
                good.root(),
                List.of(new Reply.Item(item.leaf(), item.result(), item.index(), List.of(Digest.ZERO, Digest.ZERO))));
        Reply wrongBytes = new Reply(
                good.root(),
                List.of(new Reply.Item(item.leaf(), Optional.of(Bytes.utf8("x")), item.index(), item.path())));

        for (Reply bad : List.of(ofAnotherCluster, inAnothersName, wrongPath, wrongBytes)) {
            assertThat(cluster.verify(1, bad)).isInstanceOf(VerifierResult.Rejected.class);
        }
        assertThat(cluster.verify(1, good)).isInstanceOf(VerifierResult.Accepted.class);
    }

    @Test
    void irrelevantMessageTypesAreIgnored() {
        assertThat(receive(1, new Status(0, false, 0, 0, true))).isEmpty();

        assertThat(core.report().ignored()).containsExactlyEntriesOf(java.util.Map.of(Ignored.WRONG_TYPE, 1L));
    }

    @Test
    void fPlusOneRepliesCompleteAllOperationsOfARequest() {
        List<Input> together = LongStream.rangeClosed(1, 10)
                .<Input>mapToObj(i -> new Input.Submit(i, Bytes.utf8("op" + i)))
                .toList();
        core.step(together, effects);
        Request request = onlyRequest(effects.drain());

        List<AgreedReply> answers = completed(answer(request, 3, 2));

        assertThat(answers).hasSize(10);
        assertThat(answers.get(9).result()).isEqualTo(Bytes.utf8("01po"));
        assertThat(core.report().bundles()).isZero();
    }

    // ---- retransmission ----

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

    // ---- large results ----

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
    void unconfirmedResultsAreBufferedUpToALimit() {
        core = new ClientCore(
                new ClientCoreConfig(0, Members.initial(4), 0, 64, 4, 1, 64, 50, 400, 2, 25, 1_024, 25_000, 0, 10),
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

    // ---- abandoned operations ----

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
    void abandonedOperationYieldsItsSlotButNotItsNumber() {
        core = new ClientCore(withWindow(1), EPOCH);
        submit(1, OP);
        step(new Input.AbandonCall(1));

        List<Effect> out = submit(2, Bytes.utf8("two"));

        assertThat(out)
                .containsExactly(
                        new Effect.FailCall(1, CallFailure.GIVEN_UP),
                        new Effect.DiscardSignedRequest(1),
                        new Effect.SendRequest(
                                List.of(0), new Request(0, EPOCH, 2, 2, -1, List.of(Bytes.utf8("two")))));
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
    void abandonedRequestsAreDroppedForNewOnes() {
        for (int i = 1; i <= config.requestsInFlightMax(); i++) {
            submit(i, OP);
            step(new Input.AbandonCall(i));
        }

        List<Effect> out = submit(9, OP);

        assertThat(out).startsWith(new Effect.FailCall(1, CallFailure.GIVEN_UP), new Effect.DiscardSignedRequest(1));
        assertThat(onlyRequest(out).lowestUnacked()).isEqualTo(2);
    }

    // ---- the session ----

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

    // ---- reads ----

    @Test
    void fastReadCompletesWithAQuorumOfMatchingReplies() {
        List<Effect> asked = step(new Input.Read(1, OP, true));
        assertThat(asked)
                .containsExactlyElementsOf(IntStream.range(0, 4)
                        .<Effect>mapToObj(i -> new Effect.SendUnsigned(i, new ReadRequest(NONCE + 1, true, true, OP)))
                        .toList());

        assertThat(receive(0, read(1, 7, "value"))).isEmpty();
        assertThat(receive(2, read(1, 7, "value"))).isEmpty();
        List<Effect> out = receive(3, read(1, 9_999, "value"));

        assertThat(out)
                .containsExactly(new Effect.CompleteRead(
                        1, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("value"), 7, TestCluster.TIME + 7)));
    }

    /** The counter has the value 2 only from sequence number 7, which replica 3 conceals. */
    @Test
    void faultyReplicaCannotLowerTheSequenceNumberOfARead() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 7, "2"));
        receive(3, read(1, 6, "2"));
        assertThat(receive(1, read(1, 5, "0"))).isEmpty();
        assertThat(receive(2, read(1, 7, "2")))
                .containsExactly(new Effect.CompleteRead(
                        1, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("2"), 7, TestCluster.TIME + 7)));
    }

    /** The value may have changed at 6 and changed back at 7, so correct replies on both sides prove nothing about 6. */
    @Test
    void readIsOrderedIfNoSequenceNumberHasFPlusOneReplies() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 5, "value"));
        receive(1, read(1, 7, "value"));
        assertThat(receive(3, read(1, 6, "value"))).isEmpty();
        assertThat(onlyRequest(receive(2, read(1, 8, "value"))).operations()).containsExactly(OP);
    }

    @Test
    void readWaitsOnlyBrieflyForAReplicaBeyondTheQuorum() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 5, "old"));
        receive(1, read(1, 5, "old"));
        receive(2, read(1, 6, "new"));

        assertThat(ticks(config.fetchDelayTicks() - 1)).isEmpty();
        assertThat(onlyRequest(ticks(1)).operations()).containsExactly(OP);
    }

    @Test
    void onlyEarlierRepliesSupportADifferentResult() {
        step(new Input.Read(1, OP, true, false));
        receive(0, read(1, 6, "old"));
        receive(1, read(1, 7, "new"));
        assertThat(receive(2, read(1, 8, "new")))
                .containsExactly(new Effect.CompleteRead(
                        1, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("new"), 7, TestCluster.TIME + 7)));

        step(new Input.Read(2, OP, true, false));
        receive(0, read(2, 9, "newer"));
        receive(1, read(2, 8, "new"));
        assertThat(receive(2, read(2, 9_999, "new"))).isEmpty();
    }

    @Test
    void fastReadIsOrderedOnceAQuorumIsImpossible() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 7, "new"));
        receive(1, read(1, 6, "old"));

        List<Effect> out = receive(2, read(1, 7, "lie"));

        Request ordered = onlyRequest(out);
        assertThat(ordered.operations()).containsExactly(OP);
        assertThat(completed(answer(ordered, 0, 1))).hasSize(1);
        assertThat(core.report().readFallbacks()).isEqualTo(1);
    }

    /** If ordering needs a new member, that member cannot be started without the result of this read. */
    @Test
    void administratorReadToleratesSlowReplies() {
        ClientCoreConfig slow =
                ClientCoreConfig.of(Administrators.FIRST_ID, cluster.quorum(), ProtocolParameters.DEFAULT);
        core = new ClientCore(slow, EPOCH);
        step(new Input.Read(1, OP, false));
        receive(0, read(1, 7, "era 3"));
        receive(1, read(1, 1, "era 2"));
        receive(3, read(1, 7, "lie"));
        for (int tick = 0; tick < 2 * config.readTimeoutTicks(); tick++) {
            assertThat(step(new Input.Tick())).isEmpty();
        }
        assertThat(receive(2, read(1, 8, "era 3"))).hasAtLeastOneElementOfType(Effect.CompleteRead.class);
    }

    @Test
    void processesThatShareAKeyIgnoreEachOthersReadReplies() {
        ClientCore other = new ClientCore(config, EPOCH + 1);
        other.step(new Input.Read(1, Bytes.utf8("another question"), true), effects);
        long foreign = ((ReadRequest) ((Effect.SendUnsigned) effects.drain().get(0)).message()).nonce();
        step(new Input.Read(1, OP, true));

        for (int replica = 0; replica < 4; replica++) {
            assertThat(receive(replica, read(foreign - NONCE, 7, "another answer")))
                    .isEmpty();
        }

        assertThat(core.report().ignored()).containsEntry(Ignored.UNKNOWN_READ, 4L);
    }

    @Test
    void onlyAReplicasFirstReadReplyCounts() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 7, "value"));
        receive(0, read(1, 7, "value"));
        receive(0, read(1, 8, "other"));

        assertThat(receive(1, read(1, 7, "value"))).isEmpty();
        assertThat(core.report().ignored())
                .containsEntry(Ignored.REPEATED, 1L)
                .containsEntry(Ignored.CONTRADICTION, 1L);
        assertThat(receive(1, read(77, 7, "value"))).isEmpty();
        assertThat(core.report().ignored()).containsEntry(Ignored.UNKNOWN_READ, 1L);
    }

    @Test
    void readIsOrderedAfterItsTimeout() {
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 7, "value"));

        assertThat(ticks(config.readTimeoutTicks() - 1)).isEmpty();
        assertThat(onlyRequest(ticks(1)).operations()).containsExactly(OP);
        assertThat(receive(1, read(1, 7, "value"))).as("too late").isEmpty();
    }

    @Test
    void distantReadWaitsForTwoMoreRoundTrips() {
        IntStream.range(0, 4).forEach(replica -> step(new Input.RoundTripMeasured(replica, 300)));
        step(new Input.Read(1, OP, true));

        assertThat(ticks(config.readTimeoutTicks() + 59)).isEmpty();
        assertThat(onlyRequest(ticks(1)).operations()).containsExactly(OP);
    }

    @Test
    void readIsOrderedImmediatelyIfTooFewReplicasAreConnected() {
        step(new Input.ConnectionChanged(2, false));
        step(new Input.Read(1, OP, true));
        assertThat(onlyRequest(step(new Input.ConnectionChanged(3, false))).operations())
                .containsExactly(OP);

        assertThat(onlyRequest(step(new Input.Read(2, OP, true))).operations()).containsExactly(OP);
    }

    @Test
    void readThatMustNotBeOrderedIsRepeatedUntilItCompletesOrIsAbandoned() {
        step(new Input.Read(1, OP, true, false, false));
        assertThat(ticks(config.readTimeoutTicks()))
                .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 2, true, true, OP)));
        step(new Input.ConnectionChanged(2, false));
        assertThat(step(new Input.ConnectionChanged(3, false))).isEmpty();
        step(new Input.ConnectionChanged(2, true));
        receive(0, read(3, 7, "value"));
        receive(1, read(3, 7, "value"));
        assertThat(receive(2, read(3, 7, "value")))
                .hasOnlyElementsOfType(Effect.CompleteRead.class)
                .hasSize(1);

        step(new Input.ConnectionChanged(2, false));
        assertThat(step(new Input.Read(2, OP, true, false, false))).isEmpty();
        assertThat(step(new Input.AbandonCall(2))).containsExactly(new Effect.FailCall(2, CallFailure.READ_UNANSWERED));
        assertThat(core.report().readFallbacks()).isZero();
    }

    /** Starts like a real client, with a session probe and a first connection. */
    private Request startConnecting() {
        IntStream.range(1, 4).forEach(replica -> step(new Input.ConnectionChanged(replica, false)));
        return onlyRequest(step(new Input.SessionStarted(EPOCH + 1, true)));
    }

    @Test
    void earlyReadIsSentAsSoonAsEnoughReplicasAreConnected() {
        startConnecting();
        step(new Input.Read(1, OP, true));
        step(new Input.Read(2, OP, false));
        step(new Input.Read(3, OP, true));
        assertThat(step(new Input.AbandonCall(3))).containsExactly(new Effect.FailCall(3, CallFailure.READ_UNANSWERED));
        assertThat(core.report().queued()).isEqualTo(2);

        assertThat(step(new Input.ConnectionChanged(1, true)))
                .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 1, false, true, OP)));
        assertThat(step(new Input.ConnectionChanged(2, true)))
                .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 2, true, true, OP)));
    }

    @Test
    void earlyReadIsOrderedIfTheSessionOpensFirst() {
        Request probe = startConnecting();
        step(new Input.Read(1, OP, true));
        step(new Input.ConnectionChanged(1, true));

        assertThat(operations(answer(probe, 0, 1))).containsExactly("op");
    }

    @Test
    void earlyReadRestartsInALaterEraWithoutItsReplies() {
        step(new Input.SessionStarted(EPOCH + 1, true));
        step(new Input.Read(1, OP, true));
        receive(0, read(1, 7, "value"));
        receive(1, read(1, 7, "value"));

        assertThat(reduceWindow(3)).contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 2, true, true, OP, 1)));
        assertThat(receive(2, read(1, 7, "value"))).isEmpty();
        assertThat(receive(2, read(2, 7, "value"))).isEmpty();
    }

    @Test
    void staleReadNeedsFPlusOneRepliesAndBoundsItsSequenceNumber() {
        List<Effect> asked = step(new Input.Read(1, OP, false));
        assertThat(asked).contains(new Effect.SendUnsigned(3, new ReadRequest(NONCE + 1, false, true, OP)));
        receive(0, read(1, 900, "lie"));
        receive(1, read(1, 7, "value"));

        assertThat(receive(2, read(1, 5, "value")))
                .containsExactly(new Effect.CompleteRead(
                        1, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("value"), 5, TestCluster.TIME + 5)));
    }

    @Test
    void staleReadCompletesWithoutAQuorumOnReplicasThatStoppedInDifferentStates() {
        step(new Input.ConnectionChanged(2, false));
        step(new Input.ConnectionChanged(3, false));
        step(new Input.Read(1, OP, false));
        receive(0, read(1, 7, "value"));

        assertThat(receive(1, read(1, 6, "value")))
                .containsExactly(new Effect.CompleteRead(
                        1, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("value"), 6, TestCluster.TIME + 6)));
    }

    @Test
    void largeReadIsOrderedIfTheDesignatedReplierIsFaulty() {
        requestWithReplier(1);
        List<Effect> asked = step(new Input.Read(50, OP, true));
        assertThat(asked)
                .containsExactly(
                        new Effect.SendUnsigned(0, new ReadRequest(NONCE + 1, true, false, OP)),
                        new Effect.SendUnsigned(1, new ReadRequest(NONCE + 1, true, false, OP)),
                        new Effect.SendUnsigned(2, new ReadRequest(NONCE + 1, true, true, OP)),
                        new Effect.SendUnsigned(3, new ReadRequest(NONCE + 1, true, false, OP)));
        ReadReply digestOnly = new ReadReply(
                NONCE + 1, 7, TestCluster.TIME, Outcome.EXECUTED, Digest.of(Bytes.utf8("value")), Optional.empty());
        receive(0, digestOnly);
        receive(1, digestOnly);
        assertThat(receive(3, digestOnly)).as("the bytes may still come").isEmpty();

        assertThat(onlyRequest(receive(2, read(1, 7, "lie"))).operations()).containsExactly(OP);
        assertThat(core.report().heldBytes()).isZero();
    }

    @Test
    void fetchedResultCountsOnlyIfItHasTheAgreedDigest() {
        requestWithReplier(1);
        for (int nonce = 1; nonce <= 2; nonce++) {
            int silent = nonce + 1;
            step(new Input.Read(50 + nonce, OP, true));
            ReadReply digestOnly = new ReadReply(
                    NONCE + nonce,
                    7,
                    TestCluster.TIME,
                    Outcome.EXECUTED,
                    Digest.of(Bytes.utf8("value")),
                    Optional.empty());
            IntStream.range(0, 4).filter(id -> id != silent).forEach(id -> receive(id, digestOnly));
            assertThat(ticks(config.fetchDelayTicks()))
                    .containsExactly(new Effect.SendUnsigned(0, new ReadRequest(NONCE + nonce, true, true, OP)));
            if (nonce == 1) {
                assertThat(receive(0, read(1, 9, "value")))
                        .containsExactly(new Effect.CompleteRead(
                                51, new AgreedRead(Outcome.EXECUTED, Bytes.utf8("value"), 7, TestCluster.TIME)));
            } else {
                assertThat(onlyRequest(receive(0, read(2, 9, "changed"))).operations())
                        .containsExactly(OP);
            }
            assertThat(core.report().heldBytes()).isZero();
        }
    }

    @Test
    void abandonedReadFailsAsUnanswered() {
        step(new Input.Read(1, OP, true));
        assertThat(step(new Input.AbandonCall(1))).containsExactly(new Effect.FailCall(1, CallFailure.READ_UNANSWERED));

        step(new Input.Read(2, OP, true));
        Request ordered = onlyRequest(ticks(config.readTimeoutTicks()));
        assertThat(step(new Input.AbandonCall(2))).containsExactly(new Effect.FailCall(2, CallFailure.READ_UNANSWERED));
        assertThat(completed(answer(ordered, 0, 1)))
                .as("the read was abandoned")
                .isEmpty();
        assertThat(core.report().pending()).isZero();
    }

    // ---- larger clusters and randomized runs ----

    @Test
    void twoColludingReplicasOfSevenAreOutvoted() {
        TestCluster seven = new TestCluster(7);
        core = new ClientCore(ClientCoreConfig.of(0, seven.quorum(), ProtocolParameters.DEFAULT), EPOCH);
        Request request = onlyRequest(submit(1, OP));
        UnaryOperator<Bytes> lie = operation -> Bytes.utf8("lie");
        for (int liar : new int[] {0, 1}) {
            assertThat(step(new Input.Received(seven.verified(liar, seven.reply(liar, 0, request, 7, lie, true)))))
                    .isEmpty();
        }
        List<AgreedReply> answers = new ArrayList<>();
        for (int honest = 2; honest < 5; honest++) {
            Message reply = seven.reply(honest, 0, request, 7, MACHINE, true);
            answers.addAll(completed(step(new Input.Received(seven.verified(honest, reply)))));
        }
        assertThat(answers).extracting(AgreedReply::result).containsExactly(Bytes.utf8("po"));
        assertThat(answers.get(0).attestations()).hasSize(3);
    }

    @Test
    void theSameInputsGiveTheSameEffects() {
        assertThat(run(11)).isEqualTo(run(11)).isNotEqualTo(run(12));
    }

    /**
     * Runs random inputs with a Byzantine replica. Each operation must complete once and correctly, and leak nothing.
     */
    private List<Effect> run(long seed) {
        java.util.SplittableRandom random = new java.util.SplittableRandom(seed);
        core = new ClientCore(withWindow(16), EPOCH);
        List<Effect> trace = new ArrayList<>();
        List<Request> sent = new ArrayList<>();
        int[] completions = new int[41];
        long ticket = 0;
        int liar = random.nextInt(4);
        for (int i = 0; i < 600 || core.report().pending() + core.report().queued() > 0; i++) {
            List<Effect> out;
            int choice = random.nextInt(10);
            if (choice == 0 && ticket < 40) {
                ticket++;
                out = submit(ticket, Bytes.utf8("operation " + ticket));
            } else if (choice < 3) {
                out = ticks(1);
            } else if (sent.isEmpty()) {
                continue;
            } else {
                int replica = random.nextInt(4);
                Request request = sent.get(random.nextInt(sent.size()));
                UnaryOperator<Bytes> machine = replica == liar ? operation -> Bytes.utf8("lie") : MACHINE;
                out = receive(
                        replica,
                        cluster.reply(replica, 0, request, request.firstNumber(), machine, random.nextBoolean()));
            }
            sent.addAll(requests(out));
            for (Effect effect : out) {
                if (effect instanceof Effect.CompleteOperation complete) {
                    completions[(int) complete.ticket()]++;
                    assertThat(complete.reply().result())
                            .isEqualTo(MACHINE.apply(Bytes.utf8("operation " + complete.ticket())));
                }
            }
            trace.addAll(out);
        }
        assertThat(Arrays.stream(completions).skip(1).limit(ticket)).containsOnly(1);
        assertThat(core.report().heldBytes()).isZero();
        assertThat(core.report().bundles()).isZero();
        return trace;
    }

    // ---- helpers ----

    private List<Effect> step(Input input) {
        core.step(input, effects);
        return effects.drain();
    }

    // ---- a reconfiguration reduces the session window ----

    private static final long SECOND_ERA = 1L << 40;

    private List<Effect> reduceWindow(int window) {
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

    private List<Effect> submit(long ticket, Bytes operation) {
        return step(new Input.Submit(ticket, operation));
    }

    /** Submits several operations in one step. */
    private List<Effect> submit(long firstTicket, int operations) {
        List<Input> together = LongStream.range(firstTicket, firstTicket + operations)
                .<Input>mapToObj(i -> new Input.Submit(i, OP))
                .toList();
        core.step(together, effects);
        return effects.drain();
    }

    private List<Effect> receive(int from, Message message) {
        return step(new Input.Received(cluster.verified(from, message)));
    }

    private List<Effect> ticks(int count) {
        for (int i = 0; i < count; i++) {
            core.step(new Input.Tick(), effects);
        }
        return effects.drain();
    }

    /** Delivers the correct reply from two replicas. */
    private List<Effect> answer(Request request, int one, int other) {
        List<Effect> out = new ArrayList<>(receive(one, cluster.reply(one, 0, request, 7, MACHINE, true)));
        out.addAll(receive(other, cluster.reply(other, 0, request, 7, MACHINE, true)));
        return out;
    }

    private static ReadReply read(long nonce, long seq, String value) {
        Bytes result = Bytes.utf8(value);
        return new ReadReply(
                NONCE + nonce, seq, TestCluster.TIME + seq, Outcome.EXECUTED, Digest.of(result), Optional.of(result));
    }

    /** Returns a request that designates a replier, because the client has just received a large result. */
    private Request requestWithReplier(int replier) {
        Request first = onlyRequest(submit(1, OP));
        UnaryOperator<Bytes> large = operation -> large(100_000, 1);
        receive(0, cluster.reply(0, 0, first, 6, large, true));
        receive(2, cluster.reply(2, 0, first, 6, large, true));
        Request request = onlyRequest(submit(2, Bytes.utf8("large")));
        assertThat(request.replier()).isEqualTo(replier);
        assertThat(leaves(request, 7, MACHINE)).hasSize(1);
        return request;
    }

    private static List<Request> requests(List<Effect> out) {
        return out.stream()
                .filter(Effect.SendRequest.class::isInstance)
                .map(effect -> ((Effect.SendRequest) effect).request())
                .toList();
    }

    private static Request onlyRequest(List<Effect> out) {
        assertThat(requests(out)).hasSize(1);
        return requests(out).get(0);
    }

    private static List<String> operations(List<Effect> out) {
        return onlyRequest(out).operations().stream().map(Bytes::toUtf8).toList();
    }

    private static List<AgreedReply> completed(List<Effect> out) {
        return out.stream()
                .filter(Effect.CompleteOperation.class::isInstance)
                .map(effect -> ((Effect.CompleteOperation) effect).reply())
                .toList();
    }

    private ClientCoreConfig withWindow(int window) {
        return new ClientCoreConfig(
                0, Members.initial(4), 0, window, Math.min(4, window), 64, 64, 50, 400, 2, 25, 1_024, 1 << 20, 0, 10);
    }
}
