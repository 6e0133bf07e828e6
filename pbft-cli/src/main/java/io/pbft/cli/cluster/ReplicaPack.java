package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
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

/**
 * All that one host needs to run a replica, in one file: {@code cluster.json}, which replica, and its private key.
 *
 * <p>It says if the replica never ran. That is true once: where a host that lost its disk took the pack again and believed it,
 * the replica could vote twice. So the pack forgets it before anything is laid out; what is laid out of it later starts only with
 * {@code --rejoin}.
 */
public final class ReplicaPack {
    private static final ObjectMapper JSON = new ObjectMapper();

    private ReplicaPack() {}

    /** Writes the pack of a replica that never ran. */
    static void write(Path file, ClusterFolder folder, ClusterConfig cluster, int id) {
        ReplicaFolder own = ReplicaFolder.of(folder.path(), id);
        if (!Files.exists(own.path().resolve("never-started"))) {
            throw CliException.usage("replica " + id + " has run in " + own.path()
                    + ", and its promises are there: stop it and move the whole folder; a pack is for a new replica");
        }
        ObjectNode pack = JSON.createObjectNode();
        pack.put("replica", id).put("neverStarted", true);
        pack.put("privateKey", KeyFiles.privatePem(KeyFiles.readPrivate(own.key())));
        pack.put("cluster", cluster.toJson());
        own.joinsAt().ifPresent(joins -> pack.put("joins", address(joins)));
        if (Files.exists(own.firstCluster())) {
            pack.put(
                    "firstCluster",
                    ClusterConfig.read(own.firstCluster(), new Ed25519()).toJson());
        }
        try {
            save(file, pack, StandardOpenOption.CREATE_NEW);
        } catch (FileAlreadyExistsException e) {
            throw CliException.usage(file + " exists and is not overwritten; move it away first", e);
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + e, e);
        }
    }

    static String address(InetSocketAddress joins) {
        return joins.getHostString() + ":" + joins.getPort();
    }

    /** Lays the pack into the cluster's directory, unless it is there already, and says which replica it is. */
    public static int take(Path file, ClusterFolder folder) {
        if (!Files.exists(file)) {
            throw CliException.usage("--pack: there is no " + file + ", nor a cluster in " + folder.path()
                    + "; where the cluster was made, pbft pack --dir D --id I writes it: copy it here");
        }
        try {
            JsonNode pack = JSON.readTree(Files.readAllBytes(file));
            if (!pack.path("replica").isInt()
                    || !(pack.path("privateKey").isTextual() || PublicPack.isPublic(pack))
                    || !pack.path("cluster").isTextual()) {
                throw CliException.usage("--pack: " + file + " is no pack; make one with: pbft pack --dir D --id I");
            }
            int id = pack.get("replica").intValue();
            if (folder.hasConfig() && Files.exists(folder.replica(id))) {
                return id;
            }
            ClusterConfig cluster = cluster(file, pack, "cluster");
            if (folder.hasConfig()) {
                requireCompatible(file, cluster, folder);
            }
            // A pack of an earlier build has only one.
            ClusterConfig first = pack.has("firstCluster") ? cluster(file, pack, "firstCluster") : cluster;
            if (PublicPack.isPublic(pack)) {
                PublicPack.requireGeneratedHere(file, pack, folder);
                lay(folder, cluster, id, pack, true, first);
                return id;
            }
            boolean fresh = pack.path("neverStarted").asBoolean();
            if (fresh) {
                Path next = file.resolveSibling(file.getFileName() + ".new");
                save(next, ((ObjectNode) pack).put("neverStarted", false), StandardOpenOption.CREATE);
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
            }
            lay(folder, cluster, id, pack, fresh, first);
            return id;
        } catch (IOException e) {
            throw CliException.usage(
                    "--pack: cannot take " + file + ": " + e
                            + "; the file and its folder must be writable, as it may be used once",
                    e);
        }
    }

    /** Replicas in one directory share its {@code cluster.json}, which a later pack must not replace. */
    private static void requireCompatible(Path file, ClusterConfig packed, ClusterFolder folder) {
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

    private static void lay(
            ClusterFolder folder, ClusterConfig cluster, int id, JsonNode pack, boolean fresh, ClusterConfig first)
            throws IOException {
        Files.createDirectories(folder.path());
        Files.createDirectory(
                folder.replica(id), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        if (PublicPack.isPublic(pack)) {
            PublicPack.installKey(pack, folder, id);
        } else {
            Path keyFile = folder.replica(id).resolve("key.pem");
            Files.createFile(
                    keyFile, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
            Files.writeString(keyFile, pack.get("privateKey").textValue());
        }
        if (pack.has("joins")) {
            ReplicaFolder.of(folder.path(), id).markJoining(pack.get("joins").asText());
        }
        if (first.administrators().exist()) {
            ReplicaFolder.of(folder.path(), id).keepFirstCluster(first);
        }
        if (fresh) {
            ReplicaFolder.of(folder.path(), id).markNew();
        }
        if (!folder.hasConfig()) {
            // A service manager may start several replicas of this directory at the same time.
            Path temporary = folder.path().resolve("cluster.json.new-" + id);
            cluster.write(temporary);
            Files.move(temporary, folder.configFile(), StandardCopyOption.ATOMIC_MOVE);
        }
    }

    /** Readable by its owner alone from the first byte on, and durable. */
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
