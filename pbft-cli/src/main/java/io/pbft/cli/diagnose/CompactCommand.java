package io.pbft.cli.diagnose;

import io.pbft.checkpoint.durable.StateCompaction;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft compact}: shrinks the state file of a stopped replica. */
@Command(
        name = "compact",
        description = {
            "Return the unused disk space of a stopped replica to the file system.",
            "Copies the state to a new file, so the disk needs free space for the live data. An interruption loses"
                    + " nothing. Run this as the replica's user, on one replica at a time."
        },
        footer = {"Examples:", "  pbft compact --dir D --id 2", "  pbft compact --dir D --id 2 --json"})
public final class CompactCommand implements Callable<Integer> {
    private static final double MIB = 1 << 20;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--id", required = true, paramLabel = "I", description = "The replica's ID. IDs start at 0.")
    private int id;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        StateCompaction.Result result = StateCompaction.run(
                ReplicaFolder.of(dir.clusterDirectory().path(), id).path());
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(
                    out,
                    Json.object()
                            .put("id", id)
                            .put("bytesBefore", result.bytesBefore())
                            .put("bytesAfter", result.bytesAfter())
                            .put("seq", result.seq())
                            .put("entries", result.entries()));
        } else {
            out.println(String.format(
                    Locale.ROOT,
                    "Compacted the state of replica %d from %,.1f MiB to %,.1f MiB. Start the replica, and wait until"
                            + " it has caught up before you stop the next one.",
                    id,
                    result.bytesBefore() / MIB,
                    result.bytesAfter() / MIB));
        }
        out.flush();
        return Exit.OK;
    }
}
