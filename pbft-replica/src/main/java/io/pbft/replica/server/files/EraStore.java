package io.pbft.replica.server.files;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.codec.Codec;
import io.pbft.replica.core.admin.ProofCorrection;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Internal: stores a replica's era transition proofs and the configuration of its newest era. Once that configuration
 * is written, the replica never returns to an earlier era, regardless of {@code cluster.json}.
 *
 * <pre>
 * era-N, eras-N      the proofs; see {@link ProofFiles}
 * cluster.era.json   the configuration of the newest era
 * </pre>
 */
public final class EraStore {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    /** The number of proofs that a replica holds in memory. A peer that missed more eras fetches them from the disk. */
    static final int RECENT_PROOFS = 128;

    private final ReplicaFolder directory;
    private final ProofFiles proofs;

    public EraStore(ReplicaFolder directory) {
        this.directory = directory;
        this.proofs = new ProofFiles(directory.path());
    }

    /**
     * Returns {@code file} or the stored configuration, whichever has the later era. Clients and administrators always
     * come from {@code file}.
     */
    public ClusterConfig newestConfig(ClusterConfig file) {
        if (!Files.exists(directory.eraCluster())) {
            return file;
        }
        ClusterConfig stored = ClusterConfig.read(directory.eraCluster(), new Ed25519());
        return stored.era().number() <= file.era().number()
                        || !stored.clusterId().equals(file.clusterId())
                ? file
                : new ClusterConfig(
                        file.clusterId(),
                        stored.replicas(),
                        file.clients(),
                        stored.parameters(),
                        file.administrators(),
                        stored.era());
    }

    /**
     * Returns the configuration with which the era of {@code cluster} started, or {@code cluster} if it is not stored.
     */
    public ClusterConfig configAtEraStart(ClusterConfig cluster) {
        if (!Files.exists(directory.eraCluster())) {
            return cluster;
        }
        ClusterConfig stored = ClusterConfig.read(directory.eraCluster(), new Ed25519());
        return stored.era().equals(cluster.era()) ? stored : cluster;
    }

    /** Durably moves this replica to the era that {@code proof} leads to. */
    public void storeEra(Link proof, ClusterConfig next) {
        DurableFile.write(proofs.singleProofFile(next.era().number()), Codec.encode(proof));
        DurableFile.write(directory.eraCluster(), next.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /** Durably moves this replica to a later era, whose proofs are already stored. */
    public void storeEra(ClusterConfig next) {
        DurableFile.write(directory.eraCluster(), next.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Replaces the proofs from {@code fromEra} on whose approvals differ from those in a checkpoint; see {@link ProofCorrection}.
     * A failure is only logged, because the replica does not need the approvals itself and the next start tries again.
     */
    public void correctProofs(List<StateView.Entry> systemEntries, long fromEra) {
        for (Link proof : ProofCorrection.replacements(systemEntries, fromEra, this::readIfIntact)) {
            long era = proof.plan().plan().era();
            try {
                proofs.replace(proof);
                LOG.warn(
                        "Corrected the transition proof of era {} in {}, whose approvals a faulty replica had altered",
                        era,
                        directory.path());
            } catch (StorageFailure e) {
                LOG.warn("Cannot correct the transition proof of era {}: {}", era, e.getMessage());
            }
        }
    }

    private Optional<Link> readIfIntact(long era) {
        try {
            return proofs.read(era);
        } catch (StorageFailure e) {
            LOG.warn("Cannot check the transition proof of era {}: {}", era, e.getMessage());
            return Optional.empty();
        }
    }

    /**
     * Returns the stored links of the last {@value #RECENT_PROOFS} eras in ascending order.
     *
     * @throws StorageFailure if a link cannot be read
     */
    public List<Link> recentProofs(long newest) {
        List<Link> eraProofs = new ArrayList<>();
        for (long number = Math.max(0, newest - RECENT_PROOFS) + 1; number <= newest; number++) {
            proofs.read(number).ifPresent(eraProofs::add);
        }
        return eraProofs;
    }

    /** Lazily reads the links after {@code era}, up to the first missing one. */
    public Iterable<Link> proofsAfter(long era, long newest) {
        return proofs.proofsAfter(era, newest);
    }

    /** Applies the stored links to {@code earlier} until it reaches {@code era} or a link is missing. */
    public ClusterConfig configInEra(ClusterConfig earlier, long era) {
        ClusterConfig found = earlier;
        for (Link proof : proofs.proofsAfter(earlier.era().number(), era)) {
            found = found.next(proof);
        }
        return found;
    }
}
