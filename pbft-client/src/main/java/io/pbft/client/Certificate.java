package io.pbft.client;

import io.pbft.client.Receipt.Signatory;
import io.pbft.client.Receipt.Verdict;
import io.pbft.client.core.AgreedReply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.proof.EraKeys;
import java.time.Instant;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * A portable proof of the answer to a query, signed by a quorum of replicas. The result reflects every write that was
 * acknowledged before {@link #timeMillis}, less twice the cluster's {@code clockSkewMillis}. Verification works offline
 * and needs only the replicas' public keys. {@code docs/reference/receipts.md} specifies the format. Instances are
 * immutable and thread-safe.
 *
 * <p>Do not trust a certificate until {@link #verify} has accepted it. Then check that its {@link #operation} is your
 * question, and that its {@link #client}, {@link #outcome} and age are the ones that you expect.
 */
public final class Certificate {
    private final Receipt content;
    private final ReadLeaf leaf;

    private Certificate(Receipt content) {
        this.content = content;
        this.leaf = ReadLeaf.of(content.leaf());
    }

    static Certificate of(Digest clusterId, Bytes operation, AgreedReply agreed) {
        return new Certificate(Receipt.of(clusterId, operation, agreed));
    }

    /** Returns whether the bytes start like a certificate, and not like a receipt, for example. */
    public static boolean isCertificate(Bytes encoding) {
        return ProofFormat.CERTIFICATE.isFormatOf(encoding);
    }

    /**
     * Decodes a certificate without verifying it.
     *
     * @throws Receipt.MalformedReceipt if the bytes are not a certificate
     */
    public static Certificate decode(Bytes encoding) {
        return new Certificate(ProofFormat.CERTIFICATE.decode(encoding));
    }

    /** Encodes the certificate in its portable format. */
    public Bytes encode() {
        return ProofFormat.CERTIFICATE.encode(content);
    }

    /** Internal. Returns the fields in the layout of a receipt, which is never a valid one. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Receipt content() {
        return content;
    }

    public Digest clusterId() {
        return content.clusterId();
    }

    /** Returns the ID of the client that sent the query, and whose permissions applied. */
    public int client() {
        return leaf.client();
    }

    /** Returns the era whose replicas signed. Verification needs the configuration of that era. */
    public long era() {
        return leaf.era();
    }

    /** Returns the time that the client chose and the query saw, in milliseconds since the Unix epoch. */
    public long timeMillis() {
        return leaf.timeMillis();
    }

    /** Returns the query, including the prefix of its service. */
    public Bytes operation() {
        return content.operation();
    }

    /** Returns {@link Outcome#EXECUTED}, or {@link Outcome#FAILED} if the result is an error message. */
    public Outcome outcome() {
        return leaf.outcome();
    }

    public Bytes result() {
        return content.result();
    }

    /** Returns the replicas' signatures. */
    public List<Signatory> signatories() {
        return content.trees().stream()
                .flatMap(tree -> tree.signatories().stream())
                .toList();
    }

    /** Verifies this certificate against the configuration of its era and the system clock, without contacting any replica. */
    public Verdict verify(ClusterConfig config) {
        return verify(config, new Ed25519(), System.currentTimeMillis());
    }

    /**
     * Verifies this certificate with the given signature scheme and current time. A time that is more than the cluster's
     * {@code clockSkewMillis} ahead is invalid, because such a certificate would pass every check of its age.
     */
    public Verdict verify(ClusterConfig config, SignatureScheme scheme, long nowMillis) {
        return verify(EraKeys.of(config), scheme, nowMillis, config.parameters().clockSkewMillis());
    }

    /** Internal. Verifies this certificate with only the replicas' keys, as a trust file stores them. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Verdict verify(EraKeys keys, SignatureScheme scheme, long nowMillis, int skewMillis) {
        if (clusterId().equals(keys.clusterId()) && era() != keys.number()) {
            return Verdict.invalid("its signers are unknown" + ProofFormat.CERTIFICATE.eraMismatchHint(keys, era()));
        }
        if (signatories().stream().anyMatch(signatory -> Era.of(signatory.view()) != era())) {
            return Verdict.invalid("it has a signature from a view outside its era " + era());
        }
        if (outcome() != Outcome.EXECUTED && outcome() != Outcome.FAILED) {
            return Verdict.invalid("a read cannot have the outcome " + outcome());
        }
        Verdict signed = ProofFormat.CERTIFICATE.verify(content, keys, scheme);
        if (signed.valid() && timeMillis() > nowMillis + skewMillis) {
            return Verdict.invalid("its time " + Instant.ofEpochMilli(timeMillis())
                    + " is in the future. Check this machine's clock, which shows " + Instant.ofEpochMilli(nowMillis));
        }
        return signed;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Certificate certificate && content.equals(certificate.content);
    }

    @Override
    public int hashCode() {
        return content.hashCode();
    }

    @Override
    public String toString() {
        return "Certificate[" + leaf + "]";
    }
}
