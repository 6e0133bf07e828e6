package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.governance.Authority;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.util.Optional;

/**
 * Prepares and checks the key to which a replica is rotated. The replica switches to {@code key.next.pem} when the next era
 * begins and stops if that file does not hold the registered key, so the replica must first confirm that it can open the key.
 */
final class NextReplicaKey {
    private final ClusterDirectory clusterDirectory;
    private final AdminConnection connection;
    private final ClusterConfig cluster;
    private final ReplicaFolder local;
    private final int replicaId;
    private final boolean force;

    NextReplicaKey(ClusterDirectory clusterDirectory, Authority authority, int replicaId, boolean force) {
        this.clusterDirectory = clusterDirectory;
        this.connection = authority.connection();
        this.cluster = authority.cluster();
        if (cluster.replica(replicaId).isEmpty()) {
            throw CliException.usage(
                    "there is no replica " + replicaId + "; expected " + ClusterDirectory.formatReplicaIds(cluster));
        }
        this.local = ReplicaFolder.of(clusterDirectory.path(), replicaId);
        this.replicaId = replicaId;
        this.force = force;
    }

    /** Returns whether the replica already has this key, which it does if an earlier attempt took effect. */
    boolean isActive(PublicKey key) {
        return cluster.replica(replicaId).orElseThrow().publicKey().equals(key);
    }

    /** Returns the public half of the next key, which it generates in the replica's directory if necessary. */
    PublicKey prepare(boolean dryRun) {
        requireRunsFromHere();
        KeyReplacement replacement = KeyReplacement.of(local);
        replacement.requireNoNewPassphrase("Run '" + keyGenerateCommandLine()
                + "', with a passphrase only if the replica has it, and repeat this command");
        return dryRun ? ClusterDirectory.placeholderKey() : replacement.prepare();
    }

    /** {@code pbft init} and {@code pbft pack} leave a copy of each replica's directory on the operator's machine. */
    private void requireRunsFromHere() {
        String problem;
        if (!Files.exists(local.key())) {
            problem = local.key() + " does not exist";
        } else if (force || StatusResult.query(clusterDirectory, replicaId).status() != null) {
            return;
        } else if (!Files.isDirectory(local.journal())) {
            problem = "the replica has never run from " + local.path();
        } else if (probe().isPresent()) {
            problem = "the replica is running, but not from " + local.path();
        } else {
            return;
        }
        throw CliException.usage("cannot generate the new key of replica " + replicaId + " here: " + problem + ". Run '"
                + keyGenerateCommandLine() + "' on its machine, then repeat this command with --public-key");
    }

    /** @param prepared whether {@link #prepare} has returned the key */
    void requireReported(PublicKey key, boolean prepared) {
        Optional<ReplicaSummary> status = probe();
        if (status.isEmpty()) {
            // A stopped replica can open a plain key, because that file is as accessible as its current key.
            if (prepared && KeyFiles.passphraseOf(local.nextKey()).isEmpty()) {
                return;
            }
            throw CliException.failed(
                    "cannot confirm that replica " + replicaId + " has the new private key, because it does"
                            + " not respond. Start it, or add --force if '" + keyGenerateCommandLine()
                            + "' printed this key on its"
                            + " machine. Nothing was changed");
        }
        if (!status.get().nextKey().equals(key.toString())) {
            throw CliException.failed(
                    "replica " + replicaId + " does not report this key as its next key, and would stop"
                            + " without it. Use the key that '" + keyGenerateCommandLine()
                            + "' prints on its machine. The replica's user must be able to read key.next.pem. If that"
                            + " key is encrypted, the replica must run with its passphrase. If the replica is faulty,"
                            + " add --force. Nothing was changed");
        }
    }

    private Optional<ReplicaSummary> probe() {
        return Optional.ofNullable(connection.replicaSummaries(cluster).get(replicaId));
    }

    private String keyGenerateCommandLine() {
        return "pbft key generate --dir D replica-" + replicaId;
    }
}
