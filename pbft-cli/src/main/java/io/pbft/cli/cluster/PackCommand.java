package io.pbft.cli.cluster;

import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft pack}. */
@Command(
        name = "pack",
        description = {
            "Write a single file with everything that a host needs to run a new replica.",
            "The pack contains the replica's private key. Copy it only to that host, then delete the" + " local copy."
        },
        footer = {
            "Examples:",
            "  pbft pack --dir D --id 2            writes replica-2.pack; on the host:",
            "  pbft replica --dir /var/lib/pbft --pack replica-2.pack"
        })
public final class PackCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private RiskOptions risks;

    @Option(names = "--id", required = true, paramLabel = "I", description = "The replica's ID. IDs start at 0.")
    private int id;

    @Option(names = "--file", paramLabel = "FILE", description = "The output file (default: replica-I.pack).")
    private Optional<Path> file = Optional.empty();

    @Override
    public Integer call() {
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = directory.readNewestConfig();
        if (Files.exists(directory.publicPackFile(id)) && !Files.exists(directory.replicaDirectory(id))) {
            throw CliException.usage("replica " + id + " generated its key on its own machine, so its pack already"
                    + " exists: copy " + directory.publicPackFile(id) + " there");
        }
        // An outdated cluster.json can list a former member under the ID of a joining replica.
        Optional<String> address = ReplicaFolder.of(directory.path(), id)
                .joinsAt()
                .map(ReplicaPack::formatAddress)
                .or(() -> cluster.replica(id).map(ClusterConfig.ReplicaInfo::address));
        if (address.isEmpty()) {
            throw CliException.usage("--id: there is no replica " + id + " in " + directory.configFile() + "; expected "
                    + ClusterDirectory.formatReplicaIds(cluster));
        }
        Path target = file.orElse(Path.of("replica-" + id + ".pack"));
        Path marker = directory.packedMarker(id);
        if (Files.exists(marker)) {
            risks.confirm(List.of("Replica " + id + " was packed before. If it has ever run, it could contradict its"
                    + " earlier votes when it starts from a new pack. After a lost disk, run"
                    + " 'pbft provision --rejoin'."));
        }
        ReplicaPack.write(target, directory, cluster, id);
        // The directory may be read-only.
        if (!Files.exists(marker) && Files.isWritable(directory.replicaDirectory(id))) {
            DurableFile.createMarker(marker);
        }
        spec.commandLine()
                .getOut()
                .println("Packed replica " + id + " for " + address.get() + " into " + target
                        + ". Start it on that host with: pbft replica --dir D --pack " + target.getFileName());
        return Exit.OK;
    }
}
