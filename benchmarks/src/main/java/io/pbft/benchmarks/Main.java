package io.pbft.benchmarks;

import io.pbft.benchmarks.attack.AttackCommand;
import io.pbft.benchmarks.attack.RogueCommand;
import io.pbft.benchmarks.attack.TrialReplicaCommand;
import io.pbft.benchmarks.compare.CompareCommand;
import io.pbft.benchmarks.compare.LoadCommand;
import io.pbft.benchmarks.compare.RecoveryCommand;
import io.pbft.benchmarks.compare.ServeCommand;
import io.pbft.benchmarks.compare.SessionsCommand;
import io.pbft.benchmarks.containers.ContainersCommand;
import io.pbft.benchmarks.etcd.EtcdCommand;
import io.pbft.benchmarks.guest.GuestsCommand;
import io.pbft.benchmarks.guestcpu.GuestCpuCommand;
import io.pbft.benchmarks.kafka.KafkaCommand;
import io.pbft.benchmarks.kernel.LocalGuestCommand;
import io.pbft.benchmarks.kernel.SystemCallsCommand;
import io.pbft.benchmarks.micro.MicroCommand;
import io.pbft.benchmarks.proactive.ProactiveCommand;
import io.pbft.benchmarks.profile.ProfileCommand;
import io.pbft.benchmarks.zookeeper.SuiteCommand;
import io.pbft.benchmarks.zookeeper.WatchesCommand;
import io.pbft.benchmarks.zookeeper.ZookeeperCommand;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The entry point of {@code benchmarks/run}. */
@Command(
        name = "benchmarks/run",
        description = "Benchmark pbft and compare it with other systems. See docs/explanation/performance.md.",
        mixinStandardHelpOptions = true,
        subcommands = {
            MicroCommand.class,
            CompareCommand.class,
            AttackCommand.class,
            RecoveryCommand.class,
            ProactiveCommand.class,
            ProfileCommand.class,
            LoadCommand.class,
            ServeCommand.class,
            TrialReplicaCommand.class,
            RogueCommand.class,
            SessionsCommand.class,
            GuestsCommand.class,
            ZookeeperCommand.class,
            EtcdCommand.class,
            GuestCpuCommand.class,
            SuiteCommand.class,
            WatchesCommand.class,
            LocalGuestCommand.class,
            SystemCallsCommand.class,
            ContainersCommand.class,
            KafkaCommand.class
        })
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        // Kill all child processes on exit, including after an interrupt.
        Runtime.getRuntime()
                .addShutdownHook(new Thread(
                        () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
        System.exit(commandLine().execute(args));
    }

    static CommandLine commandLine() {
        CommandLine line = new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true);
        // Unknown options are forwarded to JMH.
        Objects.requireNonNull(line.getSubcommands().get("micro")).setUnmatchedOptionsArePositionalParams(true);
        return line;
    }
}
