package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.OperationText;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.InputFile;
import io.pbft.client.Certificate;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.gateway.Answer;
import io.pbft.gateway.Payloads;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.proof.EraKeys;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Verifies a receipt or a certificate, in its own file or in a gateway's answer, and checks that it answers the question. */
record AnswerCheck(Optional<KnownEras> known, Optional<TrustFile> trust, ReceiptQuestion question, Instant now) {
    /** A receipt, or the fields that a certificate shares with one. */
    private record Proof(Receipt content, Optional<Certificate> certificate) {
        static Proof decode(Bytes encoding, boolean isCertificate) {
            Optional<Certificate> certificate =
                    Optional.of(encoding).filter(_ -> isCertificate).map(Certificate::decode);
            return new Proof(
                    certificate.map(Certificate::content).orElseGet(() -> Receipt.decode(encoding)), certificate);
        }

        /** A certificate describes the present, so it ranks after the start of every known era. */
        long seq() {
            return certificate.isPresent() ? Long.MAX_VALUE : content.leaf().seq();
        }

        /** A trust file has no parameters, so every verifier allows for the default clock skew. */
        Receipt.Verdict verify(EraKeys keys, Instant now) {
            int skewMillis = ProtocolParameters.DEFAULT.clockSkewMillis();
            return certificate.isPresent()
                    ? certificate.get().verify(keys, new Ed25519(), now.toEpochMilli(), skewMillis)
                    : content.verify(keys, new Ed25519());
        }
    }

    /** Passes the transition proofs to a reader, once per call. */
    private interface History {
        EraKeys read(Function<Iterable<ProofResponse>, EraKeys> reader);
    }

    VerificationResult verifyFile(InputFile input, Bytes content, PrintWriter err) {
        boolean isCertificate = Certificate.isCertificate(content);
        History history = reader -> ReceiptProofFile.read(input, err, reader);
        try {
            return verify(Proof.decode(content, isCertificate), history, newestEra(history), Optional.empty());
        } catch (Receipt.MalformedReceipt e) {
            return invalid(kind(isCertificate), e.getMessage());
        }
    }

    VerificationResult verifyAnswer(Bytes content) {
        try {
            SavedAnswer answer = new SavedAnswer(Payloads.fields(content));
            // If the user requires an answer, a valid page of transitions must not pass in its place.
            Optional<Long> pageEnd = answer.pageEnd().filter(_ -> trust.isPresent() && !question.isPresent());
            if (pageEnd.isEmpty() && !question.hasRequest()) {
                throw CliException.usage(
                        "cannot check the answer, because a gateway could have returned the answer to a"
                                + " different request. Pass the request that you sent with --service and --request or"
                                + " --request-file. For a page of transitions, pass only --trust and --config");
            }
            List<ProofResponse> pages = answer.history();
            History history = reader -> reader.apply(pages);
            EraKeys newest = newestEra(history);
            if (pageEnd.isPresent()) {
                return describePage(newest.number(), pageEnd.get());
            }
            boolean isCertificate = answer.fields().containsKey(kind(true));
            if (!answer.fields().containsKey(kind(isCertificate))) {
                return invalid("answer", "it has neither a receipt nor a certificate");
            }
            Proof proof = Proof.decode(answer.decode(kind(isCertificate)), isCertificate);
            Answer signed = proof.certificate.map(Answer::of).orElseGet(() -> Answer.of(proof.content));
            return verify(proof, history, newest, answer.contradiction(signed.asReported(), kind(isCertificate)));
        } catch (IllegalArgumentException | Receipt.MalformedReceipt e) {
            return invalid("answer", e.getMessage());
        }
    }

    /** Advances the trust file even if the answer then fails, so that a verifier that is far behind makes progress. */
    private EraKeys newestEra(History history) {
        Optional<EraKeys> configured = known.map(
                eras -> EraKeys.of(eras.eligibleForSeq(Long.MAX_VALUE).configs().getFirst()));
        return trust.isPresent()
                ? history.read(pages -> trust.get().advance(configured, pages))
                : configured.orElseThrow();
    }

