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
 * The eras that a replica has come through, in its folder: how each led to the next, and the configuration of the
 * newest. Once that is written the replica belongs to that era, whatever {@code cluster.json} says: it never goes back.
 *
 * <pre>
 *   era-N              the {@link Link} from era N - 1 to era N, as it travels
 *   cluster.era.json   the configuration of the newest era
 * </pre>
 */
public final class KeptEras {
    private final ReplicaFolder folder;

    public KeptEras(ReplicaFolder folder) {
        this.folder = folder;
    }

    /** Of {@code file} and what is kept the one of the later era. Clients and administrators are those of {@code file}. */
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

    /** What the era of {@code cluster} began with, as far as it is known here; otherwise {@code cluster} has it. */
    public ClusterConfig begun(ClusterConfig cluster) {
        if (!Files.exists(folder.eraCluster())) {
            return cluster;
        }
        ClusterConfig kept = ClusterConfig.read(folder.eraCluster(), new Ed25519());
        return kept.era().equals(cluster.era()) ? kept : cluster;
    }

    /** From the return on this replica belongs to the era that {@code link} leads to. */
    public void keep(Link link, ClusterConfig next) {
        // Others have the link too: what a crash may take from here is missed by nobody.
        DurableFile.write(
                folder.link(next.era().number()),
                Codec.encode(link),
                folder.eraCluster(),
                next.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * All links that are here, in ascending order.
     *
     * @throws StorageFailure when one cannot be read
     */
    public List<Link> links(long newest) {
        List<Link> links = new ArrayList<>();
        for (long number = 1; number <= newest; number++) {
            link(number).ifPresent(links::add);
        }
        return links;
    }

    /** Those behind {@code era} up to the first that is missing, each read when it is asked for. */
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
                            + "; copy it from the folder of another replica, or delete it: it is there for replicas"
                            + " that were away",
                    e);
        }
    }

    /** The cluster in {@code era}, or as near to it as the links that follow after {@code earlier} lead here. */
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
