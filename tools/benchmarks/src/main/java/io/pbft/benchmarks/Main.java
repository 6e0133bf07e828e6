package io.pbft.benchmarks;

import io.pbft.benchmarks.compare.CompareCommand;
import io.pbft.benchmarks.compare.LedgerAuditCommand;
import io.pbft.benchmarks.compare.LedgerCostCommand;
import io.pbft.benchmarks.compare.LoadCommand;
import io.pbft.benchmarks.compare.OverloadCommand;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.compare.TablesCommand;
import io.pbft.benchmarks.fairness.FairnessCommand;
import io.pbft.benchmarks.features.FeaturesCommand;
import io.pbft.benchmarks.pair.PairCommand;
import io.pbft.benchmarks.registry.RegistryCommand;
import io.pbft.benchmarks.steps.StepsCommand;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The entry point of {@code tools/benchmarks/run}. */
@Command(
        name = "tools/benchmarks/run",
        description = "Benchmark pbft and compare it with etcd. See docs/explanation/performance.md.",
        mixinStandardHelpOptions = true,
        subcommands = {
            CompareCommand.class,
            PairCommand.class,
            RegistryCommand.class,
            StepsCommand.class,
            FairnessCommand.class,
            OverloadCommand.class,
            TablesCommand.class,
            FeaturesCommand.class,
            LedgerAuditCommand.class,
            LedgerCostCommand.class,
            LoadCommand.class
        })
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        Subprocess.killAllOnExit();
        System.exit(new CommandLine(new Main())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(args));
    }
}
