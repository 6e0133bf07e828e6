package io.pbft.cli.backup;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.cluster.KnownEras;
import java.util.List;
import java.util.Optional;

/**
 * Decides whether the checkpoint of a backup was signed by a trusted cluster, possibly in a different era.
 *
 * <p>If the configuration of the backup's era is known, or follows from a known one, a quorum of its replicas must have
 * signed. Otherwise only signers count that have the same key in a known configuration, and a quorum of that
 * configuration is required. For a backup that is older than {@code cluster.json}, f + 1 of its replicas suffice: one
 * of them is correct, and a correct replica signs only the state that it computed.
 *
 * <p>A forger chooses the era that a backup names. A configuration therefore vouches only for checkpoints up to the
 * known end of its era. Retired keys can still forge a backup of their own time, but not a later one.
 */
public final class BackupTrust {
    private BackupTrust() {}

    /**
     * Returns the configuration of the backup's era, if it is known or follows from a known one.
     *
     * @throws BackupFile.InvalidBackupException if the trusted replicas did not sign the checkpoint
     */
    public static Optional<ClusterConfig> requireTrusted(BackupFile.Header head, KnownEras trusted) {
        ClusterConfig trustedConfig = trusted.trustedConfig();
        BackupFile.requireSameCluster(head, trustedConfig);
        long era = head.cluster().era().number();
        long seq = head.checkpoint().seq();
        boolean older = era < trustedConfig.era().number();
        if (older && seq > trustedConfig.era().base().seq()) {
            throw new BackupFile.InvalidBackupException("it names era " + era + ", which ended before its checkpoint "
                    + seq + ". It may have been forged with retired keys");
        }
        KnownEras known = trusted.eligibleForSeq(seq);
        Optional<ClusterConfig> ofEra = known.findConfig(era, head.eraProofPages());
        if (ofEra.isPresent()) {
            BackupFile.requireCertified(head, ofEra.get());
            return ofEra;
        }
        // Verifies the signatures under the keys that the backup names. Only keys that are also trusted count below.
        BackupFile.requireCertified(head, head.cluster());
        if (older
                && countTrustedSigners(trustedConfig, head)
                        >= trustedConfig.quorum().weak()) {
            return Optional.empty();
        }
        for (ClusterConfig cluster : known.configs()) {
            if (isEraBase(cluster, head.checkpoint())
                    || countTrustedSigners(cluster, head) >= cluster.quorum().quorum()) {
                return Optional.empty();
            }
        }
        throw new BackupFile.InvalidBackupException("it was signed in era " + era + ", the configuration is from era "
                + trustedConfig.era().number() + ", and too few of the signers have the same key in both. Use the"
                + " cluster.json of era " + era + ", which commands that change the cluster retain as "
                + KnownEras.fileName(era));
    }

    /** A configuration names the state with which its era starts. */
    private static boolean isEraBase(ClusterConfig cluster, CheckpointCertificate checkpoint) {
        CheckpointCertificate base = cluster.era().base();
        return cluster.era().number() > 0
                && base.seq() == checkpoint.seq()
                && base.state().equals(checkpoint.state());
    }

    public static List<Integer> signers(BackupFile.Header head) {
        return head.checkpoint().proof().stream()
                .map(signed -> signed.statement().replica())
                .toList();
    }

    private static long countTrustedSigners(ClusterConfig trusted, BackupFile.Header head) {
        return signers(head).stream()
                .map(NodeId::replica)
                .filter(signer -> trusted.has(signer)
                        && trusted.key(signer).equals(head.cluster().key(signer)))
                .count();
    }
}
