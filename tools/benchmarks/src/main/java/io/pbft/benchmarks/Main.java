package io.pbft.benchmarks;

import io.pbft.benchmarks.attack.AttackCommand;
import io.pbft.benchmarks.attack.RogueCommand;
import io.pbft.benchmarks.attack.TrialReplicaCommand;
import io.pbft.benchmarks.compare.CompareCommand;
import io.pbft.benchmarks.compare.LedgerAuditCommand;
import io.pbft.benchmarks.compare.LedgerCostCommand;
import io.pbft.benchmarks.compare.LoadCommand;
import io.pbft.benchmarks.compare.RecoveryCommand;
import io.pbft.benchmarks.compare.ServeCommand;
import io.pbft.benchmarks.compare.SessionMemoryCommand;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.micro.MicroCommand;
import io.pbft.benchmarks.profile.ProfileCommand;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The entry point of {@code tools/benchmarks/run}. */
@Command(
        name = "tools/benchmarks/run",
        description = "Benchmark pbft and compare it with other systems. See docs/explanation/performance.md.",
        mixinStandardHelpOptions = true,
        subcommands = {
            MicroCommand.class,
            CompareCommand.class,
            AttackCommand.class,
            RecoveryCommand.class,
            LedgerAuditCommand.class,
            LedgerCostCommand.class,
            ProfileCommand.class,
            LoadCommand.class,
            ServeCommand.class,
            TrialReplicaCommand.class,
            RogueCommand.class,
            SessionMemoryCommand.class
        })
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        Subprocess.killAllOnExit();
        System.exit(commandLine().execute(args));
    }

    static CommandLine commandLine() {
        CommandLine line = new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true);
        // Unknown options are forwarded to JMH.
        Objects.requireNonNull(line.getSubcommands().get("micro")).setUnmatchedOptionsArePositionalParams(true);
        return line;
    }
}
