package io.pbft.cli;

import ch.qos.logback.classic.Level;
import io.pbft.cli.gateway.GatewayCommand;
import io.pbft.cli.guest.GuestForwardCommand;
import io.pbft.cli.ledger.ObserverCommand;
import io.pbft.cli.recover.RecoverCommand;
import io.pbft.cli.run.EtcdCommand;
import io.pbft.cli.run.ReplicaCommand;
import io.pbft.cli.run.UpCommand;
import io.pbft.cli.run.ZookeeperCommand;
import io.pbft.cli.support.CommandRunner;
import io.pbft.cli.support.LogSetup;
import io.pbft.cli.support.OutOfMemoryExit;
import io.pbft.cli.support.PassphraseOptions;
import io.pbft.cli.support.ServerOutput;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.cli.support.Version;
import io.pbft.crypto.KeyFiles.KeyFileException;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExecutionException;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.RunLast;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The root command, which holds the global options. */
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
        footerHeading = "%n")
public final class PbftCommand implements Callable<Integer>, CommandRunner {
    private final CommandRunner runner;

    @Spec
    private CommandSpec spec;

    @Option(
            names = "--verbose",
            scope = ScopeType.INHERIT,
            description = "Enable debug logging and print stack traces for errors.")
    private boolean verbose;

    @Mixin
    private PassphraseOptions passphrase;

    PbftCommand(CommandRunner runner) {
        this.runner = runner;
    }

    @Override
    public Integer call() {
        PrintWriter err = spec.commandLine().getErr();
        err.println("pbft: missing command");
        err.print(HelpGroups.overview(spec.commandLine()));
        err.flush();
        return Exit.USAGE;
    }

    @Override
    public int run(PrintWriter out, PrintWriter err, String... args) {
        return runner.run(out, err, args);
    }

    /** Runs the parsed command with its passphrase. */
    int execute(ParseResult parsed, boolean ownsProcess) {
        if (parsed.asCommandLineList().stream()
                .anyMatch(line -> line.isUsageHelpRequested() || line.isVersionHelpRequested())) {
            return new RunLast().execute(parsed);
        }
        try {
            return passphrase.run(ownsProcess, () -> new RunLast().execute(parsed));
        } catch (CliException | KeyFileException e) {
            throw new ExecutionException(spec.commandLine(), "cannot read the passphrase", e);
        }
    }

    boolean isVerbose() {
        return verbose;
    }

    /**
     * Configures logging before the command runs. Servers log at INFO; all other commands log only warnings and errors.
     */
    void setUpLogging(ParseResult parsed) {
        Object command = commandOf(parsed);
        if (command instanceof ReplicaCommand replica) {
            LogSetup.setUp(Level.INFO, verbose, replica.logFormat());
        } else {
            // The log level can change the results of a jar below feature level 6, and replicas log at INFO by default.
            System.getProperties().putIfAbsent(JarEnvironment.LOG_LEVEL_PROPERTY, "info");
            LogSetup.setUp(
                    isDaemon(command) || command instanceof RecoverCommand.Run ? Level.INFO : Level.WARN, verbose);
        }
    }

    /**
     * Makes a server independent of the reader of its output, and a daemon also of its terminal. A server that runs out of
     * memory exits.
     */
    static void setUpServerProcess(ParseResult parsed) {
        Object command = commandOf(parsed);
        if (isDaemon(command) || command instanceof UpCommand || command instanceof GuestForwardCommand) {
            ServerOutput.install();
        }
        if (isDaemon(command) || command instanceof GuestForwardCommand) {
            OutOfMemoryExit.install();
        }
        if (isDaemon(command)) {
            ShutdownSignal.ignoreHangup();
            // By default, each request to the JDK's HTTP server may have 380 KiB of headers, even without a token.
            System.getProperties().putIfAbsent("sun.net.httpserver.maxReqHeaderSize", "32768");
        }
    }

    /** Returns whether the command is a server that usually runs under a service manager. */
    private static boolean isDaemon(Object command) {
        return command instanceof ReplicaCommand
                || command instanceof EtcdCommand
                || command instanceof ZookeeperCommand
                || command instanceof GatewayCommand
                || command instanceof ObserverCommand
                || (command instanceof RecoverCommand.Run agent && !agent.runsOnce());
    }

    private static Object commandOf(ParseResult parsed) {
        return parsed.hasSubcommand()
                ? commandOf(parsed.subcommand())
                : parsed.commandSpec().userObject();
    }
}
