package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.audit.history.ProvenKey;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.support.InputFile;
import io.pbft.cli.support.NewFile;
import io.pbft.cli.text.Encoding;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.table.RowName;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Literal;
import io.pbft.support.text.TerminalText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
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
                    + " verifies no signatures. A proof about a key needs an observer, and discloses up to 16"
                    + " other entries of the state."
        },
        footer = {
            "Examples:",
            "  pbft ledger prove copy --receipt put.receipt --out put.proof",
            "  pbft ledger prove copy --since mine.head --out since.proof",
            "  pbft ledger prove http://127.0.0.1:8080 --key greeting --out greeting.proof"
        })
final class ProveCommand implements Callable<Integer> {
    private static final int ROW_ATTEMPTS_MAX = 10;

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
            NewFile.write(out, file -> prover.write(proof, fromEra, file));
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
        try (InputStream in = file.open()) {
            Receipt receipt = Receipt.decode(Bytes.wrap(in.readNBytes(ProofFile.CONTENT_BYTES_MAX)));
            return prover.inclusion(receipt.leaf(), receipt.operation(), receipt.result());
        } catch (Receipt.MalformedReceipt e) {
            throw CliException.usage("cannot read " + file + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw file.readError(e);
        }
    }

    private LedgerProof proveKey(LedgerSource source, String text) {
        try {
            Bytes key = encoding.decode(text);
            return table.isPresent() ? proveRow(source, new RowName(table.get(), key.toUtf8())) : proveKey(source, key);
        } catch (IllegalArgumentException e) {
            String options = table.isPresent() ? "--table, --key" : "--key";
            throw CliException.usage(
                    "invalid " + options + " or --service: " + TerminalText.escapeLine("" + e.getMessage()), e);
        }
    }

    /**
     * A forged layout would yield a valid proof that the wrong key is absent. Both proofs must therefore have the same state, so
     * that the verification of the row's head covers the layout. The observer's head may advance between two requests.
     */
    private LedgerProof proveRow(LedgerSource source, RowName row) {
        for (int attempt = 0; attempt < ROW_ATTEMPTS_MAX; attempt++) {
            LedgerProof.Key layout = fetchProof(source, row.layoutKey());
            LedgerProof.Key proof = proveKey(source, row.storedKey(layout.path().value()));
            if (proof.head().state().equals(layout.head().state())) {
                return proof;
            }
        }
        throw CliException.failed(source + " did not prove the row and the layout of its table for the same state."
                + " Wait until that observer has caught up, or try a different one");
    }

    private LedgerProof.Key proveKey(LedgerSource source, Bytes key) {
        Bytes stored = ProvenKey.storedKey(service.orElse(""), key);
        CliException.checkRange("the size of --key", key.size(), 1, Limits.KEY_BYTES_MAX - stored.size() + key.size());
        LedgerProof.Key proof = fetchProof(source, key);
        if (service.isEmpty() && proof.path().value().isEmpty()) {
            requireAbsentElsewhere(key, fetch(source, keyQuery(key)));
        }
        return proof;
    }

    private String keyQuery(Bytes key) {
        return "key?hex=" + key.toHex() + "&service=" + service.orElse("");
    }

    /** Requests the proof without its history, so that the response is bounded. The history comes from the files. */
    private LedgerProof.Key fetchProof(LedgerSource source, Bytes key) {
        String name = service.orElse("");
        Bytes stored = ProvenKey.storedKey(name, key);
        Bytes response = Files.isDirectory(Path.of(location))
                ? Bytes.EMPTY
                : fetch(source, "proof/" + keyQuery(key) + "&fromEra=" + Era.NUMBER_MAX);
        if (response.isEmpty()) {
            throw CliException.usage(
                    "cannot prove a key, because " + source + " has no state. Pass the URL of an observer");
        }
        if (!(readProof(response) instanceof LedgerProof.Key proof)
                || !proof.path().key().equals(stored)
                || ProvenKey.of(proof).decoded() != ProvenKey.encodesKeys(name)) {
            throw CliException.failed(
                    source + " sent a proof that is not about this key. Upgrade that observer, or try a different one");
        }
        return proof;
    }

    /** An absence is rarely the statement that a user wants if they have only forgotten {@code --service}. */
    private static void requireAbsentElsewhere(Bytes key, Bytes lookup) {
        List<String> services = new ArrayList<>();
        try {
            new ObjectMapper()
                    .readTree(lookup.toByteArray())
                    .path("presentIn")
                    .forEach(name -> services.add(Literal.of(name.asText())));
        } catch (IOException e) {
            throw new UncheckedIOException("the observer's response about the key is not JSON", e);
        }
        if (!services.isEmpty()) {
            throw CliException.usage("the key " + Literal.of(key) + " is absent from the unnamed service, but present"
                    + " in " + String.join(" and ", services) + ". Pass --service NAME to prove its value, or"
                    + " --service '' to prove that absence");
        }
    }

    private static Bytes fetch(LedgerSource source, String route) {
        return LedgerReader.await(source.read(route, 0, LedgerSource.READ_BYTES_MAX));
    }

    private static LedgerProof readProof(Bytes file) {
        try {
            return ProofFile.readUnverified(new ByteArrayInputStream(file.toByteArray()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
