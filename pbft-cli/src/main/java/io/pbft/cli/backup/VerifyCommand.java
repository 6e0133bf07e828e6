package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.OperationText;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.InputFile;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft verify}: checks a receipt, a ledger proof, evidence or a backup using only local files. */
@Command(
        name = "verify",
        description = {
            "Verify a receipt, a ledger proof, a backup, or evidence of misbehavior, offline.",
            "Only cluster.json is required. Commands such as put and get write receipts with"
                    + " --receipt. Replicas store evidence in replica-I/evidence/. Exits with 1 if the file is"
                    + " invalid."
        },
        footer = {
            "Examples:",
            "  pbft verify --config my-cluster/cluster.json put.receipt",
            "  pbft verify --config my-cluster/cluster.json monday.backup",
            "  pbft verify --config genesis.json --head mine.head greeting.proof",
            "  pbft verify --config genesis.json --service bank --max-age 5m \\",
            "      --request-file transfer.json transfer.receipt"
        })
public final class VerifyCommand implements Callable<Integer> {
    /** Two frames of the maximum size, plus a margin. */
    private static final int EVIDENCE_BYTES_MAX = 72 << 20;

    private static final int MAGIC_BYTES_MAX = 64;

    private static final Bytes RECEIPT_MAGIC = Bytes.utf8("PBFTRCPT");

    @Spec
    private CommandSpec spec;

    @Mixin
    private TrustOptions trust;

    @Mixin
    private ReceiptQuestion question;

    @Option(
            names = "--head",
            paramLabel = "FILE",
            description = "A recent head of the ledger from a source that you trust. Reject a ledger proof that is"
                    + " older, or from a different chain of eras.")
    private Optional<Path> headFile = Optional.empty();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Parameters(
            index = "0",
            paramLabel = "FILE",
            description = "A receipt, a proof, evidence or a backup; - for standard input.")
    private Path file;

    @Override
    public Integer call() {
        if (Files.isDirectory(file)) {
            throw CliException.usage(
                    file + " is a directory; expected a receipt, evidence or a backup, one file at a time");
        }
        VerificationResult finding = verify(new InputFile(file));
        if (json) {
            Json.print(spec.commandLine().getOut(), finding.document());
        } else {
            finding.textLines().stream()
                    .map(TerminalText::escapeLine)
                    .forEach(spec.commandLine().getOut()::println);
        }
        spec.commandLine().getOut().flush();
        return finding.valid() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }

    private VerificationResult verify(InputFile input) {
        PrintWriter err = spec.commandLine().getErr();
        try (BufferedInputStream in = input.open()) {
            boolean isProof = InputFile.peek(in, ProofFile.MAGIC.size()).equals(ProofFile.MAGIC);
            if (headFile.isPresent() && !isProof) {
                throw CliException.usage("--head applies only to a ledger proof, and " + input + " is not one");
            }
            if (question.isPresent()
                    && !InputFile.peek(in, RECEIPT_MAGIC.size()).equals(RECEIPT_MAGIC)) {
                throw CliException.usage("--service, --request, --request-file and --max-age apply only to a receipt,"
                        + " and " + input + " is not one");
            }
            if (BackupCheck.isBackup(input, in)) {
                return BackupCheck.verify(in, trust.forBackup(), err);
            }
            KnownEras eras = trust.required();
            if (isProof) {
                return ProofCheck.verify(eras.trustedConfig(), in, headFile.map(HeadFile::read));
            }
            boolean isEvidence = Equivocation.hasMagic(InputFile.peek(in, MAGIC_BYTES_MAX));
            Bytes content =
                    Bytes.wrap(WholeFiles.read(in, isEvidence ? EVIDENCE_BYTES_MAX : ProofFile.CONTENT_BYTES_MAX));
            return isEvidence
                    ? ReceiptProofFile.read(input, err, history -> verifyEvidence(eras, content, history))
                    : verifyReceipt(
                            ReceiptProofFile.read(input, err, history -> signingConfig(eras, content, history)),
                            content);
        } catch (IOException e) {
            throw input.readError(e);
        }
    }

