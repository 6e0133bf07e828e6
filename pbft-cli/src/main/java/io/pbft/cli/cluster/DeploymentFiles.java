package io.pbft.cli.cluster;

import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.container.Deployment;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Creates a cluster whose replicas run in containers. */
final class DeploymentFiles {
    private DeploymentFiles() {}

    /** Creates the cluster and its deployment files, which then contain the only copy of each replica's key. */
    static ClusterConfig create(ClusterDirectory clusterDir, Deployment deployment, ClusterDirectory.Layout plan) {
        int replicas = plan.replicaAddresses().size();
        Path directory = clusterDir.path().resolve(deployment.directoryName());
        if (Files.exists(directory)) {
            throw CliException.usage(directory + " exists and is not overwritten. Choose a different --dir");
        }
        List<InetSocketAddress> addresses = IntStream.range(0, replicas)
                .mapToObj(id -> InetSocketAddress.createUnresolved(deployment.host(id), Deployment.PORT))
                .toList();
        return clusterDir.create(plan.withReplicas(addresses, List.of()), cluster -> {
            try {
                write(directory, deployment.renderFiles(content(clusterDir, cluster)));
                for (int id = 0; id < replicas; id++) {
                    // The new data directory would allow a second first start with the same key.
                    Directories.delete(clusterDir.replicaDirectory(id));
                }
                return cluster;
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot write " + directory + ": " + Phrases.describeFileError(e)
                                + ". Delete the incomplete cluster and retry",
                        e);
            }
        });
    }

    private static Deployment.Content content(ClusterDirectory clusterDir, ClusterConfig cluster) throws IOException {
        return new Deployment.Content(
                cluster.clusterId().toHex(),
                cluster.toJson(),
                cluster.quorum().faulty(),
                cluster.replicas().stream()
                        .map(replica -> ReplicaPack.reusableContent(clusterDir, cluster, replica.id()))
                        .toList(),
                Files.readString(clusterDir.clientDirectory(0).resolve("key.pem")));
    }

    /**
     * Only the directory protects the secrets. Compose mounts each file with its mode and owner, so the file itself
     * must be readable by the container's user.
     */
    private static void write(Path directory, Map<String, String> files) throws IOException {
        DurableFiles.createPrivateDirectory(directory);
        DurableFiles.createPrivateDirectory(directory.resolve("secrets"));
        for (Map.Entry<String, String> entry : files.entrySet()) {
            Path file = directory.resolve(entry.getKey());
            DurableFile.write(file, entry.getValue().getBytes(StandardCharsets.UTF_8));
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        }
    }
}
