package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.RepairText;
import io.pbft.audit.ledger.ReplayAudit;
import io.pbft.audit.ledger.Verdict;
import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft ledger replay}: executes the history again and compares the results. */
@Command(
        name = "replay",
        description = {
            "Execute the ledger again, and compare every outcome and the certified state root.",
            "Exits with 1, and names the position, if a result differs, and with 2 if a jar is missing."
                    + " Only pbft ledger verify checks the client signatures."
        },
        footer = {
            "Examples:",
            "  pbft ledger replay copy --genesis genesis.json --service jars/",
            "  pbft ledger replay copy --genesis genesis.json --backup monday.backup"
        })
final class ReplayCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private LedgerOptions ledger;

    @Mixin
    private ReplayOptions replayOptions;

    @Mixin
    private PredecessorOptions predecessor;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Build the temporary state in this directory (default: the current one).")
    private Path workDirectory = Path.of(".");

    @Option(
            names = "--continue-from",
            paramLabel = "FILE",
            description = "If a result differs, continue from this later backup, and report the range that was not"
                    + " reproduced. The exit code is still 1. Repeat it for more backups, oldest first.")
    private List<Path> laterBackups = List.of();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        SignatureScheme scheme = Ed25519.accelerated();
        ClusterConfig genesis = ledger.genesis(scheme);
        LedgerSource source = ledger.source();
        ReplayAudit audit = new ReplayAudit(
                source, genesis, laterBackups, spec.commandLine().getErr());
        Path temporary = ReplayOptions.createTemporaryDirectory(workDirectory);
        Path state = temporary.resolve("replay");
        ReplayAudit.Starts starts = (head, backup) ->
                backup.map(replayOptions::startingFrom).orElse(replayOptions).openBefore(head, source, genesis, state);
        try {
            return LedgerOptions.reportFailures(() -> {
                PredecessorOptions.Report origin = predecessor.check(genesis);
                return printSuccess(
                        audit.run(reader -> ledger.verifiedHead(reader, genesis, scheme), state, starts), origin);
            });
        } catch (CliException e) {
            if (json) {
                Json.print(spec.commandLine().getOut(), audit.describeFailure(e));
            }
            throw e;
        } finally {
            Directories.delete(temporary);
        }
    }

    private int printSuccess(ReplayAudit.Result result, PredecessorOptions.Report origin) {
        CheckpointCertificate head = result.head();
        Map<IndexRecord, ApprovedRepair> repairs = result.repairs();
        long first = result.firstEntry();
        long size = HeadFrames.tree(head).size();
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document = Verdict.VALID.document().put("replayedAfterSeq", result.afterSeq());
            document.put("replayedEntries", size - first).put("entries", size).setAll(origin.fields());
            repairs.forEach((record, repair) -> document.withArray("repairs").add(RepairText.toJson(record, repair)));
            Json.print(
                    out,
                    document.put("seq", head.seq())
                            .put("stateRoot", head.state().toHex()));
            return Exit.OK;
        }
        out.println("Replayed " + (size - first) + (size - first == 1 ? " entry" : " entries")
                + " after sequence number " + result.afterSeq() + ". All outcomes match"
                + (repairs.values().stream()
                                .anyMatch(each -> each.repair().kept().isPresent())
                        ? ", but the kept state of a repair was not computed again."
                        : "."));
        repairs.forEach((record, repair) -> out.println(RepairText.line(record, repair)));
        out.println("Reproduced the certified state root " + head.state().toHex() + " at sequence number " + head.seq()
                + ".");
        origin.lines().forEach(out::println);
        out.flush();
        return Exit.OK;
    }
}