    /** Selects the configuration of the receipt's era, or else a known one in which the signers have the same keys. */
    private static ClusterConfig signingConfig(
            KnownEras known, Bytes content, Iterable<EraProofChain.ProofResponse> history) {
        try {
            Receipt receipt = Receipt.decode(content);
            KnownEras eligible = known.eligibleForSeq(receipt.leaf().seq());
            return eligible.findConfig(receipt.era(), history)
                    .or(() -> eligible.configs().stream()
                            .filter(cluster -> receipt.verify(cluster).valid())
                            .findFirst())
                    .orElse(known.trustedConfig());
        } catch (Receipt.MalformedReceipt e) {
            // The verdict reports the cause.
            return known.trustedConfig();
        }
    }

    private VerificationResult verifyReceipt(ClusterConfig cluster, Bytes content) {
        ObjectNode document = Json.object();
        document.put("kind", "receipt");
        Receipt.Verdict verdict = Receipt.verify(cluster, new Ed25519(), content);
        document.put("valid", verdict.valid());
        if (!verdict.valid()) {
            document.put("reason", verdict.reason());
            return new VerificationResult(
                    false, List.of("The receipt is invalid: " + verdict.reason() + "."), document);
        }
        Receipt receipt = Receipt.decode(content);
        List<Integer> signed = new ArrayList<>();
        receipt.trees().forEach(tree -> tree.signatories().forEach(by -> signed.add(by.replica())));
        int client = receipt.leaf().client();
        String operation = OperationText.operation(client, receipt.operation());
        String result =
                OperationText.result(client, receipt.operation(), receipt.leaf().outcome(), receipt.result());
        Optional<String> mismatch = question.mismatch(receipt);
        mismatch.ifPresent(reason -> document.put("valid", false).put("reason", reason));
        document.put("client", client);
        document.put("seq", receipt.leaf().seq());
        document.put("timeMillis", receipt.leaf().timeMillis());
        document.put("operation", operation);
        document.put("operationHex", receipt.operation().toHex());
        document.put("outcome", receipt.leaf().outcome().name());
        document.put("result", result);
        document.put("resultHex", receipt.result().toHex());
        signed.forEach(document.putArray("replicas")::add);
        return new VerificationResult(
                mismatch.isEmpty(),
                List.of(
                        mismatch.map(reason -> "The receipt does not answer your question: " + reason + ".")
                                .orElse("The receipt is valid."),
                        "Client " + client + " requested: " + operation,
                        "It was ordered at sequence number " + receipt.leaf().seq() + ", at the agreed time "
                                + Instant.ofEpochMilli(receipt.leaf().timeMillis()) + ", and the result was: " + result,
                        "Replicas " + signed + " signed the result. Signatures from "
                                + cluster.quorum().weak() + " of "
                                + cluster.quorum().replicas() + " replicas suffice, because at most "
                                + cluster.quorum().faulty() + " may be faulty."),
                document);
    }

    private VerificationResult verifyEvidence(
            KnownEras known, Bytes content, Iterable<EraProofChain.ProofResponse> history) {
        ObjectNode document = Json.object();
        document.put("kind", "evidence");
        String reason;
        try {
            Equivocation evidence = Equivocation.decode(content);
            document.put("accused", evidence.accused().toString());
            ClusterConfig cluster = known.findConfig(Math.max(0, Era.of(evidence.first())), history)
                    .orElse(known.trustedConfig());
            if (evidence.verify(new Verifier(cluster, new Ed25519(), 0))) {
                document.put("valid", true);
                document.put("first", describe(evidence.first().statement()));
                document.put("second", describe(evidence.second().statement()));
                return new VerificationResult(
                        true,
                        List.of(
                                "The evidence is valid: " + evidence.accused()
                                        + " is faulty, or its key is compromised.",
                                "It signed: " + describe(evidence.first().statement()),
                                "It also signed: " + describe(evidence.second().statement()),
                                "No correct replica signs both."),
                        document);
            }
            reason = "a signature is not " + evidence.accused() + "'s";
        } catch (MalformedMessage e) {
            reason = String.valueOf(e.getMessage());
        }
        document.put("valid", false);
        document.put("reason", reason);
        return new VerificationResult(false, List.of("The evidence is invalid: " + reason + "."), document);
    }

    private static String describe(Statement statement) {
        if (statement instanceof Vote vote) {
            return vote.type() + " of digest " + vote.digest().toHex() + " for view " + Era.text(vote.view())
                    + ", sequence number " + vote.seq();
        }
        return statement.toString();
    }
}
