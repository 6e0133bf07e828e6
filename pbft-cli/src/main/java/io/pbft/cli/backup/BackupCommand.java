package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.RiskOptions;
import io.pbft.cli.support.StandardOutput;
import io.pbft.crypto.NativeProvider;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft backup}. */
@Command(
        name = "backup",
        description = {
            "Write a consistent backup of the whole state while the cluster runs.",
            "The backup includes every write that was acknowledged before the command started, and is verified"
                    + " against the signatures of a quorum as it is written. Run this on a replica's machine,"
                    + " as the replica's user.",
            "If the replica is stopped or stuck, or no quorum confirms that it is up to date, the command needs"
                    + " --accept-risks, and adds the replica's journal to its last certified checkpoint. Then back up"
                    + " every replica."
        },
        footer = {
            "Examples:",
            "  pbft backup --dir D monday.backup",
            "  pbft backup --dir D - | zstd > monday.backup.zst",
            "  pbft verify --config D/cluster.json monday.backup",
            "",
            "A backup contains all data but no private keys. FILE is never overwritten."
        })
public final class BackupCommand implements Callable<Integer> {
    private static final int BUFFER_BYTES = 1 << 20;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private RiskOptions risks;

    @Option(
            names = "--id",
            paramLabel = "I",
            description = "The replica to back up (default: a local replica, preferably a running one).")
    private @Nullable Integer id;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Parameters(index = "0", paramLabel = "FILE", description = "The output file, or - for standard output.")
    private Path file;

    @Override
    public Integer call() {
        boolean toOutput = file.toString().equals("-");
        if (toOutput && json) {
            throw CliException.usage(
                    "--json cannot be used if the backup is written to standard output. Specify a file");
        }
        if (!toOutput && Files.exists(file)) {
            throw CliException.usage(file + " exists and is not overwritten; name another file");
        }
        NativeProvider.register();
        ClusterDirectory clusterDir = dir.clusterDirectory();
        ClusterConfig cluster = clusterDir.readNewestConfig();
        PrintWriter err = spec.commandLine().getErr();
        BackupSource source =
                BackupSource.open(clusterDir, cluster, id == null ? OptionalInt.empty() : OptionalInt.of(id), err);
        StateSnapshot state = source.state();
        try {
            risks.confirm(source.risks());
            long earliest = BackupHeaders.earliestEra(source.header());
            if (earliest > 0) {
                err.println("pbft: note: replica " + source.replica() + " lacks the transition proof of era "
                        + earliest + ", so verify this backup with a cluster.json of that era or a later one."
                        + " A replica that has been a member for longer may have all proofs");
            }
            ReplicaFolder folder = ReplicaFolder.of(clusterDir.path(), source.replica());
            JarReminder.print(folder, state, err);
            if (cluster.parameters().hasLedger()) {
                err.println("pbft: a backup contains the state, but not the ledger. To keep the history, run an "
                        + "observer or copy " + folder.ledger());
            }
            ProgressReporter progress =
                    new ProgressReporter(err, "written", source.header().entryCount());
            BackupWriter writing = out -> {
                try (SpoolingOutput spooling = new SpoolingOutput(out, state.file())) {
                    OutputStream buffered = new BufferedOutputStream(spooling, BUFFER_BYTES);
                    BackupFile.EntrySummary written = BackupFile.write(buffered, source.header(), state, progress);
                    state.close();
                    spooling.finish();
                    return written;
                }
            };
            BackupFile.EntrySummary passed = toOutput ? writeToStandardOutput(writing) : writeToFile(writing);
            if (!toOutput) {
                print(clusterDir, source, passed);
            }
            return Exit.OK;
        } catch (BackupFile.InvalidBackupException e) {
            throw CliException.failed(
                    "the state of replica " + source.replica() + " does not match its certified checkpoint: "
                            + e.getMessage()
                            + ". Select another replica with --id");
        } finally {
            state.close();
        }
    }

    /** Writes a backup to a stream. */
    private interface BackupWriter {
        BackupFile.EntrySummary writeTo(OutputStream out) throws IOException;
    }

    private static BackupFile.EntrySummary writeToStandardOutput(BackupWriter writing) {
        try {
            OutputStream out = StandardOutput.stream();
            BackupFile.EntrySummary passed = writing.writeTo(out);
            out.flush();
            return passed;
        } catch (IOException e) {
            throw CliException.usage(StandardOutput.writeErrorMessage(e), e);
        }
    }

    /**
     * Writes a file that only its owner can read. The file gets its final name once it is complete and synced to disk.
     */
    private BackupFile.EntrySummary writeToFile(BackupWriter writing) {
        BackupFile.EntrySummary[] written = new BackupFile.EntrySummary[1];
        try {
            DurableFiles.create(file, out -> written[0] = writing.writeTo(out), DurableFiles.OWNER_ONLY);
            return written[0];
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write " + file + ": " + Phrases.describeFileError(e)
                            + ". Check the directory's permissions and free space",
                    e);
        }
    }

    private void print(ClusterDirectory clusterDir, BackupSource source, BackupFile.EntrySummary passed) {
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document = Json.object();
            document.put("file", file.toString());
            document.put("replica", source.replica());
            document.put("upToDate", source.risks().isEmpty());
            BackupCheck.addSummaryToJson(document, source.header(), passed);
            Json.print(out, document);
        } else {
            out.println("Wrote the backup to " + file + ". " + BackupCheck.describeContent(source.header(), passed));
            out.println("Verify it with: pbft verify --config " + clusterDir.configFile() + " " + file);
            out.flush();
        }
    }
}
