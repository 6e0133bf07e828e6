package io.pbft.cli.cluster;

import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.nio.file.Path;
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
            "Writes the one file that a host needs to run a replica.",
            "It holds the replica's private key: give it to that host alone, then delete it here."
        },
        footer = {
            "Examples:",
            "  pbft pack --dir D --id 2     writes replica-2.pack; then, on the host:",
            "  pbft replica --dir /var/lib/pbft --pack replica-2.pack"
        })
public final class PackCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--id", required = true, paramLabel = "I", description = "Which replica, counted from 0.")
    private int id;

    @Option(names = "--file", paramLabel = "FILE", description = "Where to write it (replica-I.pack).")
    private Optional<Path> file = Optional.empty();

    @Override
    public Integer call() {
        ClusterFolder folder = dir.folder();
        ClusterConfig cluster = folder.read();
        if (Files.exists(folder.publicPack(id)) && !Files.exists(folder.replica(id))) {
            throw CliException.usage("replica " + id + " generated its key on its own machine, so its pack already"
                    + " exists: copy " + folder.publicPack(id) + " there");
        }
        Optional<String> address = cluster.replica(id)
                .map(ClusterConfig.ReplicaInfo::address)
                .or(() -> ReplicaFolder.of(folder.path(), id).joinsAt().map(ReplicaPack::address));
        if (address.isEmpty()) {
            throw CliException.usage("--id: there is no replica " + id + " in " + folder.configFile() + "; expected "
                    + ClusterFolder.numbers(cluster));
        }
        Path target = file.orElse(Path.of("replica-" + id + ".pack"));
        ReplicaPack.write(target, folder, cluster, id);
        spec.commandLine()
                .getOut()
                .println("Replica " + id + ", for "
                        + address.get() + ", is in " + target
                        + ". Run it there with: pbft replica --dir D"
                        + " --pack " + target.getFileName());
        return Exit.OK;
    }
}
