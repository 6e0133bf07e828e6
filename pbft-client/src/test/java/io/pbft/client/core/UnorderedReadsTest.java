package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests when a fast or stale read completes, and when the client orders it instead. */
class UnorderedReadsTest extends ClientCoreFixture {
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
                .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 1, true, true, OP)));
        step(new Input.ConnectionChanged(2, false));
        assertThat(step(new Input.ConnectionChanged(3, false))).isEmpty();
        step(new Input.ConnectionChanged(2, true));
        receive(0, read(2, 7, "value"));
        receive(1, read(2, 7, "value"));
        assertThat(receive(2, read(2, 7, "value")))
                .hasOnlyElementsOfType(Effect.CompleteRead.class)
                .hasSize(1);

        step(new Input.ConnectionChanged(2, false));
        assertThat(step(new Input.Read(2, OP, true, false, false))).isEmpty();
        assertThat(step(new Input.AbandonCall(2))).containsExactly(new Effect.FailCall(2, CallFailure.READ_UNANSWERED));
        assertThat(core.report().readFallbacks()).isZero();
    }

    @Test
    void readThatMustNotBeOrderedAcceptsLateReplies() {
        step(new Input.Read(1, OP, true, false, false));
        receive(0, read(1, 7, "value"));
        ticks(3 * config.readTimeoutTicks());
        receive(1, read(1, 7, "value"));
        assertThat(receive(2, read(1, 7, "value"))).singleElement().isInstanceOf(Effect.CompleteRead.class);
    }

    @Test
    void faultyReplicaCannotRestartASlowReadThatMustNotBeOrdered() {
        step(new Input.Read(1, OP, true, false, false));
        receive(3, read(1, 9_999, "false"));
        ticks(2 * config.readTimeoutTicks());
        receive(0, read(1, 7, "value"));
        receive(1, read(1, 7, "value"));
        ticks(1);
        assertThat(receive(2, read(1, 7, "value"))).singleElement().isInstanceOf(Effect.CompleteRead.class);
    }

    /** The third correct reply is needed, however distant its sender is. */
    @Test
    void readThatMustNotBeOrderedWaitsTwiceAsLongAfterEachTimeout() {
        step(new Input.Read(1, OP, true, false, false));
        for (int attempt = 1; attempt <= 3; attempt++) {
            receive(3, read(attempt, 9_999, "false"));
            receive(0, read(attempt, 7, "value"));
            receive(1, read(attempt, 7, "value"));
            assertThat(ticks((config.readTimeoutTicks() << (attempt - 1)) - 1)).isEmpty();
            if (attempt < 3) {
                assertThat(ticks(1))
                        .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + attempt + 1, true, true, OP)));
            }
        }
        assertThat(receive(2, read(3, 7, "value"))).singleElement().isInstanceOf(Effect.CompleteRead.class);
    }

    /** A restarted gateway opens its session only after such a read has completed. */
    @Test
    void readThatMustNotBeOrderedIsRepeatedWithoutASession() {
        step(new Input.SessionStarted(EPOCH + 1, true));
        step(new Input.Read(1, OP, true, false, false));
        receive(0, read(1, 5, "a"));
        receive(1, read(1, 6, "b"));
        assertThat(receive(2, read(1, 7, "c")))
                .contains(new Effect.SendUnsigned(0, new ReadRequest(NONCE + 2, true, true, OP)));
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
    void staleReadFailsOnceRefusalsLeaveTooFewReplicas() {
        step(new Input.Read(1, OP, false));
        for (int replica : List.of(0, 0, 1)) {
            assertThat(receive(replica, Refusal.ofRead(NONCE + 1))).isEmpty();
        }

        assertThat(receive(2, Refusal.ofRead(NONCE + 1)))
                .containsExactly(new Effect.FailCall(1, CallFailure.READ_UNCONFIRMED));
    }

    @Test
    void oneRefusalDoesNotFailAStaleRead() {
        step(new Input.ConnectionChanged(2, false));
        step(new Input.ConnectionChanged(3, false));
        step(new Input.Read(1, OP, false));

        assertThat(receive(0, Refusal.ofRead(NONCE + 1))).isEmpty();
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

    private static ReadReply read(long nonce, long seq, String value) {
        Bytes result = Bytes.utf8(value);
        return new ReadReply(
                NONCE + nonce, seq, TestCluster.TIME + seq, Outcome.EXECUTED, Digest.of(result), Optional.of(result));
    }
}
