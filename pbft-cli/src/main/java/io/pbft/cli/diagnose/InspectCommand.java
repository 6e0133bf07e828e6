package io.pbft.cli.diagnose;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.errorprone.annotations.FormatMethod;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.EntryDigests;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft inspect}: shows and verifies the data directory of a stopped replica. */
@Command(
        name = "inspect",
        description = {
            "Show and verify the data directory of a stopped replica.",
            "Reports the view, journaled votes, checkpoints, certificates and state without"
                    + " modifying them. Exits with 1 if any data is corrupt."
        },
        footer = {"Examples:", "  pbft inspect --dir D --id 2", "  pbft inspect --dir D --id 2 --json"})
public final class InspectCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--id", required = true, paramLabel = "I", description = "The replica's ID. IDs start at 0.")
    private int id;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Option(
            names = "--entries",
            paramLabel = "SEQ",
            description =
                    "Instead, print each key of a checkpoint that the replica signed, with the digest of its value,"
                            + " as JSON lines. Compare the output of two replicas to find the keys that differ.")
    private Optional<Long> entriesSeq = Optional.empty();

    @Override
    public Integer call() {
        ClusterDirectory clusterDirectory = dir.clusterDirectory();
        ClusterConfig cluster = clusterDirectory.readNewestConfig();
        if (!cluster.has(NodeId.replica(id))) {
            throw CliException.usage("--id: there is no replica " + id + " in " + clusterDirectory.configFile()
                    + "; expected " + ClusterDirectory.formatReplicaIds(cluster));
        }
        ReplicaFolder folder = ReplicaFolder.of(clusterDirectory.path(), id);
        DirectoryInspection found = DirectoryInspection.of(cluster, id, folder);
        if (found.isConfigMismatch(id, folder)) {
            throw CliException.usage("the journal of replica " + id + " is intact, but cannot be verified with "
                    + clusterDirectory.configFile() + ". " + DirectoryInspection.configMismatchAdvice(folder));
        }
        long high = found.stableCheckpoint().seq() + cluster.parameters().window();
        // The journal records no view until the first view change of an era.
        long view = Math.max(found.view(), cluster.era().firstView());
        PrintWriter out = spec.commandLine().getOut();
        if (entriesSeq.isPresent()) {
            printEntries(out, folder, found, entriesSeq.get());
        } else if (json) {
            Json.print(out, toJson(folder, found, high, view));
        } else {
            print(out, folder, found, high, view);
        }
        out.flush();
        return found.corruptions().isEmpty() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }

    /** The tree orders entries by the hashes of their keys, so the order is the same on all replicas. */
    private void printEntries(PrintWriter out, ReplicaFolder folder, DirectoryInspection found, long seq) {
        try (StateSnapshot state = found.checkpoints().stream()
                .filter(signed -> signed.seq() == seq)
                .findFirst()
                .flatMap(signed -> StateSnapshot.open(folder.path(), false, seq, signed.state()))
                .orElseThrow(() -> CliException.failed("replica " + id + " does not have a signed checkpoint " + seq
                        + ". Run the command without --entries to list the checkpoints that it signed"))) {
            state.entries().forEachRemaining(entry -> {
                ObjectNode line = Json.object().put("system", entry.system());
                Json.print(out, EntryDigests.addTo(line, entry.key(), Optional.of(entry.value())));
            });
        }
    }

    private static List<Integer> checkpointSigners(DirectoryInspection found) {
        return found.stableCheckpoint().proof().stream()
                .map(signed -> signed.statement().replica())
                .sorted()
                .toList();
    }

    private ObjectNode toJson(ReplicaFolder folder, DirectoryInspection found, long high, long view) {
        ObjectNode document = Json.object();
        document.put("id", id).put("folder", folder.path().toString());
        document.put("neverStarted", found.neverStarted()).put("rejoining", found.rejoining());
        document.put("view", found.view()).put("viewLeftFor", found.requestedView());
        document.put("era", Era.of(view)).put("viewInEra", Era.within(view));
        document.putObject("window").put("low", found.stableCheckpoint().seq()).put("high", high);
        ObjectNode stable = document.putObject("stable");
        stable.put("seq", found.stableCheckpoint().seq())
                .put("stateRoot", found.stableCheckpoint().state().toHex());
        checkpointSigners(found).forEach(stable.putArray("signers")::add);
        ArrayNode checkpoints = document.putArray("checkpoints");
        for (Checkpoint checkpoint : found.checkpoints()) {
            checkpoints
                    .addObject()
                    .put("seq", checkpoint.seq())
                    .put("stateRoot", checkpoint.state().toHex());
        }
        ObjectNode promises = document.putObject("promises");
        found.entryRangesByKind()
                .forEach((kind, range) -> promises.putObject(kind.name())
                        .put("entries", range.entries())
                        .put("first", range.first())
                        .put("last", range.last()));
        document.putObject("journal")
                .put("bytes", found.journal().bytes())
                .put("segments", found.journal().segments())
                .put("groups", found.journal().groups())
                .put("tornBytes", found.journal().tornBytes())
                .put("unreadable", found.journal().unreadable());
        document.putObject("state")
                .put("bytes", found.state().bytes())
                .put("seq", found.state().seq())
                .put("root", found.state().root().toHex())
                .put("entries", found.state().entries());
        found.corruptions().forEach(document.putArray("damages")::add);
        document.put("promisesLost", found.promisesLost());
        return document;
    }

    private void print(PrintWriter out, ReplicaFolder folder, DirectoryInspection found, long high, long view) {
        printLine(out, "replica %d in %s%s", id, folder.path(), describeStartState(found));
        printLine(
                out,
                "view      %s%s",
                Era.text(view),
                found.requestedView() > view ? ", left for view " + Era.text(found.requestedView()) : "");
        printLine(
                out,
                "stable    %d, state root %s, signed by replicas %s",
                found.stableCheckpoint().seq(),
                found.stableCheckpoint().state().toHex(),
                checkpointSigners(found));
        printLine(out, "window    above %d, up to %d", found.stableCheckpoint().seq(), high);
        for (Checkpoint checkpoint : found.checkpoints()) {
            printLine(
                    out,
                    "signed    %d, state root %s",
                    checkpoint.seq(),
                    checkpoint.state().toHex());
        }
        found.entryRangesByKind()
                .forEach((kind, range) -> printLine(
                        out,
                        "journaled %-11s %6d, sequence numbers %d to %d",
                        kind,
                        range.entries(),
                        range.first(),
                        range.last()));
        printLine(
                out,
                "journal   %,d bytes in %d segments, %d writes%s",
                found.journal().bytes(),
                found.journal().segments(),
                found.journal().groups(),
                found.journal().tornBytes() > 0 ? "; the last write is truncated and will be discarded" : "");
        printLine(
                out,
                "state     %,d bytes, at %d, root %s, %,d entries",
                found.state().bytes(),
                found.state().seq(),
                found.state().root().toHex(),
                found.state().entries());
        found.corruptions().forEach(damage -> printLine(out, "DAMAGE    %s", damage));
        if (found.promisesLost()) {
            printLine(out, "Journaled votes may be lost, so the replica starts only after 'pbft provision --rejoin'.");
        } else if (found.journal().unreadable()) {
            printLine(out, "The replica cannot start. Treat its journal as lost only if the error persists.");
        } else if (!found.corruptions().isEmpty()) {
            printLine(out, "The journal shows no lost vote. The replica requests the corrupt data from its peers.");
        }
    }

    private static String describeStartState(DirectoryInspection found) {
        if (found.neverStarted()) {
            return ", which never ran";
        }
        return found.rejoining() ? ", which is rejoining and cannot vote yet" : "";
    }

    @FormatMethod
    private static void printLine(PrintWriter out, String format, Object... values) {
        out.println(String.format(Locale.ROOT, format, values));
    }
}