    private VerificationResult verify(Proof proof, History history, EraKeys newest, Optional<String> contradiction) {
        String kind = kind(proof.certificate.isPresent());
        long era = proof.content.era();
        boolean isEarlier = era < newest.number() && proof.content.clusterId().equals(newest.clusterId());
        if (isEarlier && (proof.seq() > newest.base() || (trust.isPresent() && question.hasMaxAge()))) {
            return invalid(
                    kind,
                    "it is from era " + era + ", whose keys may have been retired, because era " + newest.number()
                            + " has started. Request a new " + kind);
        }
        EraKeys keys = known.isPresent() && (isEarlier || trust.isEmpty())
                ? history.read(pages -> signingKeys(known.get(), proof, pages))
                : newest;
        Receipt.Verdict verdict = proof.verify(keys, now);
        if (!verdict.valid() || contradiction.isPresent()) {
            return invalid(kind, verdict.valid() ? contradiction.get() : verdict.reason());
        }
        return describe(proof, keys, question.mismatch(proof.content, proof.certificate.isPresent(), now));
    }

    /** Selects the keys of the proof's era, or else those of a known era in which the signers have the same keys. */
    private EraKeys signingKeys(KnownEras eras, Proof proof, Iterable<ProofResponse> history) {
        KnownEras eligible = eras.eligibleForSeq(proof.seq());
        return eligible.findConfig(proof.content.era(), history)
                .map(EraKeys::of)
                .or(() -> eligible.configs().stream()
                        .map(EraKeys::of)
                        .filter(keys -> proof.verify(keys, now).valid())
                        .findFirst())
                .orElse(EraKeys.of(eligible.configs().getFirst()));
    }

    private static String kind(boolean isCertificate) {
        return isCertificate ? "certificate" : "receipt";
    }

    private static VerificationResult invalid(String kind, @Nullable String reason) {
        ObjectNode document =
                Json.object().put("kind", kind).put("valid", false).put("reason", reason);
        return new VerificationResult(false, List.of("The " + kind + " is invalid: " + reason + "."), document);
    }

    private static VerificationResult describePage(long reached, long pageEnd) {
        if (reached < pageEnd) {
            return invalid("page", "it does not lead from era " + reached + " to era " + pageEnd);
        }
        ObjectNode document =
                Json.object().put("kind", "page").put("valid", true).put("era", reached);
        return new VerificationResult(true, List.of("The trust file has reached era " + reached + "."), document);
    }

    private static VerificationResult describe(Proof proof, EraKeys keys, Optional<String> mismatch) {
        Receipt content = proof.content;
        ReplyLeaf leaf = content.leaf();
        boolean isOrdered = proof.certificate.isEmpty();
        String kind = kind(!isOrdered);
        String operation = OperationText.operation(leaf.client(), content.operation());
        String result = OperationText.result(leaf.client(), content.operation(), leaf.outcome(), content.result());
        List<Integer> signed = content.trees().stream()
                .flatMap(tree -> tree.signatories().stream())
                .map(Receipt.Signatory::replica)
                .toList();
        ObjectNode document = Json.object().put("kind", kind).put("valid", mismatch.isEmpty());
        mismatch.ifPresent(reason -> document.put("reason", reason));
        document.put("client", leaf.client());
        document.put(isOrdered ? "seq" : "era", isOrdered ? leaf.seq() : keys.number());
        document.put("timeMillis", leaf.timeMillis());
        document.put("operation", operation);
        document.put("operationHex", content.operation().toHex());
        document.put("outcome", leaf.outcome().name());
        document.put("result", result);
        document.put("resultHex", content.result().toHex());
        signed.forEach(document.putArray("replicas")::add);
        String position = isOrdered
                ? "It was ordered at sequence number " + leaf.seq() + ", at the agreed time "
                : "It was read in era " + keys.number() + ", at the time ";
        return new VerificationResult(
                mismatch.isEmpty(),
                List.of(
                        mismatch.map(reason -> "The " + kind + " does not answer your question: " + reason + ".")
                                .orElse("The " + kind + " is valid."),
                        "Client " + leaf.client() + " requested: " + operation,
                        position + Instant.ofEpochMilli(leaf.timeMillis()) + ", and the result was: " + result,
                        "Replicas " + signed + " signed the result. Signatures from "
                                + (isOrdered
                                        ? keys.quorum().weak()
                                        : keys.quorum().quorum()) + " of "
                                + keys.quorum().replicas() + " replicas suffice, because at most "
                                + keys.quorum().faulty() + " may be faulty."),
                document);
    }
}
