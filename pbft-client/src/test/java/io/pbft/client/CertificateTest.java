package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.message.client.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

class CertificateTest {
    private static final Bytes QUERY = Bytes.utf8("balance of a");
    private static final Bytes RESULT = Bytes.utf8("95");
    private static final long NOW = 1_700_000_001_234L;
    private static final long ERA_ONE = 1L << 40;

    private final TestCluster cluster = new TestCluster(4);
    private final ReadLeaf leaf = leaf(0, Outcome.EXECUTED);

    private static ReadLeaf leaf(long era, Outcome outcome) {
        return new ReadLeaf(0, -7, 8, era, NOW, Digest.of(QUERY), outcome, Digest.of(RESULT));
    }

    private Certificate certificate(ReadLeaf signed, long view, int... replicas) {
        return certificate(signed, replica -> cluster.certified(replica, view, signed, Optional.empty()), replicas);
    }

    private Certificate certificate(ReadLeaf signed, IntFunction<Reply> replies, int... replicas) {
        List<AgreedReply.Attestation> attestations = Arrays.stream(replicas)
                .mapToObj(replies)
                .map(reply -> new AgreedReply.Attestation(
                        reply.root(),
                        reply.items().getFirst().index(),
                        reply.items().getFirst().path()))
                .toList();
        return Certificate.of(
                cluster.config().clusterId(), QUERY, new AgreedReply(signed.asReplyLeaf(), RESULT, attestations));
    }

    private String why(Certificate certificate) {
        return certificate.verify(cluster.config(), TestCluster.SCHEME, NOW).reason();
    }

    @Test
    void quorumCertificateSurvivesEncodingAndVerifies() {
        Certificate certificate = certificate(leaf, 3, 0, 1, 3);
        Certificate decoded = Certificate.decode(certificate.encode());

        assertThat(Certificate.isCertificate(certificate.encode())).isTrue();
        assertThat(decoded).isEqualTo(certificate).hasSameHashCodeAs(certificate);
        assertThat(decoded.verify(cluster.config(), TestCluster.SCHEME, NOW).valid())
                .isTrue();
        assertThat(decoded.operation()).isEqualTo(QUERY);
        assertThat(decoded.result()).isEqualTo(RESULT);
        assertThat(decoded.client()).isZero();
        assertThat(decoded.encode().toHex().substring(2 * 45, 2 * 77))
                .isEqualTo("fffffffffffffff9" + "0000000000000008" + "0000000000000000" + "0000018bcfe56cd2");
    }

    @Test
    void fewerSignersThanAQuorumAreRejected() {
        assertThat(why(certificate(leaf, 3, 0, 1))).isEqualTo("it has 2 signatures; 3 are needed");
        assertThat(why(certificate(leaf, 3, 0, 1, 1))).isEqualTo("replica 1 is listed twice");
    }

    @Test
    void signaturesOfAReceiptAndOfACertificateAreNotInterchangeable() {
        IntFunction<Reply> ordered =
                replica -> cluster.reply(replica, 3, List.of(leaf.asReplyLeaf()), List.of(Optional.empty()));
        assertThat(why(certificate(leaf, ordered, 0, 1, 2))).isEqualTo("the signature of replica 0 is not valid");

        Bytes encoding = certificate(leaf, 3, 0, 1, 2).encode();
        Receipt relabelled = ProofFormat.CERTIFICATE.decode(encoding);
        assertThat(relabelled.verify(cluster.config(), TestCluster.SCHEME).reason())
                .isEqualTo("the signature of replica 0 is not valid");
        assertThatThrownBy(() -> Receipt.decode(encoding)).hasMessageContaining("not a receipt");
        assertThatThrownBy(() -> Certificate.decode(relabelled.encode())).hasMessageContaining("not a certificate");
    }

    @Test
    void leafViewsAndConfigurationMustHaveTheSameEra() {
        assertThat(why(certificate(leaf, ERA_ONE, 0, 1, 2))).contains("a view outside its era 0");
        assertThat(why(certificate(leaf(1, Outcome.EXECUTED), ERA_ONE, 0, 1, 2)))
                .contains("the certificate is from era 1, but the configuration is from era 0");
    }

    @Test
    void onlyOutcomesOfReadsAreValid() {
        assertThat(why(certificate(leaf(0, Outcome.FAILED), 3, 0, 1, 2))).isEmpty();
        assertThat(why(certificate(leaf(0, Outcome.RESULTS_FULL), 3, 0, 1, 2))).contains("RESULTS_FULL");
    }

    @Test
    void timeMayBeAheadByAtMostTheSkew() {
        Certificate certificate = certificate(leaf, 3, 0, 1, 2);
        long earliest = NOW - cluster.config().parameters().clockSkewMillis();

        assertThat(certificate
                        .verify(cluster.config(), TestCluster.SCHEME, earliest)
                        .valid())
                .isTrue();
        assertThat(certificate
                        .verify(cluster.config(), TestCluster.SCHEME, earliest - 1)
                        .reason())
                .contains("in the future");
    }
}
