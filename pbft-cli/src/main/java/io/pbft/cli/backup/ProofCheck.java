package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Json;
import io.pbft.cli.support.KvText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Verifies a ledger proof for {@code pbft verify}, and describes its statement. */
final class ProofCheck {
    private final ObjectNode document = Json.object();
    private final List<String> lines = new ArrayList<>();

    private ProofCheck() {}

    static VerificationResult verify(ClusterConfig trusted, InputStream in, Optional<CheckpointCertificate> ownHead)
            throws IOException {
        try {
            return new ProofCheck().describe(ProofFile.verify(trusted, new Ed25519(), in, ownHead), ownHead.isEmpty());
        } catch (ProofException e) {
            return new VerificationResult(
                    false,
                    List.of("The proof is invalid: " + e.getMessage() + "."),
                    Json.object().put("kind", "proof").put("valid", false).put("reason", e.getMessage()));
        }
    }

    private VerificationResult describe(LedgerProof proof, boolean mayBeOld) {
        document.put("valid", true);
        lines.add("The proof is valid.");
        describeHead("head", "Head", proof.head());
        if (proof instanceof LedgerProof.Inclusion inclusion) {
            describe(inclusion);
        } else if (proof instanceof LedgerProof.Key key) {
            describeKey(key.path().key(), key.path().value());
        } else if (proof instanceof LedgerProof.Consistency consistency) {
            document.put("kind", "consistency");
            describeHead("older", "Older head", consistency.older());
            lines.add("The ledger at the head starts with all entries of the older head.");
        } else if (proof instanceof LedgerProof.Fork fork) {
            document.put("kind", "fork");
            describeHead("other", "Other head", fork.shorter());
            lines.add("The ledger has forked: both heads are certified, but no single history has both.");
            return new VerificationResult(true, lines, document);
        }
        if (mayBeOld) {
            lines.add("The head may be outdated. To check it against a recent one, use --head.");
        }
        return new VerificationResult(true, lines, document);
    }

    private void describeHead(String field, String label, CheckpointCertificate head) {
        LedgerHead tree = HeadFrames.tree(head);
        document.putObject(field)
                .put("era", HeadFrames.era(head))
                .put("seq", head.seq())
                .put("entries", tree.size())
                .put("root", tree.root().toHex());
        lines.add(label + ": era " + HeadFrames.era(head) + ", sequence number " + head.seq() + ", " + tree.size()
                + " entries, root " + tree.root().toHex());
    }

    private void describe(LedgerProof.Inclusion proof) {
        ReplyLeaf leaf = proof.leaf();
        document.put("kind", "inclusion")
                .put("entry", proof.entryPath().index())
                .put("client", leaf.client())
                .put("epoch", leaf.epoch())
                .put("number", leaf.number())
                .put("seq", leaf.seq())
                .put("timeMillis", leaf.timeMillis())
                .put("outcome", leaf.outcome().name())
                .put("operationHex", proof.operation().toHex())
                .put("resultHex", proof.result().toHex());
        lines.add("Entry " + proof.entryPath().index() + " records that client " + leaf.client() + " requested: "
                + KvText.operation(proof.operation()));
        lines.add("It was ordered at sequence number " + leaf.seq() + ", at the agreed time "
                + Instant.ofEpochMilli(leaf.timeMillis()) + ", and the result was: "
                + VerifyCommand.describeResult(leaf.outcome(), proof.result()));
    }

    /** Names the service of a key, so that its entry cannot be mistaken for one of the key-value service. */
    private void describeKey(Bytes key, Optional<Bytes> value) {
        document.put("kind", "key").put("keyHex", key.toHex()).put("present", value.isPresent());
        value.ifPresent(present -> document.put("valueHex", present.toHex()));
        Bytes inService = Service.withoutPrefix(key);
        String service = inService.equals(key)
                ? ""
                : " of the service "
                        + key.slice(2, key.size() - inService.size()).toUtf8();
        // Anyone can prove the absence of a key that only looks like the expected one.
        String hex = inService.toUtf8().matches("[!-~]*") ? "" : " (hexadecimal " + inService.toHex() + ")";
        lines.add("At this head, the key " + Json.quote(inService) + hex + service
                + (value.isPresent() ? " is present." : " is absent."));
        value.ifPresent(present -> lines.add("Value: " + Json.quote(present)));
    }
}
