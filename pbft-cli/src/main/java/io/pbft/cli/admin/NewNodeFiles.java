package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicPack;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.SignedChanges;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;

/**
 * Writes the files of a client or replica that administrators add. A node whose key is generated here gets a directory, and any
 * other replica gets a pack. A generated key stays in memory until the change has passed its review.
 */
final class NewNodeFiles implements SignedChanges.NodeFiles {
    private final ClusterDirectory directory;
    private final AdminConnection connection;
    private final boolean dryRun;
    private Optional<Bytes> privateKey = Optional.empty();
    private Optional<Path> created = Optional.empty();
    private Optional<String> nextStep = Optional.empty();

    NewNodeFiles(ClusterDirectory directory, AdminConnection connection, boolean dryRun) {
        this.directory = directory;
        this.connection = connection;
        this.dryRun = dryRun;
    }

    PublicKey generateKey() {
        privateKey = Optional.of(Ed25519.newPrivateKey(new SecureRandom()));
        return new Ed25519().signer(privateKey.get()).publicKey();
    }

    /** Returns the instruction for starting the new replica, if there is one. */
    Optional<String> nextStep() {
        return nextStep;
    }

    @Override
    public void prepareClient(int id) {
        Path path = directory.clientDirectory(id);
        if (privateKey.isPresent() && Files.exists(path)) {
            throw CliException.usage("cannot create " + path + " for the new client's key, because it already exists."
                    + " If it is left from an interrupted attempt, move it away");
        }
        if (!dryRun) {
            privateKey.ifPresent(key -> storeKey(path, key));
        }
    }

    @Override
    public void prepareReplica(ReplicaInfo joining) {
        int id = joining.id();
        Path pack = directory.publicPackFile(id);
        if (privateKey.isPresent()) {
            storeKey(directory.replicaDirectory(id), privateKey.get());
            ReplicaFolder replica = ReplicaFolder.of(directory.path(), id);
            replica.markNew();
            replica.markJoining(joining.address());
        } else {
            PublicPack.write(pack, connection.readCurrentConfig(), joining);
            created = Optional.of(pack);
        }
        nextStep = Optional.of((privateKey.isPresent() ? "Start" : "Copy " + pack + " to its machine and start")
                + " replica " + id + ". Then run 'pbft member wait' here to update cluster.json.");
    }

    private void storeKey(Path path, Bytes key) {
        try {
            DurableFiles.createPrivateDirectory(path);
        } catch (IOException e) {
            throw CliException.usage("cannot create " + path + " for the new key: " + e, e);
        }
        KeyFiles.writePrivate(path.resolve("key.pem"), key);
        created = Optional.of(path);
    }

    @Override
    public void discard() {
        created.ifPresent(NewNodeFiles::delete);
        created = Optional.empty();
    }

    private static void delete(Path path) {
        try {
            if (Files.isDirectory(path)) {
                try (DirectoryStream<Path> files = Files.newDirectoryStream(path)) {
                    for (Path file : files) {
                        Files.delete(file);
                    }
                }
            }
            Files.delete(path);
        } catch (IOException e) {
            throw CliException.usage("cannot remove " + path + ", which belongs to a rejected node: " + e, e);
        }
    }
}
