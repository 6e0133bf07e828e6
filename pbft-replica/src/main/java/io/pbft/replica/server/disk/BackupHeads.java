package io.pbft.replica.server.disk;

import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.core.replicated.StoredSuccessions;
import io.pbft.replica.server.KeptEras;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.util.List;

/** Collects the proofs that a backup carries from the data directory of a replica. */
public final class BackupHeads {
    private BackupHeads() {}

    /**
     * Builds the head of a backup of {@code state}.
     *
     * @param local the local {@code cluster.json}, which may be older than the replica's era
     */
    public static BackupFile.Head of(
            ReplicaFolder folder, ClusterConfig local, CheckpointCertificate stable, StateSnapshot state) {
        ClusterConfig cluster = folder.newest(local);
        long era = cluster.era().number();
        List<Link> links = consecutiveUpTo(era, new KeptEras(folder).links(era));
        if (links.isEmpty()) {
            return new BackupFile.Head(cluster, stable, state.size(), EraProofChain.Answer.NONE);
        }
        EraProofChain.Answer history = new EraProofChain.Answer(links, StoredSuccessions.read(state::systemEntry));
        if (stable.equals(cluster.era().base()) && Files.exists(folder.firstCluster())) {
            // The checkpoint that starts an era has no signatures in that era. The previous era signed it.
            ClusterConfig previous = folder.inEra(ClusterConfig.read(folder.firstCluster(), new Ed25519()), era - 1);
            BackupFile.Head signed =
                    new BackupFile.Head(previous, links.get(links.size() - 1).border(), state.size(), history);
            if (BackupFile.isCertified(signed)) {
                return signed;
            }
        }
        return new BackupFile.Head(cluster, stable, state.size(), history);
    }

    /** A replica lacks the links from before it joined, and a link is useless without the ones that follow it. */
    private static List<Link> consecutiveUpTo(long era, List<Link> links) {
        int first = links.size();
        while (first > 0 && links.get(first - 1).plan().plan().era() == era - (links.size() - first)) {
            first--;
        }
        return links.subList(first, links.size());
    }
}
