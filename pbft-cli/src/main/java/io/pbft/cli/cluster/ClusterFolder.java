package io.pbft.cli.cluster;

import io.pbft.cli.support.CliException;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of a cluster: {@code cluster.json}, and a folder for each replica and client of this machine with its
 * private key. Whoever holds a folder is that replica or client; {@code cluster.json} is for everybody.
 */
public record ClusterFolder(Path path) {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterFolder.class);
    private static final int PORT_MAX = 65_535;

    /** What a new cluster is to be. */
    public record Plan(List<InetSocketAddress> replicas, int clients) {
        public Plan {
            replicas = List.copyOf(replicas);
        }

        /** All on one host. */
        public Plan(String host, List<Integer> ports, int clients) {
            this(
                    ports.stream()
                            .map(port -> InetSocketAddress.createUnresolved(host, port))
                            .toList(),
                    clients);
        }

        /** @throws CliException when there can be no such cluster */
        static Plan of(List<InetSocketAddress> replicas, int clients) {
            CliException.checkRange("--replica", replicas.size(), Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
            CliException.checkRange("--clients", clients, 1, Limits.CLIENTS_MAX);
            for (InetSocketAddress replica : replicas) {
                if (replicas.indexOf(replica) != replicas.lastIndexOf(replica)) {
                    throw CliException.usage("--replica: " + replica.getHostString() + ":" + replica.getPort()
                            + " is given twice; each replica has an address of its own");
                }
            }
            return new Plan(replicas, clients);
        }

        /** @throws CliException when there can be no such cluster */
        public static Plan of(int replicas, int clients, String host, int basePort) {
            if (replicas < Limits.REPLICAS_MIN) {
                throw CliException.usage("--replicas: expected at least " + Limits.REPLICAS_MIN + ", found " + replicas
                        + "; to survive f faulty replicas takes 3f + 1 of them, so 4 for one");
            }
            CliException.checkRange("--replicas", replicas, Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
            CliException.checkRange("--clients", clients, 1, Limits.CLIENTS_MAX);
            CliException.checkRange("--base-port", basePort, 1, PORT_MAX - replicas + 1);
            List<Integer> ports = new ArrayList<>();
            for (int i = 0; i < replicas; i++) {
                ports.add(basePort + i);
            }
            return new Plan(host, ports, clients);
        }
    }

    /** The numbers of a cluster's replicas, for a message. */
    public static String numbers(ClusterConfig cluster) {
        return cluster.era().number() == 0
                ? "0 to " + (cluster.replicas().size() - 1)
                : "one of " + cluster.era().members().ids();
    }

    public Path configFile() {
        return path.resolve("cluster.json");
    }

    public boolean hasConfig() {
        return Files.exists(configFile());
    }

    public Path replica(int id) {
        return path.resolve("replica-" + id);
    }

    /** The pack of a replica whose key was generated on its own machine. It contains no secret. */
    public Path publicPack(int id) {
        return path.resolve("packs").resolve("replica-" + id + ".pack");
    }

    public Path client(int id) {
        return path.resolve("client-" + id);
    }

    public Path admin(int id) {
        return path.resolve("admin-" + id);
    }

    /**
     * The cluster as this machine knows it: by {@code cluster.json}, or by what replicas have come to since whose folders
     * are here.
     *
     * @throws CliException when there is no cluster here
     */
    public ClusterConfig read() {
        requireDirectory();
        if (!Files.exists(path)) {
            throw CliException.usage(
                    "there is no directory " + path + "; make a cluster with: pbft init --dir " + path);
        }
        if (!hasConfig()) {
            throw CliException.usage(
                    "there is no cluster.json in " + path + "; make a cluster with: pbft init --dir " + path);
        }
        ClusterConfig newest = ClusterConfig.read(configFile(), new Ed25519());
        try (DirectoryStream<Path> replicas = Files.newDirectoryStream(path, "replica-*")) {
            for (Path replica : replicas) {
                newest = newestOf(replica, newest);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot list " + path + ": " + e, e);
        }
        return newest;
    }

    private static ClusterConfig newestOf(Path replica, ClusterConfig known) {
        try {
            return new ReplicaFolder(replica).newest(known);
        } catch (ConfigException e) {
            // It is that replica's affair: the file is a hint here, and pbft doctor looks at its folder.
            LOG.debug("{} says nothing of the cluster", replica, e);
            return known;
        }
    }

    /**
     * Makes a cluster: random id, keys with mode 0600 in folders with mode 0700, and at the end {@code cluster.json}.
     *
     * @throws CliException when there is one already, or the directory cannot be written; nothing is ever overwritten
     */
    public ClusterConfig create(Plan plan) {
        return create(plan, config -> {});
    }

    /**
     * The same.
     *
     * @param prepare what has to be there before a replica can start: until it is done there is no {@code cluster.json}
     */
    public ClusterConfig create(Plan plan, Consumer<ClusterConfig> prepare) {
        return create(plan, List.of(), prepare);
    }

    /**
     * Creates a cluster, optionally with replica keys that were generated on other machines.
     *
     * @param replicaKeys one public key per replica; if empty, the replicas' keys and directories are created here
     */
    ClusterConfig create(Plan plan, List<PublicKey> replicaKeys, Consumer<ClusterConfig> prepare) {
        requireDirectory();
        try {
            Files.createDirectories(path);
            requireUnused();
            SecureRandom random = new SecureRandom();
            List<ReplicaInfo> replicas = new ArrayList<>();
            for (int i = 0; i < plan.replicas().size(); i++) {
                InetSocketAddress address = plan.replicas().get(i);
                PublicKey key = replicaKeys.isEmpty() ? newKey(replica(i), random) : replicaKeys.get(i);
                replicas.add(new ReplicaInfo(i, address.getHostString(), address.getPort(), key));
            }
            List<ClientInfo> clients = new ArrayList<>();
            for (int i = 0; i < plan.clients(); i++) {
                clients.add(new ClientInfo(i, newKey(client(i), random)));
            }
            Administrators administrators = new Administrators(1, List.of(newKey(admin(0), random)));
            byte[] clusterId = new byte[Digest.SIZE];
            random.nextBytes(clusterId);
            ClusterConfig config = new ClusterConfig(
                    Digest.copyOf(clusterId, 0, Digest.SIZE),
                    replicas,
                    clients,
                    ProtocolParameters.NEW_CLUSTER,
                    administrators);
            for (ReplicaInfo replica : replicas) {
                if (replicaKeys.isEmpty()) {
                    ReplicaFolder.of(path, replica.id()).markNew();
                    ReplicaFolder.of(path, replica.id()).keepFirstCluster(config);
                } else {
                    PublicPack.write(this, config, replica);
                }
            }
            prepare.accept(config);
            Path temporary = path.resolve("cluster.json.new");
            config.write(temporary);
            Files.move(temporary, configFile());
            return config;
        } catch (FileAlreadyExistsException e) {
            throw CliException.usage(
                    e.getFile() + " appeared while this cluster was being made; is another pbft init running in " + path
                            + "? Nothing was overwritten",
                    e);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot make a cluster in " + path + ": " + e
                            + "; the directory must be writable and its disk must have room",
                    e);
        }
    }

    /** Puts another configuration in place of the one that is there; that of an era that has ended stays beside it. */
    public void replaceConfig(ClusterConfig next) {
        Path temporary = path.resolve("cluster.json." + UUID.randomUUID() + ".new");
        try {
            if (hasConfig()) {
                long before =
                        ClusterConfig.read(configFile(), new Ed25519()).era().number();
                if (before < next.era().number()) {
                    Files.copy(configFile(), KnownEras.file(path, before), StandardCopyOption.REPLACE_EXISTING);
                }
            }
            next.write(temporary);
            Files.move(temporary, configFile(), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write " + configFile() + ": " + e + "; make it writable, and give the same command again",
                    e);
        }
    }

    /**
     * Records the replicas and parameters of {@code active} if it belongs to a later era than {@code cluster.json}. A
     * failure is only logged, so that read-only commands work in a read-only directory.
     */
    public void advanceEra(ClusterConfig active) {
        ClusterConfig file = ClusterConfig.read(configFile(), new Ed25519());
        if (active.era().number() <= file.era().number()) {
            return;
        }
        try {
            replaceConfig(new ClusterConfig(
                    file.clusterId(),
                    active.replicas(),
                    file.clients(),
                    active.parameters(),
                    file.administrators(),
                    active.era()));
        } catch (CliException e) {
            LOG.warn("The cluster was reconfigured and cluster.json is out of date: {}", e.getMessage());
        }
    }

    /** Returns a random public key that stands in for a new one during a dry run. */
    public static PublicKey placeholderKey() {
        return new Ed25519().signer(Ed25519.newPrivateKey(new SecureRandom())).publicKey();
    }

    /** Makes a folder with a new key in it, for its owner alone. */
    public static PublicKey newKey(Path folder, SecureRandom random) throws IOException {
        Files.createDirectory(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Bytes privateKey = Ed25519.newPrivateKey(random);
        KeyFiles.writePrivate(folder.resolve("key.pem"), privateKey);
        return new Ed25519().signer(privateKey).publicKey();
    }

    private void requireDirectory() {
        if (Files.exists(path) && !Files.isDirectory(path)) {
            throw CliException.usage(path + " is a file, not a directory; name the directory of a cluster");
        }
    }

    private void requireUnused() throws IOException {
        if (hasConfig()) {
            throw CliException.usage(
                    "there is a cluster in " + path + " already, and it is not overwritten; run it with:"
                            + " pbft up --dir " + path + ", or name another directory");
        }
        try (DirectoryStream<Path> left = Files.newDirectoryStream(path, "{replica,client,admin}-*")) {
            for (Path folder : left) {
                throw CliException.usage(
                        folder + " is left from a cluster whose cluster.json is gone, and may hold a key;"
                                + " restore cluster.json, or move the folders replica-*, client-* and admin-* away");
            }
        }
    }
}
