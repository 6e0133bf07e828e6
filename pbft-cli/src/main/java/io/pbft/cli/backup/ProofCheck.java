package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.OperationText;
import io.pbft.audit.history.ProvenKey;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.support.text.Json;
import io.pbft.support.text.Literal;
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
        switch (proof) {
            case LedgerProof.Inclusion inclusion -> describe(inclusion);
            case LedgerProof.Key key ->
                describeKey(ProvenKey.of(key), key.path().key());
            case LedgerProof.Consistency consistency -> {
                document.put("kind", "consistency");
                describeHead("older", "Older head", consistency.older());
                lines.add("The ledger at the head starts with all entries of the older head.");
            }
            case LedgerProof.Fork fork -> {
                document.put("kind", "fork");
                describeHead("other", "Other head", fork.shorter());
                lines.add("The ledger has forked: both heads are certified, but no single history has both.");
                return new VerificationResult(true, lines, document);
            }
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
                + OperationText.operation(leaf.client(), proof.operation()));
        lines.add("It was ordered at sequence number " + leaf.seq() + ", at the agreed time "
                + Instant.ofEpochMilli(leaf.timeMillis()) + ", and the result was: "
                + OperationText.result(leaf.client(), proof.operation(), leaf.outcome(), proof.result()));
    }

    /** A decoded key has its own kind, so that a script cannot mistake a stored entry of the same name for it. */
    private void describeKey(ProvenKey proven, Bytes storedKey) {
        if (proven.decoded()) {
            document.put("kind", proven.service() + "Key")
                    .put("keyHex", proven.key().toHex());
        } else {
            document.put("kind", "key").put("keyHex", storedKey.toHex());
        }
        document.put("present", proven.value().isPresent());
        lines.add(proven.describe());
        proven.value().ifPresent(value -> {
            document.put("valueHex", value.toHex());
            lines.add("Value: " + Literal.of(value));
        });
    }
}
