package io.pbft.cli.run;

import io.pbft.checkpoint.io.Libc;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.SharedFiles;
import io.pbft.replica.server.status.StartGuard;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code pbft provision}. An empty volume looks the same before a first start and after a loss, and a mounted secret
 * cannot record that it was used. The operator therefore states which case applies, with a command that no restart or
 * reapplied manifest repeats.
 */
@Command(
        name = "provision",
        description = {
            "Prepare a stopped replica to rejoin, or unpack a new replica for an application or a container.",
            "Run it as the replica's user, and then start the replica as usual. In a container, the replica waits for"
                    + " this command."
        },
        footer = {
            "Examples:",
            "  pbft provision --dir D --id 2 --rejoin",
            "  pbft provision --dir D --pack replica-2.pack --rejoin",
            "  pbft provision --first-start     once in each container of a new cluster"
        })
public final class ProvisionCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private RiskOptions risks;

    @Option(names = "--id", paramLabel = "I", description = "The ID of the replica to rejoin. Not needed with --pack.")
    private @Nullable Integer chosenId;

    @Option(
            names = "--pack",
            paramLabel = "FILE",
            description = "The replica's pack. A rejoin needs it only if D lacks cluster.json or the replica's key.")
    private @Nullable Path pack;

    @Option(
            names = "--first-start",
            description = "Declare that this replica has never run. Never use it after a volume was lost, because the"
                    + " replica could contradict its earlier votes.")
    private boolean firstStart;

    @Option(
            names = "--rejoin",
            description = "Recover a replica whose journal is lost, corrupt or an old copy. This cannot be withdrawn."
                    + " Never rejoin more than f replicas at a time.")
    private boolean rejoin;

    @Override
    public Integer call() throws IOException {
        if (firstStart == rejoin) {
            throw new ParameterException(spec.commandLine(), "specify either --first-start or --rejoin");
        }
        ClusterDirectory directory = dir.clusterDirectory();
        int id;
        if (pack != null) {
            id = ReplicaPack.provision(pack, directory, chosenId, firstStart, this::review);
        } else if (rejoin && chosenId != null) {
            id = chosenId;
            ReplicaFolder folder = ReplicaFolder.of(directory.path(), id);
            ClusterConfig cluster = directory.readNewestConfig();
            review(cluster, id, folder, ReplicaPack.restoredKey(cluster, id, folder))
                    .prepareRejoin(folder);
        } else {
            throw new ParameterException(spec.commandLine(), rejoin ? "specify --id or --pack" : "specify --pack");
        }
        spec.commandLine()
                .getOut()
                .println(
                        "Provisioned replica " + id + (firstStart ? " for its first start." : " to rejoin its peers."));
        return Exit.OK;
    }

    private SharedFiles review(ClusterConfig cluster, int id, ReplicaFolder folder, Bytes privateKey)
            throws IOException {
        if (Files.exists(folder.key()) && Libc.belongsToOtherUser(folder.key())) {
            throw CliException.usage("cannot provision replica " + id + ", because " + folder.key()
                    + " belongs to a different user, who could not use the new files. Run this as that user");
        }
        if (rejoin) {
            return new RejoinReview(risks::confirm, risks::note).run(cluster, id, folder, privateKey);
        }
        new StartGuard(cluster, id, privateKey).checkFirstStart(risk -> risks.confirm(List.of(risk)));
        return SharedFiles.NONE;
    }
}
