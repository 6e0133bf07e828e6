package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Failures;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.RejoinMarker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A file with everything that a host needs to run a replica: {@code cluster.json}, the replica ID and the private key.
 *
 * <p>A new pack marks its replica as never started. If a host lost its disk and trusted that mark again, the replica
 * could vote twice. Unpacking therefore clears the mark first, and a replica that is unpacked from the same file again
 * starts only with {@code --rejoin}.
 */
public final class ReplicaPack {
    private static final ObjectMapper JSON = new ObjectMapper();

    private ReplicaPack() {}

    /** Writes the pack of a replica that has never run. */
    static void write(Path file, ClusterDirectory folder, ClusterConfig cluster, int id) {
        ReplicaFolder own = ReplicaFolder.of(folder.path(), id);
        if (!Files.exists(own.path().resolve("never-started"))) {
            throw CliException.usage("replica " + id + " has already run in " + own.path()
                    + ", which contains its journal. A pack is only for a new replica. Stop the replica and"
                    + " move its whole directory instead");
        }
        try {
            save(file, content(own, cluster, id).put("neverStarted", true), StandardOpenOption.CREATE_NEW);
        } catch (FileAlreadyExistsException e) {
            throw CliException.usage(file + " exists and is not overwritten; move it away first", e);
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + e, e);
        }
    }

    /** Returns a pack that is already marked as used, and therefore safe to mount read-only at every start. */
    static String reusable(ClusterDirectory folder, ClusterConfig cluster, int id) {
        return content(ReplicaFolder.of(folder.path(), id), cluster, id).toString();
    }

    private static ObjectNode content(ReplicaFolder own, ClusterConfig cluster, int id) {
        ObjectNode pack = JSON.createObjectNode();
        pack.put("replica", id).put("neverStarted", false);
        pack.put("privateKey", KeyFiles.privatePem(KeyFiles.readPrivate(own.key())));
        pack.put("cluster", cluster.toJson());
        own.joinsAt().ifPresent(joins -> pack.put("joins", address(joins)));
        if (Files.exists(own.firstCluster())) {
            pack.put(
                    "firstCluster",
                    ClusterConfig.read(own.firstCluster(), new Ed25519()).toJson());
        }
        return pack;
    }

    static String address(InetSocketAddress joins) {
        return Addresses.format(joins);
    }

    /** Unpacks the replica into the cluster directory unless it already exists there, and returns its ID. */
    public static int unpackIfAbsent(Path file, ClusterDirectory folder) {
        if (!Files.exists(file)) {
            throw CliException.usage("--pack: there is no " + file + " and no cluster in " + folder.path()
                    + ". Run 'pbft pack --dir D --id I' on the machine that created the cluster, and copy the"
                    + " pack here");
        }
        try {
            JsonNode pack = read(file);
            int id = pack.get("replica").intValue();
            if (folder.hasConfig() && Files.exists(folder.replica(id))) {
                return id;
            }
            ClusterConfig cluster = cluster(file, pack, "cluster");
            if (folder.hasConfig()) {
                requireCompatible(file, cluster, folder);
            }
            // Packs from older builds contain only one configuration.
            ClusterConfig first = pack.has("firstCluster") ? cluster(file, pack, "firstCluster") : cluster;
            if (PublicPack.isPublic(pack)) {
                PublicPack.requireGeneratedHere(file, pack, folder.path());
                writeReplicaFiles(folder, cluster, id, pack, ReplicaFolder::markNew, first);
                return id;
            }
            boolean fresh = pack.path("neverStarted").asBoolean();
            if (fresh) {
                Path next = file.resolveSibling(file.getFileName() + ".new");
                save(next, ((ObjectNode) pack).put("neverStarted", false), StandardOpenOption.CREATE);
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
            }
            writeReplicaFiles(folder, cluster, id, pack, fresh ? ReplicaFolder::markNew : own -> {}, first);
            return id;
        } catch (IOException e) {
            throw CliException.usage(
                    "--pack: cannot unpack " + file + ": " + e
                            + ". The file and its directory must be writable, so that the pack can be marked"
                            + " as used",
                    e);
        }
    }

    /**
     * Unpacks a {@linkplain #reusable reusable} pack into a directory without a cluster, and returns the replica's ID.
     *
     * @param firstStart whether the replica has never run. Otherwise it rejoins
     */
    static int provision(Path file, ClusterDirectory folder, boolean firstStart) {
        try {
            JsonNode pack = read(file);
            int id = pack.get("replica").intValue();
            if (PublicPack.isPublic(pack) || pack.path("neverStarted").asBoolean()) {
                throw CliException.usage("--pack: " + file + " needs no provisioning. Pass it to: pbft replica --pack");
            }
            if (folder.hasConfig() || Files.exists(folder.replica(id))) {
                throw CliException.usage("cannot provision replica " + id + " because " + folder.path()
                        + " already contains data. Nothing was changed. If the data is unusable, replace the volume"
                        + " and run: pbft provision --rejoin");
            }
            ClusterConfig cluster = cluster(file, pack, "cluster");
            ClusterConfig first = pack.has("firstCluster") ? cluster(file, pack, "firstCluster") : cluster;
            writeReplicaFiles(
                    folder,
                    cluster,
                    id,
                    pack,
                    firstStart ? ReplicaFolder::markNew : own -> new RejoinMarker(own).set(),
                    first);
            return id;
        } catch (IOException e) {
            throw CliException.usage("cannot unpack " + file + " into " + folder.path() + ": " + Failures.reason(e), e);
        }
    }

    private static JsonNode read(Path file) throws IOException {
        JsonNode pack = JSON.readTree(Files.readAllBytes(file));
        if (!pack.path("replica").isInt()
                || !(pack.path("privateKey").isTextual() || PublicPack.isPublic(pack))
                || !pack.path("cluster").isTextual()) {
            throw CliException.usage("--pack: " + file + " is not a pack. Create one with: pbft pack --dir D --id I");
        }
        return pack;
    }

    /** Replicas in one directory share its {@code cluster.json}, which a later pack must not replace. */
    private static void requireCompatible(Path file, ClusterConfig packed, ClusterDirectory folder) {
        ClusterConfig present = folder.read();
        if (!present.clusterId().equals(packed.clusterId())) {
            throw CliException.usage("Cannot unpack " + file + ": it belongs to a different cluster than "
                    + folder.configFile() + ". Use a separate --dir for each cluster.");
        }
        if (present.era().number() < packed.era().number()) {
            throw CliException.usage("Cannot unpack " + file + ": it is from era "
                    + packed.era().number() + ", but "
                    + folder.configFile() + " is from era " + present.era().number()
                    + ". Copy the current cluster.json there, or use a separate --dir for this replica.");
        }
    }

    private static ClusterConfig cluster(Path file, JsonNode pack, String field) {
        byte[] json = pack.get(field).asText().getBytes(StandardCharsets.UTF_8);
        return ClusterConfig.parse(file + " (" + field + ")", json, new Ed25519());
    }

    private static void writeReplicaFiles(
            ClusterDirectory folder,
            ClusterConfig cluster,
            int id,
            JsonNode pack,
            Consumer<ReplicaFolder> mark,
            ClusterConfig first)
            throws IOException {
        Files.createDirectories(folder.path());
        Files.createDirectory(
                folder.replica(id), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        if (PublicPack.isPublic(pack)) {
            PublicPack.installKey(pack, folder.path(), folder.replica(id));
        } else {
            Path keyFile = folder.replica(id).resolve("key.pem");
            Files.createFile(
                    keyFile, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
            Files.writeString(
                    keyFile, pack.get("privateKey").textValue(), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
        }
        if (pack.has("joins")) {
            ReplicaFolder.of(folder.path(), id).markJoining(pack.get("joins").asText());
        }
        if (first.administrators().exist()) {
            ReplicaFolder.of(folder.path(), id).keepFirstCluster(first);
        }
        mark.accept(ReplicaFolder.of(folder.path(), id));
        if (!folder.hasConfig()) {
            // A service manager may start several replicas of this directory at the same time.
            Path temporary = folder.path().resolve("cluster.json.new-" + id);
            cluster.write(temporary);
            Files.move(temporary, folder.configFile(), StandardCopyOption.ATOMIC_MOVE);
        }
    }

    /** Writes and syncs a file that only its owner can read from the moment it is created. */
    private static void save(Path file, ObjectNode pack, StandardOpenOption how) throws IOException {
        var owner = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
        try (FileChannel channel = FileChannel.open(file, Set.of(how, StandardOpenOption.WRITE), owner)) {
            ByteBuffer left = ByteBuffer.wrap(JSON.writeValueAsBytes(pack));
            while (left.hasRemaining()) {
                channel.write(left);
            }
            channel.force(true);
        }
    }
}
