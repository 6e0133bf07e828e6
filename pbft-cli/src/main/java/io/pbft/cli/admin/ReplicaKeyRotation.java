package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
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
    private final Reconfiguration reconfiguration;
    private final int replicaId;

    ReplicaKeyRotation(ClusterDirectory clusterDirectory, AdminSession session, int replicaId, PrintWriter err) {
        this.clusterDirectory = clusterDirectory;
        this.session = session;
        this.reconfiguration = session.reconfiguration(err);
        this.replicaId = replicaId;
    }

    /**
     * Generates the next key with the passphrase of the current one. Never replaces an existing next key, because a rotation
     * to it may already be in flight.
     */
    static PublicKey generateNextKey(ReplicaFolder replica) {
        if (!Files.exists(replica.nextKey())) {
            KeyFiles.writePrivate(
                    replica.nextKey(), Ed25519.newPrivateKey(new SecureRandom()), KeyFiles.passphraseOf(replica.key()));
            if (Files.isDirectory(replica.state()) && belongsToRoot(replica.nextKey())) {
                DurableFile.copyOwner(replica.state(), replica.nextKey());
            }
        }
        return KeyRotation.readNextKey(replica.key(), replica.nextKey());
    }

    private static boolean belongsToRoot(Path file) {
        try {
            return Files.getAttribute(file, "unix:uid").equals(0);
        } catch (IOException e) {
            throw CliException.usage("cannot read the owner of " + file + ": " + Phrases.describeFileError(e), e);
        }
    }

    /**
     * @param suppliedKey the key that the replica's machine generated; if empty, the key is generated here
     * @return the number of the resulting configuration, or 0 for a dry run
     */
    long rotate(Optional<PublicKey> suppliedKey, boolean force, boolean dryRun) {
        ReplicaInfo current = requireMember();
        if (suppliedKey.equals(Optional.of(current.publicKey()))) {
            // A repeated command: the earlier attempt took effect.
            return dryRun ? 0 : session.readRegistry().configurationNumber();
        }
        ReplicaFolder local = ReplicaFolder.of(clusterDirectory.path(), replicaId);
        if (suppliedKey.isEmpty()) {
            requireRunsFromHere(local, force);
            requireNoNewPassphrase(local);
        } else {
            session.requireUnusedKey(suppliedKey.get(), session.readRegistry());
            if (!force) {
                requireReplicaHasKey(suppliedKey.get());
            }
        }
        PublicKey key =
                suppliedKey.orElseGet(() -> dryRun ? ClusterDirectory.placeholderKey() : generateNextKey(local));
        if (suppliedKey.isEmpty()
                && !dryRun
                && !force
                && KeyFiles.passphraseOf(local.nextKey()).isPresent()) {
            requireReplicaHasKey(key);
        }
        List<ReplicaInfo> replicas = reconfiguration.currentConfig().replicas().stream()
                .map(member -> member.id() == replicaId
                        ? new ReplicaInfo(replicaId, member.host(), member.port(), key)
                        : member)
                .toList();
        if (dryRun) {
            reconfiguration.dryRun(replicas, reconfiguration.currentConfig().parameters());
            return 0;
        }
        return reconfiguration.applyAndAwaitEra(
                replicas, reconfiguration.currentConfig().parameters());
    }

    private ReplicaInfo requireMember() {
        return reconfiguration
                .currentConfig()
                .replica(replicaId)
                .orElseThrow(() -> CliException.usage("there is no replica " + replicaId + "; expected "
                        + ClusterDirectory.formatReplicaIds(reconfiguration.currentConfig())));
    }

    /** {@code pbft init} and {@code pbft pack} leave a copy of each replica's directory on the operator's machine. */
    private void requireRunsFromHere(ReplicaFolder local, boolean force) {
        String problem;
        if (!Files.exists(local.key())) {
            problem = local.key() + " does not exist";
        } else if (force || StatusResult.query(clusterDirectory, replicaId).status() != null) {
            return;
        } else if (!Files.isDirectory(local.journal())) {
            problem = "the replica has never run from " + local.path();
        } else if (probeHealth().isPresent()) {
            problem = "the replica is running, but not from " + local.path();
        } else {
            return;
        }
        throw CliException.usage("cannot generate the new key of replica " + replicaId + " here: " + problem + ". Run '"
                + keyGenerateCommandLine() + "' on its machine, then repeat this command with --public-key");
    }

    /** The command's passphrase may be only the administrator's, and a next key is never replaced once it exists. */
    private void requireNoNewPassphrase(ReplicaFolder local) {
        if (!Files.exists(local.nextKey())
                && KeyFiles.passphraseOf(local.key()).isEmpty()
                && ProcessPassphrase.get().isPresent()) {
            throw CliException.usage("cannot rotate " + local.key() + ", because it is not encrypted, so the replica"
                    + " may lack the passphrase of the new key. Run '" + keyGenerateCommandLine() + "', with a"
                    + " passphrase only if the replica has it, and repeat this command. Nothing was changed");
        }
    }

    void requireReplicaHasKey(PublicKey key) {
        requireMember();
        Optional<HealthReport> status = probeHealth();
        if (status.isEmpty()) {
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
                            + "' prints on its machine. If that key is encrypted, the replica must run with"
                            + " its passphrase. Nothing was changed");
        }
    }

    private Optional<HealthReport> probeHealth() {
        return session.probe(reconfiguration.currentConfig()).stream()
                .filter(probe -> probe.id() == replicaId)
                .findFirst()
                .map(ProbeResult::report);
    }

    private String keyGenerateCommandLine() {
        return "pbft key generate --dir D replica-" + replicaId;
    }
}
