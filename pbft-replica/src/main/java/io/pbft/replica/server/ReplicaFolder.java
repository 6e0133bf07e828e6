package io.pbft.replica.server;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.EraStore;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;
import org.slf4j.LoggerFactory;

/**
 * A replica's data directory, which is {@code replica-I} next to {@code cluster.json}.
 *
 * <pre>
 * key.pem             the private key, mode 0600
 * never-started       marker that exists from the creation of the directory until the first start
 * joins               the host and port of a joining replica, until it is a member
 * ready               marker that a joining replica has reported that it has the state
 * journal/            the write-ahead log of the replica's promises
 * journal/incomplete  marker that the journal lacks votes, until a start with --rejoin
 * journal/identity    the inode and birth time of journal.mark, which reveal a copy of the directory
 * journal.mark        the identity of the journal and a lower bound for its length
 * state/              the replicated state and its checkpoints
 * state.damaged       marker that the state is corrupt and not yet quarantined
 * *.aside             quarantined data
 * rejoining           marker, duplicated in journal/, from a start with --rejoin until the replica may vote
 * ledger/             the history of all batches, if the cluster has a ledger
 * terms               the execution parameters
 * cluster.last.json   the last cluster.json that all replicas agreed on
 * cluster.first.json  the initial configuration, if the replicated state defines the clients
 * cluster.started.json  the last cluster.json that matched the state, which reveals an edit of the clients
 * cluster.era.json    the configuration of the newest era, after a reconfiguration
 * era-N, eras-N       the transition proofs, served to nodes that were offline
 * key.next.pem        the private key for the next era
 * service             the name and versions of the service, if it is versioned
 * java-release        the feature release of Java, while a user's service is active
 * kept-jars/          a copy of each pinned jar, for audits
 * evidence/           proofs that other replicas misbehaved
 * admin.json          the process ID and loopback admin port, while the replica runs
 * divergence.txt      the differing call and keys, while the outcome of a batch has no quorum
 * </pre>
 */
public record ReplicaFolder(Path path) {
    /** Returns the data directory of replica {@code id} of the cluster in {@code directory}. */
    public static ReplicaFolder of(Path directory, int id) {
        return new ReplicaFolder(directory.resolve("replica-" + id));
    }

    public Path key() {
        return path.resolve("key.pem");
    }

    public Path journal() {
        return path.resolve("journal");
    }

    public Path state() {
        return path.resolve("state");
    }

    public Path ledger() {
        return path.resolve("ledger");
    }

    public Path rejoining() {
        return path.resolve("rejoining");
    }

    /** Returns the file that stores the execution parameters. */
    public Path terms() {
        return path.resolve("terms");
    }

    /** Returns the copy of the last {@code cluster.json} that all replicas agreed on. */
    public Path lastCluster() {
        return path.resolve("cluster.last.json");
    }

    /**
     * Returns the copy of the initial {@code cluster.json}, which is kept if the replicated state defines the clients.
     */
    public Path firstCluster() {
        return path.resolve("cluster.first.json");
    }

    /** Returns the file with the configuration of the newest era. */
    public Path eraCluster() {
        return path.resolve("cluster.era.json");
    }

    /** Returns {@code file} or the configuration stored in this directory, whichever has the later era. */
    public ClusterConfig newest(ClusterConfig file) {
        return new EraStore(this).newestConfig(file);
    }

    /**
     * Returns the configuration of {@code era}, derived from {@code earlier} and the transition proofs in this
     * directory. If a proof is missing, returns the latest configuration that can be derived.
     *
     * @throws io.pbft.checkpoint.StorageFailure if a proof cannot be read
     */
    public ClusterConfig inEra(ClusterConfig earlier, long era) {
        return new EraStore(this).configInEra(earlier, era);
    }

    /** Returns the file with the replica's private key for the next era. */
    public Path nextKey() {
        return path.resolve("key.next.pem");
    }

    /** Returns the file that records which service last ran in this directory. */
    public Path service() {
        return path.resolve("service");
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path keptJars() {
        return path.resolve("kept-jars");
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path javaRelease() {
        return path.resolve("java-release");
    }

    public Path evidence() {
        return path.resolve("evidence");
    }

    public Path admin() {
        return path.resolve("admin.json");
    }

    /** Returns the file that names the differing call and keys while the outcome of a batch has no quorum. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path divergence() {
        return path.resolve("divergence.txt");
    }

    /**
     * Marks the replica as never started, which allows it to start with an empty journal. Call this only when you
     * create the directory with a new key for a new cluster. Marking a replica that has lost its journal allows it to
     * contradict its votes. If the journal exists, the call logs a warning and has no effect.
     *
     * @throws io.pbft.checkpoint.StorageFailure if the marker cannot be written
     */
    public void markNew() {
        if (SegmentJournal.exists(path)) {
            LoggerFactory.getLogger(ReplicaFolder.class)
                    .warn(
                            "Ignoring markNew, because the replica in {} has already run. Remove this call, because"
                                    + " after the loss of the disk it would let the replica contradict its votes",
                            path);
            return;
        }
        DurableFile.createMarker(neverStartedMarker());
    }

    /**
     * Stores the initial clients and administrators. Call this when you create the directory for a cluster with
     * administrators, because {@code cluster.json} may change before the replica first starts.
     *
     * @throws io.pbft.checkpoint.StorageFailure if the file cannot be written
     */
    public void keepFirstCluster(ClusterConfig cluster) {
        DurableFile.write(firstCluster(), cluster.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Marks the replica as not yet a member and stores its address. Call this when you create the directory for a
     * replica that administrators will add.
     *
     * @param address the host and port, such as {@code 10.0.0.5:7000}
     * @throws io.pbft.checkpoint.StorageFailure if the file cannot be written
     */
    public void markJoining(String address) {
        DurableFile.write(joiningMarker(), (address + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns the address of a joining replica, or empty if the replica is not joining.
     *
     * @throws ConfigException if the address cannot be read
     */
    public Optional<InetSocketAddress> joinsAt() {
        if (!Files.exists(joiningMarker())) {
            return Optional.empty();
        }
        try {
            return Optional.of(Addresses.parse(Files.readString(joiningMarker()).strip()));
        } catch (IOException | IllegalArgumentException e) {
            throw new ConfigException(
                    joiningMarker().toString(),
                    "",
                    "expected the replica's host and port, such as 10.0.0.5:7000: " + e);
        }
    }

    /** Removes the joining markers, because the replica has become a member or will no longer join. */
    public void setJoined() {
        DurableFile.delete(joiningMarker());
        DurableFile.delete(readyMarker());
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path neverStartedMarker() {
        return path.resolve("never-started");
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path joiningMarker() {
        return path.resolve("joins");
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Path readyMarker() {
        return path.resolve("ready");
    }
}
