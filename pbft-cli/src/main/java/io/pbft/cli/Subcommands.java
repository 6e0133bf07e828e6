package io.pbft.cli;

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
import io.pbft.cli.cluster.PackCommand;
import io.pbft.cli.demo.DemoCommand;
import io.pbft.cli.demo.FailoverCommand;
import io.pbft.cli.diagnose.CompactCommand;
import io.pbft.cli.diagnose.ConfirmMoveCommand;
import io.pbft.cli.diagnose.DoctorCommand;
import io.pbft.cli.diagnose.InspectCommand;
import io.pbft.cli.diagnose.OkToStopCommand;
import io.pbft.cli.diagnose.StatusCommand;
import io.pbft.cli.gateway.CallCommand;
import io.pbft.cli.gateway.GatewayCommand;
import io.pbft.cli.governance.GenesisCommand;
import io.pbft.cli.governance.OrgCommand;
import io.pbft.cli.governance.ProposalCommand;
import io.pbft.cli.governance.RepairCommand;
import io.pbft.cli.guest.GuestCommand;
import io.pbft.cli.kv.CasCommand;
import io.pbft.cli.kv.DeleteCommand;
import io.pbft.cli.kv.GetCommand;
import io.pbft.cli.kv.IncrCommand;
import io.pbft.cli.kv.PutCommand;
import io.pbft.cli.kv.ScanCommand;
import io.pbft.cli.kv.WatchCommand;
import io.pbft.cli.ledger.LedgerCommand;
import io.pbft.cli.ledger.ObserverCommand;
import io.pbft.cli.ledger.TryCommand;
import io.pbft.cli.recover.RecoverCommand;
import io.pbft.cli.run.EtcdCommand;
import io.pbft.cli.run.ProvisionCommand;
import io.pbft.cli.run.ReplicaCommand;
import io.pbft.cli.run.UpCommand;
import io.pbft.cli.run.ZookeeperCommand;
import io.pbft.cli.sim.SimCommand;
import io.pbft.cli.sim.TraceCommand;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Registers the subcommands of {@code pbft}. */
final class Subcommands {
    private static final List<Class<?>> ALL = List.of(
            DemoCommand.class,
            InitCommand.class,
            UpCommand.class,
            ReplicaCommand.class,
            StatusCommand.class,
            InspectCommand.class,
            CompactCommand.class,
            ConfirmMoveCommand.class,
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
            RepairCommand.class,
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
            WarmUpCommand.class,
            DoctorCommand.class,
            OkToStopCommand.class,
            PackCommand.class,
            ProvisionCommand.class,
            GuestCommand.class);

    private Subcommands() {}

    /**
     * Adds only the subcommand that the arguments start with, because reading the options of all subcommands takes longer
     * than a short command itself. Adds all of them if the arguments start with anything else.
     */
    static void addTo(CommandLine root, String... args) {
        List<Class<?>> named = ALL.stream()
                .filter(type -> args.length > 0 && hasName(type, args[0]))
                .toList();
        // The warm-up must load the classes of every command.
        for (Class<?> type : named.isEmpty() || named.contains(WarmUpCommand.class) ? ALL : named) {
            CommandLine subcommand = new CommandLine(type);
            root.addSubcommand(subcommand);
            if (type == ServiceCommand.class) {
                subcommand.addSubcommand(new TryCommand());
            } else if (type == SimCommand.class) {
                // The simulator parses its own options.
                subcommand.setUnmatchedArgumentsAllowed(true);
            }
        }
    }

    /** Checks the name of the class first, because reading the annotations of all commands is slow. */
    private static boolean hasName(Class<?> type, String name) {
        return type.getName().toLowerCase(Locale.ROOT).contains(name.replace("-", ""))
                && type.getAnnotation(Command.class).name().equals(name);
    }
}
