package io.pbft.cli.cluster;

import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The {@code --dir} option of all commands that operate on a cluster. */
public final class ClusterDirOption {
    @Option(
            names = "--dir",
            required = true,
            paramLabel = "D",
            description = "The cluster directory, which contains cluster.json, replica-I/ and client-J/.")
    private Path dir;

    public ClusterDirectory clusterDirectory() {
        return new ClusterDirectory(dir);
    }
}
