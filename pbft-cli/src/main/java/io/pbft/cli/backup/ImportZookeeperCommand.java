package io.pbft.cli.backup;

import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.LayoutOptions;
import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import io.pbft.zookeeper.snapshot.ImportException;
import io.pbft.zookeeper.snapshot.ImportedTree;
import io.pbft.zookeeper.snapshot.ZookeeperData;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft import-zookeeper}: creates a cluster whose initial state is the tree of a ZooKeeper server. */
@Command(
        name = "import-zookeeper",
        description = {
            "Create a cluster from the data directory of a ZooKeeper server.",
            "Nodes keep their data, ACLs, Stats and sequence counters. Sessions and ephemeral nodes are not imported."
                    + " Stop ZooKeeper first. Its files are not modified."
        },
        footer = {
            "Examples:",
            "  pbft import-zookeeper --dir NEW /var/lib/zookeeper",
            "  pbft import-zookeeper --dir NEW /data/zk --log-dir /wal/zk",
            "  pbft import-zookeeper --dir NEW --snapshot-only snapshot.300001a2f",
            "",
            LayoutOptions.SEVERAL_MACHINES_HELP
        })
public final class ImportZookeeperCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private LayoutOptions layoutOptions;

    @Option(
            names = "--log-dir",
            paramLabel = "DIR",
            description = "Read transaction logs from ZooKeeper's dataLogDir. Default: the snapshot's directory.")
    private Optional<Path> logDir = Optional.empty();

    @Option(
            names = "--snapshot-only",
            description = "Ignore transaction logs. Writes made after the snapshot started may be lost.")
    private boolean snapshotOnly;

    @Mixin
    private RiskOptions risks;

    @Parameters(index = "0", paramLabel = "PATH", description = "ZooKeeper's dataDir, or one snapshot file.")
    private Path source;

    @Override
    public Integer call() {
        if (snapshotOnly && logDir.isPresent()) {
            throw CliException.usage("--log-dir cannot be combined with --snapshot-only.");
        }
        if (!Files.exists(source)) {
            throw CliException.usage("Cannot import " + source + ", because it does not exist.");
        }
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterDirectory.Layout planned =
                layoutOptions.layout().withServices(new InitialServices(Set.of(BuiltInService.GUEST), false));
        List<String> found = new ArrayList<>(planned.risks());
        // Read and validate everything first, so that bad input leaves nothing behind.
        ImportedTree tree = readTree(found::add);
        risks.confirm(found);
        ClusterConfig cluster = directory.create(planned, created -> writeInitialState(tree, directory, created));

        PrintWriter out = spec.commandLine().getOut();
        out.println("Read " + tree.snapshot() + " and " + Phrases.pluralize(tree.transactionCount(), "transaction")
                + ", up to zxid 0x" + Long.toHexString(tree.lastZxid()) + ".");
        out.println("Imported " + Phrases.pluralize(tree.nodeCount(), "node") + " and dropped "
                + Phrases.pluralize(tree.droppedEphemerals(), "ephemeral node") + ".");
        out.println(directory.describeFirstStart(cluster));
        out.flush();
        return Exit.OK;
    }

    private ImportedTree readTree(Consumer<String> risk) {
        try {
            return snapshotOnly
                    ? ZookeeperData.readSnapshot(source, this::note)
                    : ZookeeperData.recover(source, logDir, this::note, risk);
        } catch (ImportException e) {
            throw CliException.failed("Cannot import ZooKeeper's data. " + e.getMessage());
        } catch (IOException e) {
            String file = e instanceof FileSystemException failed ? failed.getFile() : source.toString();
            throw CliException.usage("Cannot read " + file + ": " + Phrases.describeFileError(e), e);
        } catch (OutOfMemoryError e) {
            throw CliException.usage(
                    "Cannot import ZooKeeper's data, because the tree does not fit into memory. Use at least the heap"
                            + " size of the ZooKeeper server, for example PBFT_JAVA_OPTS=-Xmx4g.",
                    e);
        }
    }

    private void note(String message) {
        spec.commandLine().getErr().println("pbft: note: " + message);
        spec.commandLine().getErr().flush();
    }

    private static ClusterConfig writeInitialState(
            ImportedTree tree, ClusterDirectory directory, ClusterConfig cluster) {
        try (ClusterRestorer replicas = new ClusterRestorer(directory.path(), cluster)) {
            tree.writeTo((key, value) -> replicas.addEntry(new StateEntry(false, key, value)));
            var unused = replicas.finish(0);
            return replicas.cluster();
        } catch (IOException e) {
            throw CliException.usage(
                    "Cannot write to " + directory.path() + ": " + Phrases.describeFileError(e)
                            + ". The disk needs space for one copy of the tree per replica. Delete the incomplete"
                            + " cluster and retry.",
                    e);
        }
    }
}
