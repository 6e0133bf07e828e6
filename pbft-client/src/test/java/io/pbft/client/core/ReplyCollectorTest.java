package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.leaf;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests the rule of OSDI'99, section 4.1: "the client waits for f + 1 replies with valid signatures from different replicas". */
class ReplyCollectorTest extends ClientCoreFixture {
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
            assertThat(core.report().ignored().getOrDefault(Ignored.OUTVOTED, 0L))
                    .as("only a false result is counted: " + lie)
                    .isEqualTo(lie.result().equals(truth.result()) ? 0L : 1L);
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
}
