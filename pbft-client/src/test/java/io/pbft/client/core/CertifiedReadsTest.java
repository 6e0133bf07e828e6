package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CertifiedReadsTest extends ClientCoreFixture {
    private static final long TIME = 1_700_000_000_000L;
    private static final long HIGH = 11;
    private static final long LOW = 22;
    private static final Bytes VALUE = Bytes.utf8("v");
    private static final Input READ = new Input.CertifiedRead(1, OP, HIGH, LOW, TIME);

    private long nowMillis = TIME;

    private static ReadLeaf leaf(Bytes result) {
        return new ReadLeaf(0, HIGH, LOW, 0, TIME, Digest.of(OP), Outcome.EXECUTED, Digest.of(result));
    }

    private List<Effect> answer(int replica, String result) {
        Bytes bytes = Bytes.utf8(result);
        return receive(replica, cluster.certified(replica, 0, leaf(bytes), Optional.of(bytes)));
    }

    private List<Effect> pass(int ticks) {
        List<Effect> out = new ArrayList<>();
        for (int i = 0; i < ticks; i++) {
            nowMillis += config.tickMillis();
            out.addAll(step(new Input.Tick(nowMillis)));
        }
        return out;
    }

    private static List<ReadRequest> sent(List<Effect> out) {
        return out.stream()
                .map(effect -> (ReadRequest) ((Effect.SendUnsigned) effect).message())
                .toList();
    }

    private static void assertCertified(List<Effect> out, String result, Integer... signers) {
        assertThat(out).hasSize(1);
        AgreedReply reply = ((Effect.CompleteCertifiedRead) out.getFirst()).reply();
        assertThat(reply.result().toUtf8()).isEqualTo(result);
        assertThat(reply.attestations())
                .extracting(AgreedReply.Attestation::replica)
                .containsExactly(signers);
    }

    @Test
    void readNeedsAQuorumOfDistinctSigners() {
        assertThat(sent(step(READ))).hasSize(4);
        assertThat(answer(0, "v")).isEmpty();
        assertThat(answer(1, "v")).isEmpty();
        Reply forwarded = cluster.certified(1, 0, leaf(VALUE), Optional.of(VALUE));
        assertThat(receive(2, forwarded)).isEmpty();
        assertThat(answer(2, "lie")).isEmpty();

        assertCertified(answer(3, "v"), "v", 0, 1, 3);
        assertThat(core.needsReply(forwarded)).isFalse();
        assertThat(core.report().reads()).isZero();
    }

    @Test
    void signatureThatAVerifierWouldRejectDoesNotCount() {
        step(READ);
        answer(0, "v");
        answer(1, "v");
        assertThat(receive(2, cluster.certified(2, 1L << 40, leaf(VALUE), Optional.of(VALUE))))
                .isEmpty();
        assertThat(receive(2, cluster.reply(2, 0, List.of(leaf(VALUE).asReplyLeaf()), List.of(Optional.of(VALUE)))))
                .isEmpty();

        assertCertified(answer(3, "v"), "v", 0, 1, 3);
    }

    @Test
    void replicaThatOmitsTheResultDelaysTheReadOnlyUntilTheNextAnswer() {
        step(READ);
        answer(0, "v");
        answer(1, "v");
        assertThat(receive(2, cluster.certified(2, 0, leaf(VALUE), Optional.empty())))
                .isEmpty();

        assertCertified(answer(0, "v"), "v", 0, 1, 2);
    }

    @Test
    void differingAnswersRepeatTheRequestAndKeepTheirSignatures() {
        step(READ);
        answer(0, "1");
        answer(1, "2");
        answer(2, "2");

        assertThat(sent(pass(1)))
                .hasSize(4)
                .allMatch(request -> request.nonce() == HIGH
                        && request.certification().orElseThrow().timeMillis() == TIME);
        answer(1, "3");
        assertCertified(answer(0, "2"), "2", 0, 1, 2);
    }

    @Test
    void floodOfAnswersDisplacesOnlyTheSignaturesOfItsSigner() {
        step(READ);
        answer(0, "v");
        answer(3, "v");
        for (int i = 0; i < CertifiedReads.SIGNATURES_MAX; i++) {
            answer(3, "lie " + i);
        }
        assertThat(answer(1, "v")).isEmpty();

        assertCertified(answer(2, "v"), "v", 0, 1, 2);
    }

    @Test
    void unansweredReadIsNeverOrderedAndKeepsItsTimeWithinTheSkew() {
        step(READ);
        int rounds = 0;
        for (int i = 0; i < 3_000; i++) {
            for (ReadRequest request : sent(pass(1))) {
                rounds++;
                assertThat(nowMillis - request.certification().orElseThrow().timeMillis())
                        .isBetween(0L, config.clockSkewMillis() / 2L);
            }
        }

        assertThat(rounds / 4).isBetween(20, 40);
        assertThat(step(new Input.AbandonCall(1))).containsExactly(new Effect.FailCall(1, CallFailure.READ_UNANSWERED));
        assertThat(pass(200)).isEmpty();
    }

    @Test
    void readFailsOnceMoreThanFReplicasRefuseItsTime() {
        step(READ);
        assertThat(receive(0, Refusal.ofCertifiedRead(HIGH))).isEmpty();
        assertThat(receive(0, Refusal.ofCertifiedRead(HIGH))).isEmpty();

        assertThat(receive(1, Refusal.ofCertifiedRead(HIGH)))
                .containsExactly(new Effect.FailCall(1, CallFailure.READ_CLOCK_SKEW));
    }

    @Test
    void refusalOfADelayedRequestDoesNotBlameTheClock() {
        step(READ);
        step(new Input.Tick(TIME + config.clockSkewMillis()));
        receive(0, Refusal.ofCertifiedRead(HIGH));

        assertThat(receive(1, Refusal.ofCertifiedRead(HIGH))).isEmpty();
    }

    @Test
    void earlierReleasesReceiveNoRequestAndTooManyOfThemFailTheRead() {
        step(new Input.CertificationAnnounced(3, false));
        assertThat(step(READ))
                .extracting(effect -> ((Effect.SendUnsigned) effect).to())
                .containsExactly(0, 1, 2);

        assertThat(step(new Input.CertificationAnnounced(2, false)))
                .containsExactly(new Effect.FailCall(1, CallFailure.READ_UNSUPPORTED));

        step(new Input.CertificationAnnounced(2, true));
        assertThat(sent(step(new Input.CertifiedRead(2, OP, HIGH, LOW, TIME)))).hasSize(3);
    }

    @Test
    void changeOfEraDiscardsTheSignaturesOfTheOldEra() {
        step(READ);
        answer(0, "v");
        answer(1, "v");

        assertThat(sent(reduceWindow(64))).hasSize(4);
        assertThat(answer(0, "v")).isEmpty();
        assertThat(answer(1, "v")).isEmpty();
        assertThat(answer(2, "v")).isEmpty();
    }
}
