package io.pbft.cli.ledger;

import io.pbft.audit.history.ProvenKey;
import io.pbft.audit.observer.KeyProofClient;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.support.InputFile;
import io.pbft.cli.support.NewFile;
import io.pbft.cli.support.RiskOptions;
import io.pbft.cli.text.Encoding;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.table.RowName;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft ledger prove}: writes a proof that {@code pbft verify} checks offline. */
@Command(
        name = "prove",
        description = {
            "Create a proof about an operation, an earlier head or a key.",
            "The proof refers to the newest head of the copy. Check it with pbft verify, because this command"
                    + " verifies no signatures. A proof about a key needs an observer. It usually discloses other"
                    + " entries of the state, which is a risk that you must accept."
        },
        footer = {
            "Examples:",
            "  pbft ledger prove copy --receipt put.receipt --out put.proof",
            "  pbft ledger prove copy --since mine.head --out since.proof",
            "  pbft ledger prove http://127.0.0.1:8080 --key greeting --out greeting.proof"
        })
final class ProveCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "DIR|URL", description = "A copy of the ledger.")
    private String location;

    @Option(
            names = "--receipt",
            paramLabel = "FILE",
            description = "Prove that the ledger includes the operation and result of this receipt.")
    private Optional<Path> receiptFile = Optional.empty();

    @Option(
            names = "--since",
            paramLabel = "FILE",
            description = "Prove that the ledger extends this head, or the head of this proof.")
    private Optional<Path> olderHeadFile = Optional.empty();

    @Option(names = "--key", paramLabel = "KEY", description = "Prove the value or the absence of this key.")
    private Optional<String> keyText = Optional.empty();

    @Option(
            names = "--service",
            paramLabel = "NAME",
            description = "The service that has the key, such as etcd, zookeeper or your own (default: the unnamed"
                    + " key-value service).")
    private Optional<String> service = Optional.empty();

    @Option(
            names = "--table",
            paramLabel = "NAME",
            description =
                    "Prove a row of this table. --key is then the row's key as text, or its parts as a JSON array.")
    private Optional<String> table = Optional.empty();

    @Option(
            names = "--encoding",
            paramLabel = "text|hex|base64",
            defaultValue = "text",
            description = "Encoding of the key (${DEFAULT-VALUE}).")
    private Encoding encoding;

    @Option(
            names = "--from-era",
            paramLabel = "N",
            defaultValue = "0",
            description = "Omit the transitions up to this era, for a verifier that has its cluster.json"
                    + " (${DEFAULT-VALUE}).")
    private int fromEra;

    @Option(names = "--out", paramLabel = "FILE", required = true, description = "The file to create.")
    private Path out;

    @Mixin
    private RiskOptions risks;

    @Override
    public Integer call() {
        if (receiptFile.stream().count()
                        + olderHeadFile.stream().count()
                        + keyText.stream().count()
                != 1) {
            throw CliException.usage("specify exactly one of --receipt, --since and --key");
        }
        if (service.isPresent() && keyText.isEmpty()) {
            throw CliException.usage("--service applies only to --key");
        }
        if (table.isPresent() && keyText.isEmpty()) {
            throw CliException.usage("--table applies only to --key");
        }
        CliException.checkRange("--from-era", fromEra, 0, (int) Era.NUMBER_MAX);
        LedgerSource source = LedgerOptions.open(location);
        LedgerProver prover = new LedgerProver(source);
        try {
            LedgerProof proof = keyText.isPresent()
                    ? proveKey(source, keyText.get())
                    : receiptFile.isPresent()
                            ? proveInclusion(prover, new InputFile(receiptFile.get()))
                            : prover.consistency(HeadFile.read(olderHeadFile.orElseThrow()));
            NewFile.write(out, prover.export(proof, fromEra, warning -> risks.confirm(List.of(warning))));
            PrintWriter report = spec.commandLine().getOut();
            report.println("Wrote " + out + " for the head at sequence number "
                    + proof.head().seq() + ".");
            if (proof instanceof LedgerProof.Key key) {
                report.println(ProvenKey.of(key).describe());
            }
            return Exit.OK;
        } catch (ProofException | LedgerException e) {
            throw CliException.failed(
                    "cannot create the proof from " + source + ": " + TerminalText.escapeLine("" + e.getMessage()));
        } catch (UncheckedIOException e) {
            throw CliException.unreachable(TerminalText.escapeLine("" + e.getMessage()), e);
        }
    }

    private static LedgerProof proveInclusion(LedgerProver prover, InputFile file) {
        try {
            Receipt receipt = Receipt.decode(Bytes.wrap(file.readAll(ProofFile.CONTENT_BYTES_MAX)));
            return prover.inclusion(receipt.leaf(), receipt.operation(), receipt.result());
        } catch (Receipt.MalformedReceipt e) {
            throw CliException.usage("cannot read " + file + ": " + e.getMessage(), e);
        }
    }

    private LedgerProof proveKey(LedgerSource source, String text) {
        try {
            Bytes key = encoding.decode(text);
            KeyProofClient observer = new KeyProofClient(source, location, service);
            return table.isPresent()
                    ? observer.proveRow(new RowName(table.get(), key.toUtf8()))
                    : observer.proveKey(key);
        } catch (IllegalArgumentException e) {
            String options = table.isPresent() ? "--table, --key" : "--key";
            throw CliException.usage(
                    "invalid " + options + " or --service: " + TerminalText.escapeLine("" + e.getMessage()), e);
        }
    }
}
