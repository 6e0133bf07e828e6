package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.InputFile;
import io.pbft.client.Certificate;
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
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft verify}: checks a receipt, a certificate, a ledger proof, evidence or a backup using only local files. */
@Command(
        name = "verify",
        description = {
            "Verify a receipt, a certificate, a ledger proof, a backup, or evidence, offline.",
            "Only cluster.json or a trust file is required. Commands such as put and get write receipts with"
                    + " --receipt. Replicas store evidence of misbehavior in replica-I/evidence/. Exits with 1 if the"
                    + " file is invalid, or if the request that you pass did not succeed."
        },
        footer = {
            "Examples:",
            "  pbft verify --config my-cluster/cluster.json put.receipt",
            "  pbft verify --config my-cluster/cluster.json monday.backup",
            "  pbft verify --config genesis.json --head mine.head greeting.proof",
            "  pbft verify --config genesis.json --service bank --max-age 5m \\",
            "      --request-file transfer.json transfer.receipt",
            "  pbft verify --config genesis.json --trust trust.json --service bank \\",
            "      --query --max-age 1m --client-id 3 --request-file query.json answer.json"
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
            description = "A receipt, a certificate, a gateway's answer or page of transitions, a proof, evidence or a"
                    + " backup; - for standard input.")
    private Path file;

    private final InstantSource clock;

    public VerifyCommand() {
        this(InstantSource.system());
    }

    VerifyCommand(InstantSource clock) {
        this.clock = clock;
    }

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
            Bytes start = InputFile.peek(in, MAGIC_BYTES_MAX);
            boolean isProof = start.startsWith(ProofFile.MAGIC);
            boolean isAnswer = SavedAnswer.isAnswer(start);
            if (headFile.isPresent() && !isProof) {
                throw CliException.usage("--head applies only to a ledger proof, and " + input + " is not one");
            }
            if ((question.isPresent() || trust.file().isPresent())
                    && !(isAnswer || start.startsWith(RECEIPT_MAGIC) || Certificate.isCertificate(start))) {
                throw CliException.usage("--service, --request, --request-file, --query, --max-age, --client-id,"
                        + " --outcome and --trust apply only to a receipt, a certificate or a gateway's answer, and "
                        + input + " is not one");
            }
            if (BackupCheck.isBackup(input, in)) {
                return BackupCheck.verify(in, trust.forBackup(), err);
            }
            Optional<KnownEras> known = trust.configured();
            if (isProof) {
                return ProofCheck.verify(known.orElseThrow().trustedConfig(), in, headFile.map(HeadFile::read));
            }
            if (Equivocation.hasMagic(start)) {
                Bytes content = Bytes.wrap(WholeFiles.read(in, EVIDENCE_BYTES_MAX));
                return ReceiptProofFile.read(
                        input, err, history -> verifyEvidence(known.orElseThrow(), content, history));
            }
            AnswerCheck check = new AnswerCheck(known, trust.file(), question, clock.instant());
            return isAnswer
                    ? check.verifyAnswer(Bytes.wrap(WholeFiles.read(in, SavedAnswer.BYTES_MAX)))
                    : check.verifyFile(input, Bytes.wrap(WholeFiles.read(in, ProofFile.CONTENT_BYTES_MAX)), err);
        } catch (IOException e) {
            throw input.readError(e);
        }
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
