package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.GeneratedKeys;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.support.CliException;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;

/**
 * Rotates a replica's key. The replica switches to {@code key.next.pem} when the next era begins and stops if that file
 * does not hold the registered key, so the rotation first checks that the key is in the directory the replica uses.
 */
final class ReplicaKeyRotation {
    private final ClusterDirectory clusterDirectory;
    private final AdminSession session;
    private final Reconfiguration change;
    private final int id;

    ReplicaKeyRotation(ClusterDirectory clusterDirectory, AdminSession session, int id, PrintWriter err) {
        this.clusterDirectory = clusterDirectory;
        this.session = session;
        this.change = session.reconfiguration(err);
        this.id = id;
    }

    /** Never replaces an existing next key, because a rotation to it may already be in flight. */
    static PublicKey generateNextKey(ReplicaFolder replica) {
        if (!Files.exists(replica.nextKey())) {
            KeyFiles.writePrivate(replica.nextKey(), Ed25519.newPrivateKey(new SecureRandom()));
        }
        return GeneratedKeys.publicKeyOf(replica.nextKey());
    }

    /**
     * @param given the key that the replica's machine generated; if empty, the key is generated here
     * @return the number of the resulting configuration, or 0 for a dry run
     */
    long rotate(Optional<PublicKey> given, boolean force, boolean dryRun) {
        ReplicaInfo current = change.currentConfig()
                .replica(id)
                .orElseThrow(() -> CliException.usage("there is no replica " + id + "; expected "
                        + ClusterDirectory.formatReplicaIds(change.currentConfig())));
        if (given.equals(Optional.of(current.publicKey()))) {
            // A repeated command: the earlier attempt took effect.
            return dryRun ? 0 : session.configuration().number();
        }
        ReplicaFolder local = ReplicaFolder.of(clusterDirectory.path(), id);
        if (given.isEmpty()) {
            requireOwnDirectory(local, force);
        } else {
            session.requireUnusedKey(given.get(), session.configuration());
            if (!force) {
                requireConfirmed(given.get());
            }
        }
        PublicKey key = given.orElseGet(() -> dryRun ? ClusterDirectory.placeholderKey() : generateNextKey(local));
        List<ReplicaInfo> replicas = change.currentConfig().replicas().stream()
                .map(one -> one.id() == id ? new ReplicaInfo(id, one.host(), one.port(), key) : one)
                .toList();
        if (dryRun) {
            change.check(replicas, change.currentConfig().parameters());
            return 0;
        }
        return change.apply(replicas, change.currentConfig().parameters());
    }

    /** {@code pbft init} and {@code pbft pack} leave a copy of each replica's directory on the operator's machine. */
    private void requireOwnDirectory(ReplicaFolder local, boolean force) {
        String problem;
        if (!Files.exists(local.key())) {
            problem = local.key() + " does not exist";
        } else if (force || StatusResult.query(clusterDirectory, id).status() != null) {
            return;
        } else if (!Files.isDirectory(local.journal())) {
            problem = "the replica has never run from " + local.path();
        } else if (status().isPresent()) {
            problem = "the replica is running, but not from " + local.path();
        } else {
            return;
        }
        throw CliException.usage("cannot generate the new key of replica " + id + " here: " + problem + ". Run '"
                + generateCommand() + "' on its machine, then repeat this command with --public-key");
    }

    private void requireConfirmed(PublicKey key) {
        Optional<HealthReport> status = status();
        if (status.isEmpty()) {
            throw CliException.failed("cannot confirm that replica " + id + " has the new private key, because it does"
                    + " not respond. Start it, or add --force if '" + generateCommand() + "' printed this key on its"
                    + " machine. Nothing was changed");
        }
        if (!status.get().nextKey().equals(key.toString())) {
            throw CliException.failed("replica " + id + " does not report this key as its next key, and would stop"
                    + " without it. Use the key that '" + generateCommand() + "' prints on its machine. Release 0.2.0"
                    + " does not report its next key: upgrade the replica or add --force. Nothing was changed");
        }
    }

    private Optional<HealthReport> status() {
        return session.probe(change.currentConfig()).stream()
                .filter(seen -> seen.id() == id)
                .findFirst()
                .map(ProbeResult::news);
    }

    private String generateCommand() {
        return "pbft key generate --dir D replica-" + id;
    }
}
