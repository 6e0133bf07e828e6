package io.pbft.replica.server;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.wire.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A replica's own folder, {@code replica-I} beside {@code cluster.json}, and what lies in it.
 *
 * <pre>
 *   key.pem       the private key, mode 0600
 *   never-started there from the making of the folder until the first start
 *   joins         of one that is to join: its host and port, until it is a member
 *   ready         beside it, once it has said that it has the state
 *   journal/      what it promised
 *   journal.mark  which journal that is, and up to where it is there at least
 *   state/        the replicated state with its checkpoints
 *   state.damaged there when the state was found damaged, until it is put aside
 *   *.aside       what was damaged and taken out of use
 *   rejoining     there, and in journal/ as well, from a start with --rejoin until it may vote again
 *   terms         what it executes under
 *   cluster.last.json  the cluster.json that all replicas knew last
 *   cluster.first.json  the one that the cluster was made with, where the state says who the clients are
 *   cluster.era.json  the configuration of the newest era, once members or parameters have changed
 *   era-N         how the era before led to era N, for replicas that were away
 *   key.next.pem  the private key that it has from the next era on
 *   service       the name and versions of the service that it runs, where that says so
 *   evidence/     proofs that another replica lied
 *   admin.json    while it runs: {"pid", "port"} of its loopback endpoint
 * </pre>
 */
public record ReplicaFolder(Path path) {
    /** The folder of replica {@code id} of the cluster in {@code directory}. */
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

    public Path rejoining() {
        return path.resolve("rejoining");
    }

    /** What it executes under: {@link io.pbft.replica.server.config.TermsFile}. */
    public Path terms() {
        return path.resolve("terms");
    }

    /** The {@code cluster.json} that all replicas knew last. */
    public Path lastCluster() {
        return path.resolve("cluster.last.json");
    }

    /** The {@code cluster.json} that the cluster was made with, where the replicated state says who the clients are. */
    public Path firstCluster() {
        return path.resolve("cluster.first.json");
    }

    /** The configuration of the newest era, once there was more than one: {@link KeptEras}. */
    public Path eraCluster() {
        return path.resolve("cluster.era.json");
    }

    /** Of a {@code cluster.json} and what this replica has come to since, the one of the later era. */
    public ClusterConfig newest(ClusterConfig file) {
        return new KeptEras(this).newest(file);
    }

    /**
     * The cluster as it was in {@code era}, or as near to it as the links in this folder lead from {@code earlier}.
     *
     * @throws io.pbft.checkpoint.StorageFailure when one cannot be read
     */
    public ClusterConfig inEra(ClusterConfig earlier, long era) {
        return new KeptEras(this).inEra(earlier, era);
    }

    /** How the era before led to this one. */
    Path link(long era) {
        return path.resolve("era-" + era);
    }

    /** The private key that this replica has from the next era on. */
    public Path nextKey() {
        return path.resolve("key.next.pem");
    }

    /** Which service ran there last: {@link io.pbft.replica.server.config.KeptService}. */
    public Path service() {
        return path.resolve("service");
    }

    public Path evidence() {
        return path.resolve("evidence");
    }

    public Path admin() {
        return path.resolve("admin.json");
    }

    /**
     * Says that the replica of this folder never ran, so that it may begin with nothing. For whoever makes the folder,
     * with a new key, for a new cluster: what says so of a replica that ran makes it forget what it promised.
     *
     * @throws io.pbft.checkpoint.StorageFailure when it cannot be written
     */
    public void markNew() {
        DurableFile.make(neverStarted());
    }

    /**
     * Remembers who the clients and administrators are that the cluster begins with. For whoever makes the folder of a
     * cluster with administrators: {@code cluster.json} may have changed when this replica starts first.
     *
     * @throws io.pbft.checkpoint.StorageFailure when it cannot be written
     */
    public void keepFirstCluster(ClusterConfig cluster) {
        DurableFile.write(firstCluster(), cluster.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Says that the replica of this folder is no member yet, and where the others will find it. For whoever makes the folder of a
     * replica that administrators add.
     *
     * @param address its host and port, such as {@code 10.0.0.5:7000}
     * @throws io.pbft.checkpoint.StorageFailure when it cannot be written
     */
    public void markJoining(String address) {
        DurableFile.write(joins(), (address + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Where the others will find it, of one that is to join.
     *
     * @throws ConfigException when that cannot be read
     */
    public Optional<InetSocketAddress> joinsAt() {
        if (!Files.exists(joins())) {
            return Optional.empty();
        }
        try {
            return Optional.of(Addresses.parse(Files.readString(joins()).strip()));
        } catch (IOException | IllegalArgumentException e) {
            throw new ConfigException(
                    joins().toString(), "", "expected the replica's host and port, such as 10.0.0.5:7000: " + e);
        }
    }

    /** It says, or has said, that it has the state: from then on it may become a member. */
    public void setReady() {
        DurableFile.make(ready());
    }

    /**
     * Whether it became a member without ever having been ready, as far as is known here. Nobody does: so this folder is a
     * copy from before, and the replica may have voted with another one.
     */
    public boolean hasForgottenToJoin() {
        return Files.exists(joins()) && !Files.exists(ready());
    }

    /** It is a member now, or is not to be one after all. */
    public void setJoined() {
        DurableFile.delete(joins());
        DurableFile.delete(ready());
    }

    public boolean isNew() {
        return Files.exists(neverStarted());
    }

    public void setStarted() {
        DurableFile.delete(neverStarted());
    }

    public boolean isStateDamaged() {
        return Files.exists(stateDamaged());
    }

    public void setStateDamaged(boolean damaged) {
        if (damaged) {
            DurableFile.make(stateDamaged());
        } else {
            DurableFile.delete(stateDamaged());
        }
    }

    private Path neverStarted() {
        return path.resolve("never-started");
    }

    private Path joins() {
        return path.resolve("joins");
    }

    private Path ready() {
        return path.resolve("ready");
    }

    private Path stateDamaged() {
        return path.resolve("state.damaged");
    }

    /** @throws ConfigException when it is not a folder */
    public void requireFolder() {
        if (!Files.isDirectory(path)) {
            throw new ConfigException(
                    path.toString(),
                    "",
                    Files.exists(path)
                            ? "expected a replica's folder, found a file"
                            : "no such folder; make it with: pbft init, or copy it from where that was run");
        }
    }

    /** Makes a folder where there is none. */
    public static Path made(Path folder) {
        try {
            return Files.createDirectories(folder);
        } catch (IOException e) {
            throw new ConfigException(folder.toString(), "", "cannot make this folder: " + e);
        }
    }
}
