package io.pbft.support.cluster;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Link;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The configurations of a cluster that the user trusts: a {@code cluster.json}, and the configurations of other eras
 * that commands and replicas have stored in the same directory. Signatures are verified with the keys of their era.
 *
 * @param trustedConfig the content of {@code cluster.json}
 * @param configs the configurations that are used to verify signatures
 */
public record KnownEras(
        ClusterConfig trustedConfig, List<ClusterConfig> configs, List<ReplicaFolder> replicaDirectories) {
    private static final Logger LOG = LoggerFactory.getLogger(KnownEras.class);
    private static final String ERA_FILE_PREFIX = "cluster.era-";

    /** Returns where the {@code cluster.json} of an era is retained after a newer one replaces it. */
    public static Path eraConfigFile(Path directory, long era) {
        return directory.resolve(fileName(era));
    }

    public static String fileName(long era) {
        return ERA_FILE_PREFIX + era + ".json";
    }

    public static KnownEras read(Path configFile) {
        return loadBeside(configFile, ClusterConfig.read(configFile, new Ed25519()));
    }

    public static KnownEras loadBeside(Path configFile, ClusterConfig config) {
        Path directory = configFile.toAbsolutePath().resolveSibling("");
        List<Path> files = list(directory, ERA_FILE_PREFIX + "*.json");
        List<ReplicaFolder> replicas = list(directory, "replica-*").stream()
                .filter(Files::isDirectory)
                .map(ReplicaFolder::new)
                .toList();
        Set<ClusterConfig> all = new LinkedHashSet<>(List.of(config));
        for (ReplicaFolder replica : replicas) {
            tryRead(() -> replica.newest(config)).ifPresent(all::add);
            if (Files.exists(replica.firstCluster())) {
                files.add(replica.firstCluster());
            }
        }
        for (Path file : files) {
            tryRead(() -> ClusterConfig.read(file, new Ed25519()))
                    .filter(stored -> stored.clusterId().equals(config.clusterId()))
                    .ifPresent(all::add);
        }
        return new KnownEras(config, List.copyOf(all), replicas);
    }

    /**
     * Returns the configurations that may vouch for a sequence number. One whose era is known to have ended before that
     * number is excluded, because its keys may have been retired and disclosed since.
     */
    public KnownEras eligibleForSeq(long seq) {
        long earliest = configs.stream()
                .filter(known -> known.era().base().seq() < seq)
                .mapToLong(known -> known.era().number())
                .max()
                .orElse(0);
        List<ClusterConfig> eligible = configs.stream()
                .filter(known -> known.era().number() >= earliest)
                .toList();
        return new KnownEras(trustedConfig, eligible, replicaDirectories);
    }

    /**
     * Returns the configuration of {@code era}, if it is stored here or follows from an earlier one.
     *
     * @param history untrusted era transition proofs, which are verified before they are used. They are iterated once
     */
    public Optional<ClusterConfig> findConfig(long era, Iterable<EraProofChain.ProofResponse> history) {
        List<ClusterConfig> starts = new ArrayList<>();
        for (ClusterConfig known : configs.stream()
                .filter(known -> known.era().number() <= era)
                .sorted(Comparator.comparingLong(known -> era - known.era().number()))
                .toList()) {
            ClusterConfig reached = followLocalProofs(known, era);
            if (reached.era().number() == era) {
                return Optional.of(reached);
            }
            starts.add(reached);
        }
        for (EraProofChain.ProofResponse page : history) {
            List<Link> proofs = page.proofs().stream()
                    .filter(proof -> proof.plan().plan().era() <= era)
                    .toList();
            EraProofChain.ProofResponse upToEra = new EraProofChain.ProofResponse(proofs, page.adminKeyChanges());
            // Starting points that have converged are followed only once.
            Map<List<Object>, ClusterConfig> distinct = new LinkedHashMap<>();
            for (ClusterConfig start : starts) {
                ClusterConfig reached =
                        EraProofChain.verifyChain(start, upToEra, new Ed25519()).provenConfig();
                if (reached.era().number() == era) {
                    return Optional.of(reached);
                }
                distinct.putIfAbsent(List.of(reached.era().id(), reached.administrators()), reached);
            }
            starts = List.copyOf(distinct.values());
        }
        return Optional.empty();
    }

    private ClusterConfig followLocalProofs(ClusterConfig from, long era) {
        ClusterConfig reached = from;
        for (ReplicaFolder replica : replicaDirectories) {
            ClusterConfig before = reached;
            reached = tryRead(() -> replica.inEra(before, era)).orElse(before);
        }
        return reached;
    }

    private static Optional<ClusterConfig> tryRead(Supplier<ClusterConfig> reading) {
        try {
            return Optional.of(reading.get());
        } catch (ConfigException | StorageFailure e) {
            LOG.warn("Skipping an unreadable file: {}", e.getMessage());
            return Optional.empty();
        }
    }

    private static List<Path> list(Path directory, String pattern) {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, pattern)) {
            files.forEach(found::add);
        } catch (IOException e) {
            LOG.debug("Cannot list {}", directory, e);
        }
        return found;
    }
}
