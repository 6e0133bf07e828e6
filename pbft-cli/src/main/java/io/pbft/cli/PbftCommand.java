package io.pbft.cli;

import ch.qos.logback.classic.Level;
import io.pbft.cli.admin.ClientCommand;
import io.pbft.cli.admin.ConfigCommand;
import io.pbft.cli.admin.KeyCommand;
import io.pbft.cli.admin.MemberCommand;
import io.pbft.cli.admin.ParamsCommand;
import io.pbft.cli.admin.ServiceCommand;
import io.pbft.cli.admin.StateLimitCommand;
import io.pbft.cli.admin.TimerCommand;
import io.pbft.cli.admin.UpgradeCommand;
import io.pbft.cli.backup.BackupCommand;
import io.pbft.cli.backup.ExportCommand;
import io.pbft.cli.backup.ImportCommand;
import io.pbft.cli.backup.ImportZookeeperCommand;
import io.pbft.cli.backup.RestoreCommand;
import io.pbft.cli.backup.VerifyCommand;
import io.pbft.cli.bench.BenchCommand;
import io.pbft.cli.cluster.InitCommand;
import io.pbft.cli.demo.DemoCommand;
import io.pbft.cli.demo.FailoverCommand;
import io.pbft.cli.diagnose.CompactCommand;
import io.pbft.cli.diagnose.InspectCommand;
import io.pbft.cli.diagnose.StatusCommand;
import io.pbft.cli.gateway.CallCommand;
import io.pbft.cli.gateway.GatewayCommand;
import io.pbft.cli.governance.GenesisCommand;
import io.pbft.cli.governance.OrgCommand;
import io.pbft.cli.governance.ProposalCommand;
import io.pbft.cli.kv.CasCommand;
import io.pbft.cli.kv.DeleteCommand;
import io.pbft.cli.kv.GetCommand;
import io.pbft.cli.kv.IncrCommand;
import io.pbft.cli.kv.PutCommand;
import io.pbft.cli.kv.ScanCommand;
import io.pbft.cli.kv.WatchCommand;
import io.pbft.cli.ledger.LedgerCommand;
import io.pbft.cli.observer.ObserverCommand;
import io.pbft.cli.recover.RecoverCommand;
import io.pbft.cli.run.EtcdCommand;
import io.pbft.cli.run.ReplicaCommand;
import io.pbft.cli.run.UpCommand;
import io.pbft.cli.run.ZookeeperCommand;
import io.pbft.cli.sim.SimCommand;
import io.pbft.cli.sim.TraceCommand;
import io.pbft.cli.support.CommandRunner;
import io.pbft.cli.support.LogSetup;
import io.pbft.cli.support.Version;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The root command, which registers the subcommands and the global options. */
@Command(
        name = "pbft",
        description = "Run and administer Byzantine-fault-tolerant clusters, and call their services.",
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        scope = ScopeType.INHERIT,
        usageHelpAutoWidth = true,
        descriptionHeading = "%n",
        optionListHeading = "%n",
        commandListHeading = "%nCommands:%n",
        sortOptions = false,
        footerHeading = "%n",
        subcommands = {
            DemoCommand.class,
            InitCommand.class,
            UpCommand.class,
            ReplicaCommand.class,
            StatusCommand.class,
            InspectCommand.class,
            CompactCommand.class,
            ParamsCommand.class,
            ClientCommand.class,
            TimerCommand.class,
            StateLimitCommand.class,
            ServiceCommand.class,
            MemberCommand.class,
            KeyCommand.class,
            RecoverCommand.class,
            ConfigCommand.class,
            OrgCommand.class,
            GenesisCommand.class,
            ProposalCommand.class,
            UpgradeCommand.class,
            PutCommand.class,
            GetCommand.class,
            DeleteCommand.class,
            CasCommand.class,
            IncrCommand.class,
            ScanCommand.class,
            CallCommand.class,
            GatewayCommand.class,
            EtcdCommand.class,
            ZookeeperCommand.class,
            ImportZookeeperCommand.class,
            WatchCommand.class,
            BackupCommand.class,
            RestoreCommand.class,
            ExportCommand.class,
            ImportCommand.class,
            VerifyCommand.class,
            LedgerCommand.class,
            ObserverCommand.class,
            BenchCommand.class,
            FailoverCommand.class,
            SimCommand.class,
            TraceCommand.class,
            WarmUpCommand.class
        })
public final class PbftCommand implements Runnable, CommandRunner {
    private final CommandRunner runner;

    @Spec
    private CommandSpec spec;

    @Option(
            names = "--verbose",
            scope = ScopeType.INHERIT,
            description = "Enable debug logging and print stack traces for errors.")
    private boolean verbose;

    PbftCommand(CommandRunner runner) {
        this.runner = runner;
    }

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "missing command");
    }

    @Override
    public int run(PrintWriter out, PrintWriter err, String... args) {
        return runner.run(out, err, args);
    }

    boolean isVerbose() {
        return verbose;
    }

    /**
     * Configures logging before the command runs. Servers log at INFO; all other commands log only warnings and errors.
     */
    void setUpLogging(ParseResult parsed) {
        ParseResult last = parsed;
        while (last.hasSubcommand()) {
            last = last.subcommand();
        }
        Object command = last.commandSpec().userObject();
        if (command instanceof ReplicaCommand replica) {
            LogSetup.setUp(Level.INFO, verbose, replica.logFormat());
        } else {
            LogSetup.setUp(
                    command instanceof EtcdCommand
                                    || command instanceof ZookeeperCommand
                                    || command instanceof GatewayCommand
                                    || command instanceof ObserverCommand
                                    || command instanceof RecoverCommand.Run
                            ? Level.INFO
                            : Level.WARN,
                    verbose);
        }
    }
}
