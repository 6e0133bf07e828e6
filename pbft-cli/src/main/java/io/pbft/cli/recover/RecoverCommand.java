package io.pbft.cli.recover;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.admin.RecoveryPolicyCommand;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.LogSetup;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft recover}. */
@Command(
        name = "recover",
        description = "Periodically give each replica a new key and a verified state (proactive recovery).",
        subcommands = {
            RecoverCommand.Init.class,
            RecoveryPolicyCommand.Enable.class,
            RecoverCommand.Run.class,
            RecoveryPolicyCommand.Disable.class
        })
public final class RecoverCommand extends CommandGroup {
    /** The options that locate a replica and its agent. */
    static final class AgentOptions {
        @Mixin
        private ClusterDirOption dir;

        @Option(names = "--id", required = true, paramLabel = "I", description = "The replica's ID.")
        private int id;

        @Option(
                names = "--agent-dir",
                required = true,
                paramLabel = "A",
                description = "The agent's own directory, outside D. The replica's user must have no access to it.")
        private Path agentDir;

        AgentDirectory agentDirectory() {
            if (agentDir.toAbsolutePath()
                    .normalize()
                    .startsWith(replicaDirectory().path().toAbsolutePath().normalize())) {
                throw CliException.usage("--agent-dir: " + agentDir
                        + " is inside the replica's directory. Choose a directory that the replica cannot modify");
            }
            return new AgentDirectory(agentDir);
        }

        ReplicaDirectoryRebuilder replicaDirectory() {
            return new ReplicaDirectoryRebuilder(dir.clusterDirectory().path(), id);
        }
    }

    /** {@code pbft recover init}. */
    @Command(
            name = "init",
            description = {
                "Create the recovery agent of a replica on its machine, and print the public recovery key.",
                "The agent copies the configuration in D and trusts it, so run this before the "
                        + "replica can have been compromised. Repeating the command prints the same key."
            },
            footer = {"Example:", "  pbft recover init --dir D --id 2 --agent-dir /var/lib/pbft-recover-2"})
    static final class Init implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AgentOptions agentOptions;

        @Option(names = "--json", description = "Print one JSON document.")
        private boolean json;

