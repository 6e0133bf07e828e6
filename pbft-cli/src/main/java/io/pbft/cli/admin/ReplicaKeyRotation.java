package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;

/**
 * Rotates a replica's key. The replica switches to {@code key.next.pem} when the next era begins and stops if that file
 * does not hold the registered key, so the replica must first confirm that it can open the key.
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
     * @param suppliedKey the key that the replica's machine generated; if empty, the key is generated here
     * @return the number of the resulting configuration, or 0 for a dry run
     */
    long rotate(Optional<PublicKey> suppliedKey, boolean force, boolean dryRun) {
        ReplicaInfo current = requireMember();
        if (suppliedKey.equals(Optional.of(current.publicKey()))) {
            // A repeated command: the earlier attempt took effect.
            return dryRun ? 0 : session.readRegistry().configurationNumber();
        }
        if (suppliedKey.isPresent()) {
            session.requireUnusedKey(suppliedKey.get(), session.readRegistry());
            if (!force) {
                requireReplicaHasKey(suppliedKey.get());
            }
        }
        PublicKey key = suppliedKey.orElseGet(() -> prepareLocalKey(force, dryRun));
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

    /** Returns the public half of the next key, which it generates in the replica's directory if necessary. */
    private PublicKey prepareLocalKey(boolean force, boolean dryRun) {
        ReplicaFolder local = ReplicaFolder.of(clusterDirectory.path(), replicaId);
        requireRunsFromHere(local, force);
        KeyReplacement replacement = KeyReplacement.of(local);
        replacement.requireNoNewPassphrase("Run '" + keyGenerateCommandLine()
                + "', with a passphrase only if the replica has it, and repeat this command");
        if (dryRun) {
            return ClusterDirectory.placeholderKey();
        }
        PublicKey key = replacement.prepare();
        if (!force) {
            Optional<HealthReport> report = probeHealth();
            // A stopped replica can open a plain key, because that file is as accessible as its current key.
            if (report.isPresent() || KeyFiles.passphraseOf(replacement.next()).isPresent()) {
                requireReported(key, report);
            }
        }
        return key;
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

    void requireReplicaHasKey(PublicKey key) {
        requireMember();
        requireReported(key, probeHealth());
    }

    private void requireReported(PublicKey key, Optional<HealthReport> status) {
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
                            + "' prints on its machine. The replica's user must be able to read key.next.pem. If that"
                            + " key is encrypted, the replica must run with its passphrase. If the replica is faulty,"
                            + " add --force. Nothing was changed");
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
