package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.NewFile;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.ledger.proof.ForkAnalysis;
import io.pbft.replica.ledger.proof.ForkAnalysis.Branch;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft ledger blame}: proves a fork between two copies, and writes the evidence against replicas. */
@Command(
        name = "blame",
        description = {
            "Prove that two copies of the ledger have forked, and name faulty replicas.",
            "A replica is named if it signed both branches at one checkpoint. Check the resulting files with"
                    + " pbft verify. Exits with 0 if the copies are consistent, 1 if they have forked, and 2 or 3 if"
                    + " they cannot be compared."
        },
        footer = {
            "Examples:",
            "  pbft ledger blame ours theirs --genesis genesis.json --out fork",
            "  pbft ledger blame mine.head theirs --genesis genesis.json --out fork"
        })
final class BlameCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "A", description = "A ledger's directory or URL, a head, or a proof.")
    private String first;

    @Parameters(index = "1", paramLabel = "B", description = "A second ledger's directory or URL.")
    private String second;

    @Option(
            names = "--genesis",
            paramLabel = "FILE",
            required = true,
            description = "The cluster's first cluster.json, from a source that you trust.")
    private Path genesisFile;

    @Option(names = "--out", paramLabel = "DIR", required = true, description = "The directory for the evidence.")
    private Path out;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    private final ObjectNode document = Json.object();
    private final List<String> lines = new ArrayList<>();

    @Override
    public Integer call() {
        ClusterConfig genesis = ClusterConfig.read(genesisFile, new Ed25519());
        try {
            LedgerSource source = LedgerOptions.open(second);
            Branch b = Branch.of(source);
            Branch a = Files.isRegularFile(Path.of(first))
                    ? new Branch(HeadFile.read(Path.of(first)), source, false)
                    : Branch.of(LedgerOptions.open(first));
            ForkAnalysis analysis = new ForkAnalysis(genesis, new Ed25519(), a, b);
            writeFork(analysis, a, b);
            writeEvidence(analysis, genesis);
            if (json) {
                Json.print(spec.commandLine().getOut(), document);
            } else {
                lines.forEach(spec.commandLine().getOut()::println);
            }
            return analysis.fork().isEmpty() && analysis.evidence().isEmpty() ? Exit.OK : Exit.NEGATIVE_RESULT;
        } catch (ProofException | LedgerException e) {
            throw CliException.usage(
                    "cannot compare " + LedgerLocation.withoutSecrets(first) + " with "
                            + LedgerLocation.withoutSecrets(second) + ": "
                            + TerminalText.escapeLine("" + e.getMessage()),
                    e);
        } catch (UncheckedIOException e) {
            throw CliException.unreachable(TerminalText.escapeLine("" + e.getMessage()), e);
        }
    }

    private void writeFork(ForkAnalysis analysis, Branch a, Branch b) {
        document.put("fork", analysis.fork().isPresent());
        if (analysis.fork().isEmpty()) {
            lines.add("No fork: the heads at sequence numbers " + a.head().seq() + " and "
                    + b.head().seq() + " are consistent.");
            return;
        }
        Path file = out.resolve("fork.proof");
        NewFile.write(file, analysis::writeFork);
        document.put("proof", file.toString());
        lines.add("The ledger has forked. Proof: " + file);
        if (a.hasEntries()) {
            try {
                long common = ForkAnalysis.commonEntries(a, b);
                document.put("commonEntries", common);
                lines.add("The copies have the first " + common + " entries in common.");
            } catch (LedgerException | UncheckedIOException e) {
                lines.add("The first difference is unknown: " + TerminalText.escapeLine("" + e.getMessage()));
            }
        }
        if (analysis.evidence().isEmpty()) {
            lines.add("No replica can be named, because the copies have no two certificates for one checkpoint of"
                    + " one era.");
        }
    }

    private void writeEvidence(ForkAnalysis analysis, ClusterConfig genesis) {
        ArrayNode named = document.putArray("evidence");
        for (Equivocation evidence : analysis.evidence()) {
            int replica = evidence.accused().index();
            long era = Era.of(evidence.first());
            Path file = out.resolve("equivocation-" + evidence.accused() + ".pbft");
            NewFile.write(file, stream -> stream.write(evidence.encode().toByteArray()));
            if (era > genesis.era().number()) {
                NewFile.write(ReceiptProofFile.pathFor(file), stream -> analysis.writeHistory(era, stream));
            }
            named.addObject().put("replica", replica).put("era", era).put("file", file.toString());
            lines.add("The key of replica " + replica + " in era " + era + " signed both branches. Evidence: " + file);
        }
        if (!analysis.evidence().isEmpty()) {
            lines.add("Evidence identifies keys, not intent. A key may have been stolen, or its replica may have"
                    + " rejoined after losing its journal.");
        }
    }
}