        @Override
        public Integer call() {
            ReplicaDirectoryRebuilder data = agentOptions.replicaDirectory();
            ClusterConfig cluster = new ClusterDirectory(data.path()).readNewestConfig();
            ReplicaFolder replica = ReplicaFolder.of(data.path(), data.id());
            DirectoryMarkers.requireDirectory(replica);
            PublicKey key;
            try {
                if (!data.otherReplicaDirectories().isEmpty()) {
                    throw CliException.usage(
                            "a recovery replaces all replica data in " + data.path() + ", which also contains "
                                    + data.otherReplicaDirectories().get(0) + ". Give each replica its own --dir");
                }
                if (data.isLinkOrMountPoint()) {
                    throw CliException.usage(replica.path() + " is a symbolic link or mount point, which a recovery"
                            + " cannot replace. Put all of " + data.path() + " on that disk instead");
                }
                key = agentOptions.agentDirectory().create(cluster, replica);
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot create " + agentOptions.agentDir + ": " + Phrases.describeFileError(e), e);
            }
            if (json) {
                Json.print(spec.commandLine().getOut(), Json.object().put("publicKey", key.toString()));
            } else {
                spec.commandLine().getOut().println(key);
            }
            return Exit.OK;
        }
    }

    /** {@code pbft recover run}. */
    @Command(
            name = "run",
            description = {
                "Run the recovery agent of one replica in the foreground.",
                "In the replica's slot, and only if a quorum of its peers is voting, the agent "
                        + "checks the program against A/program.sha256, stops the replica, "
                        + "replaces its key, quarantines its data and starts it. An interrupted recovery "
                        + "continues at the next start."
            },
            footer = {
                "Example:",
                "  pbft recover run --dir D --id 2 --agent-dir /var/lib/pbft-recover-2 \\",
                "      --stop 'systemctl stop pbft@2' --start 'systemctl start pbft@2'"
            })
    public static final class Run implements Callable<Integer> {
        private static final Logger LOG = LoggerFactory.getLogger(RecoverCommand.class);
        private static final long RETRY_MILLIS = 2_000;
        private static final long PRUNED_ENTRIES_MAX = 1L << 40;

        @Mixin
        private AgentOptions agentOptions;

        @Option(
                names = "--stop",
                required = true,
                paramLabel = "COMMAND",
                description = "Stop the replica with this shell command. It must end all of the replica's "
                        + "processes, and succeed if there are none.")
        private String stopCommand;

        @Option(
                names = "--start",
                required = true,
                paramLabel = "COMMAND",
                description = "Start the replica with this shell command. It must return, and succeed if the "
                        + "replica is already running, even if the replica does not respond.")
        private String startCommand;

        @Option(
                names = "--once",
                description = "Recover now, regardless of the slot, and exit after starting the replica.")
        private boolean once;

        @Option(
                names = "--give-up-seconds",
                paramLabel = "S",
                defaultValue = "15",
                description = "Restart the replica with its old data if its new key is not in effect after this"
                        + " long (${DEFAULT-VALUE}).")
        private int giveUpSeconds;

        @Option(
                names = "--pruned-entries",
                paramLabel = "N",
                description = "Do not fetch the first N entries of the ledger again after a recovery. Pass the number"
                        + " that 'pbft ledger prune' printed (default: 0).")
        private long prunedEntries;

        @Override
        public Integer call() throws InterruptedException {
            // The agent opens short connections all the time, and each would log two lines.
            LogSetup.limitToWarnings("io.pbft.transport");
            CliException.checkRange("--give-up-seconds", giveUpSeconds, 1, 3_600);
            AgentDirectory agentDirectory = agentOptions.agentDirectory();
            if (prunedEntries < 0
                    || prunedEntries > PRUNED_ENTRIES_MAX
                    || prunedEntries % LedgerLayout.SEGMENT_ENTRIES != 0) {
                throw CliException.usage("--pruned-entries: " + prunedEntries + " is not a number of whole segments."
                        + " Pass the number of entries that 'pbft ledger prune' printed, not a sequence number");
            }
            ReplicaDirectoryRebuilder data = new ReplicaDirectoryRebuilder(
                    agentOptions.replicaDirectory().path(), agentOptions.id, prunedEntries);
            if (!Files.isDirectory(data.path())) {
                throw CliException.usage("--dir: there is no directory " + data.path());
            }
            try (FileChannel lockFile = agentDirectory.openLockFile()) {
                if (lockFile.tryLock() == null) {
                    throw CliException.usage(
                            "another agent is running with " + agentDirectory.path() + ". Stop it first");
                }
                RecoveryAgent agent = new RecoveryAgent(
                        agentDirectory,
                        data,
                        new Peers.OverNetwork(data.id(), agentDirectory.unlock()),
                        new ReplicaControl.Shell(stopCommand, startCommand),
                        System::currentTimeMillis,
                        Duration.ofSeconds(giveUpSeconds));
                if (once) {
                    agent.recoverNow();
                } else {
                    runAgentLoop(agent, agentDirectory);
                }
                return Exit.OK;
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot recover replica " + data.id() + ": " + e + ". Fix the cause and repeat the command", e);
            }
        }

        public boolean runsOnce() {
            return once;
        }

        /** Runs until the process ends. It needs no graceful shutdown, because the next start resumes any recovery. */
        private void runAgentLoop(RecoveryAgent agent, AgentDirectory agentDirectory) throws InterruptedException {
            try {
                new ProgramDigests(agentDirectory.programDigestsFile()).verify();
            } catch (CliException e) {
                LOG.warn("Recoveries are postponed: {}", e.getMessage());
            }
            LOG.info("The recovery agent of replica {} is running", agentOptions.id);
            String lastProblem = "";
            while (!Thread.currentThread().isInterrupted()) {
                long pauseMillis = RETRY_MILLIS;
                try {
                    pauseMillis = agent.runDueWork();
                    lastProblem = "";
                } catch (IOException | CliException | StorageFailure | KeyFiles.KeyFileException e) {
                    String problem = e instanceof IOException ? e.toString() : String.valueOf(e.getMessage());
                    if (!problem.equals(lastProblem)) {
                        LOG.warn("Cannot recover replica {} yet: {}", agentOptions.id, problem);
                    }
                    lastProblem = problem;
                }
                Thread.sleep(pauseMillis);
            }
        }
    }
}
