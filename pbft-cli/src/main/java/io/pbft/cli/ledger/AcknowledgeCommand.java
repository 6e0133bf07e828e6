package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.ledger.Conflicts;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft ledger acknowledge}: ends the report of a fork. */
@Command(
        name = "acknowledge",
        description = {
            "Make an observer stop reporting the forks that it has found.",
            "The evidence remains, and the observer may keep running. It then serves keys from its own branch again, so"
                    + " first decide that this branch is the right one. It reports any further head that contradicts"
                    + " its copy."
        },
        footer = {"Examples:", "  pbft ledger acknowledge observer/ledger"})
final class AcknowledgeCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "DIR", description = "The observer's ledger directory.")
    private Path dir;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        if (!Files.isRegularFile(dir.resolve(LedgerLayout.GENESIS))) {
            throw CliException.usage(dir + " is not a ledger that this user can read. Run the command as the"
                    + " observer's user, with the directory named ledger below its --data");
        }
        Conflicts conflicts = new Conflicts(dir);
        List<Conflicts.Conflict> open;
        try {
            open = conflicts.open();
        } catch (UncheckedIOException e) {
            throw CliException.usage(e.getMessage() + ". Run the command as the observer's user", e);
        }
        open.forEach(conflict -> conflicts.acknowledge(conflict, Instant.now().toString()));
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document = Json.object();
            ArrayNode files = document.putArray("acknowledged");
            open.forEach(conflict -> files.add(conflict.file().toString()));
            Json.print(out, document);
        } else if (open.isEmpty()) {
            out.println("There is nothing to acknowledge.");
        } else {
            open.forEach(conflict -> out.println(TerminalText.escapeLine("Acknowledged " + conflict.file())));
        }
        out.flush();
        return Exit.OK;
    }
}
