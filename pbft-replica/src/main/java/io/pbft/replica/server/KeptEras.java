package io.pbft.replica.server;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.codec.Codec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Internal: stores a replica's era transition proofs and the configuration of its newest era. Once that configuration
 * is written, the replica never returns to an earlier era, regardless of {@code cluster.json}.
 *
 * <pre>
 * era-N              the {@link Link} from era N - 1 to era N, in wire format
 * cluster.era.json   the configuration of the newest era
 * </pre>
 */
public final class KeptEras {
    private final ReplicaFolder folder;

    public KeptEras(ReplicaFolder folder) {
        this.folder = folder;
    }

    /**
     * Returns {@code file} or the stored configuration, whichever has the later era. Clients and administrators always
     * come from {@code file}.
     */
    public ClusterConfig newest(ClusterConfig file) {
        if (!Files.exists(folder.eraCluster())) {
            return file;
        }
        ClusterConfig kept = ClusterConfig.read(folder.eraCluster(), new Ed25519());
        return kept.era().number() <= file.era().number() || !kept.clusterId().equals(file.clusterId())
                ? file
                : new ClusterConfig(
                        file.clusterId(),
                        kept.replicas(),
                        file.clients(),
                        kept.parameters(),
                        file.administrators(),
                        kept.era());
    }

    /**
     * Returns the configuration with which the era of {@code cluster} started, or {@code cluster} if it is not stored.
     */
    public ClusterConfig begun(ClusterConfig cluster) {
        if (!Files.exists(folder.eraCluster())) {
            return cluster;
        }
        ClusterConfig kept = ClusterConfig.read(folder.eraCluster(), new Ed25519());
        return kept.era().equals(cluster.era()) ? kept : cluster;
    }

    /** Durably moves this replica to the era that {@code link} leads to. */
    public void keep(Link link, ClusterConfig next) {
        // Peers also store the link, so it is harmless if a crash loses only that file.
        DurableFile.write(
                folder.link(next.era().number()),
                Codec.encode(link),
                folder.eraCluster(),
                next.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns all stored links in ascending order.
     *
     * @throws StorageFailure if a link cannot be read
     */
    public List<Link> links(long newest) {
        List<Link> links = new ArrayList<>();
        for (long number = 1; number <= newest; number++) {
            link(number).ifPresent(links::add);
        }
        return links;
    }

    /** Lazily reads the links after {@code era}, up to the first missing one. */
    public Iterable<Link> linksBehind(long era, long newest) {
        return () -> Stream.iterate(era + 1, number -> number <= newest, number -> number + 1)
                .map(this::link)
                .takeWhile(Optional::isPresent)
                .map(Optional::get)
                .iterator();
    }

    private Optional<Link> link(long number) {
        Path file = folder.link(number);
        try {
            return Files.exists(file) && Codec.decode(Bytes.wrap(Files.readAllBytes(file))) instanceof Link link
                    ? Optional.of(link)
                    : Optional.empty();
        } catch (IOException | MalformedMessage e) {
            throw new StorageFailure(
                    file + " cannot be read: " + e.getMessage()
                            + "; copy it from another replica's data directory, or delete it. It is"
                            + " only served to nodes that missed this era change",
                    e);
        }
    }

    /** Applies the stored links to {@code earlier} until it reaches {@code era} or a link is missing. */
    ClusterConfig inEra(ClusterConfig earlier, long era) {
        ClusterConfig found = earlier;
        while (found.era().number() < era) {
            Optional<Link> link = link(found.era().number() + 1);
            if (link.isEmpty()) {
                return found;
            }
            found = found.next(link.get());
        }
        return found;
    }
}
