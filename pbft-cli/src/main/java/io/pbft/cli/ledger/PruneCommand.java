package io.pbft.cli.ledger;

import io.pbft.audit.ledger.LedgerPruner;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.text.PlainText;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import io.pbft.support.text.TerminalText;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft ledger prune}: deletes old bodies from one copy. */
@Command(
        name = "prune",
        description = {
            "Delete old operations from one copy of the ledger, after verifying that other copies have them.",
            "Only whole segments of 4,096 entries are pruned. Their index and heads remain. The replica or observer"
                    + " may keep running. The other copies must keep these operations, or they are lost."
        },
        footer = {"Examples:", "  pbft ledger prune replica-0/ledger --before 5000000 --copy /mnt/archive"})
final class PruneCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "DIR", description = "The ledger directory to prune.")
    private Path dir;

    @Option(
            names = "--before",
            paramLabel = "SEQ",
            required = true,
            description = "Keep the operations from this sequence number on.")
    private long beforeSeq;

    @Option(
            names = "--copy",
            paramLabel = "DIR|URL",
            required = true,
            description = "A different copy that keeps the operations. Repeat the option to require several.")
    private List<String> copies = new ArrayList<>();

    @Mixin
    private RiskOptions risks;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        if (!Files.isDirectory(dir)) {
            throw CliException.usage(dir + " is not a directory. Run the command on the machine that has the copy");
        }
        LedgerPruner pruner =
                new LedgerPruner(dir, copies.stream().map(LedgerOptions::open).toList());
        if (copies.stream().allMatch(PruneCommand::belongsToReplica)) {
            risks.confirm(List.of("Each --copy belongs to a replica, so removing or recovering that replica could lose"
                    + " the last complete ledger. Name an archive or an observer with --copy."));
        }
        ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "verified in a copy", 0);
        LedgerPruner.Result result;
        try {
            result = LedgerOptions.reportFailures(() -> pruner.prune(beforeSeq, progress::report));
        } catch (LedgerPruner.Refused e) {
            throw CliException.failed("cannot prune, because " + TerminalText.escapeLine("" + e.getMessage())
                    + ". Name a complete, separate copy with --copy");
        } catch (IOException e) {
            throw CliException.usage("cannot prune " + dir + ": " + Phrases.describeFileError(e), e);
        }
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(
                    out,
                    Json.object().put("prunedEntries", result.prunedEntries()).put("freedBytes", result.freedBytes()));
        } else if (result.freedBytes() == 0) {
            out.println("Nothing was deleted: no further segment is complete below sequence number " + beforeSeq + ".");
        } else {
            out.println("Freed " + PlainText.formatMegabytes(result.freedBytes()) + ". The first "
                    + result.prunedEntries() + " entries are now pruned.");
        }
        out.flush();
        if (result.freedBytes() > 0 && usesProactiveRecovery()) {
            PrintWriter err = spec.commandLine().getErr();
            err.println("Note: This cluster uses proactive recovery, which distrusts a replica's directory. If this"
                    + " is a replica's ledger, restart its agent with: pbft recover run --pruned-entries "
                    + result.prunedEntries() + ". Otherwise, a recovery can fetch these operations again.");
        }
        return Exit.OK;
    }

    private static boolean belongsToReplica(String copy) {
        return new File(copy, "../journal").isDirectory();
    }

    private boolean usesProactiveRecovery() {
        try {
            return ClusterConfig.read(dir.resolve(LedgerLayout.NEWEST_ERA), new Ed25519())
                    .era()
                    .recovery()
                    .isEnabled();
        } catch (ConfigException e) {
            // The file exists only after era 0, which never has recovery.
            return false;
        }
    }
}
