package io.pbft.cli.cluster;

import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A cluster directory. It contains the public {@code cluster.json} and a subdirectory with the private key of each
 * local replica and client. Access to a subdirectory is sufficient to act as that replica or client.
 */
public record ClusterDirectory(Path path) {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterDirectory.class);
    private static final int PORT_MAX = 65_535;

    /** The replica addresses, client count and services of a new cluster, and whether it has a ledger. */
    public record Layout(
            List<InetSocketAddress> replicaAddresses, int clientCount, InitialServices services, boolean ledger) {
        public Layout {
            replicaAddresses = List.copyOf(replicaAddresses);
        }

        public Layout(List<InetSocketAddress> replicaAddresses, int clientCount) {
            this(replicaAddresses, clientCount, InitialServices.ALL, false);
        }

        public Layout withServices(InitialServices chosen) {
            return new Layout(replicaAddresses, clientCount, chosen, ledger);
        }

        Layout withAddresses(List<InetSocketAddress> addresses) {
            return new Layout(addresses, clientCount, services, ledger);
        }

        public Layout withLedger(boolean enabled) {
            return new Layout(replicaAddresses, clientCount, services, enabled);
        }

        /** Places all replicas on one host. */
        public Layout(String host, List<Integer> ports, int clientCount) {
            this(
                    ports.stream()
                            .map(port -> InetSocketAddress.createUnresolved(host, port))
                            .toList(),
                    clientCount);
        }

        /** @throws CliException if a count is out of range or an address is repeated */
        static Layout of(List<InetSocketAddress> replicas, int clients) {
            CliException.checkRange("--replica", replicas.size(), Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
            CliException.checkRange("--clients", clients, 1, Limits.CLIENTS_MAX);
            for (InetSocketAddress replica : replicas) {
                if (replicas.indexOf(replica) != replicas.lastIndexOf(replica)) {
                    throw CliException.usage("--replica: " + Addresses.format(replica)
                            + " is listed twice. Each replica needs its own address");
                }
            }
            return new Layout(replicas, clients);
        }

        /** @throws CliException if a count or port is out of range */
        public static Layout of(int replicas, int clients, String host, int basePort) {
            if (replicas < Limits.REPLICAS_MIN) {
                throw CliException.usage("--replicas: expected at least " + Limits.REPLICAS_MIN + ", found " + replicas
                        + ". Tolerating f faulty replicas requires 3f + 1 replicas");
            }
            CliException.checkRange("--replicas", replicas, Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
            CliException.checkRange("--clients", clients, 1, Limits.CLIENTS_MAX);
            CliException.checkRange("--base-port", basePort, 1, PORT_MAX - replicas + 1);
            List<Integer> ports = new ArrayList<>();
            for (int i = 0; i < replicas; i++) {
                ports.add(basePort + i);
            }
            return new Layout(host, ports, clients);
        }
    }

    /** Formats the valid replica IDs for an error message. */
    public static String formatReplicaIds(ClusterConfig cluster) {
        return cluster.era().number() == 0
                ? "0 to " + (cluster.replicas().size() - 1)
                : "one of " + cluster.era().members().ids();
    }

    public Path configFile() {
        return path.resolve("cluster.json");
    }

    /** Returns the marker that {@code pbft restore} leaves if its backup had a charter. */
    public Path droppedCharterMarker() {
        return path().resolve("charter-dropped");
    }

    public boolean hasConfig() {
        return Files.exists(configFile());
    }

    public Path replicaDirectory(int id) {
        return path.resolve("replica-" + id);
    }

    Path packedMarker(int id) {
        return replicaDirectory(id).resolve("packed");
    }

    /** Returns whether the replica's data is here. The directory that {@code pbft pack} leaves behind does not count. */
    public boolean hostsReplica(int id) {
        return Files.isDirectory(replicaDirectory(id))
                && !(Files.exists(packedMarker(id)) && DirectoryMarkers.hasNeverStarted(ReplicaFolder.of(path, id)));
    }

    /** The pack of a replica whose key was generated on its own machine. It contains no secret. */
    public Path publicPackFile(int id) {
        return path.resolve("packs").resolve("replica-" + id + ".pack");
    }

    public Path clientDirectory(int id) {
        return path.resolve("client-" + id);
    }

    /** Returns the clients that have a key here, in ascending order. Under a charter, the configuration need not list them. */
    public List<Integer> localClientIds() {
        return Stream.ofNullable(path.toFile().list())
                .flatMap(Arrays::stream)
                .filter(name -> name.matches("client-(0|[1-9][0-9]{0,8})"))
                // A key that this user may not read counts too, so that the identity does not depend on permissions.
                .filter(name -> !Files.notExists(path.resolve(name).resolve(ClientConfig.KEY_FILE)))
                .map(name -> Integer.valueOf(name.substring("client-".length())))
                .sorted()
                .toList();
    }

    public Path adminDirectory(int id) {
        return path.resolve("admin-" + id);
    }

    public Path operatorDirectory() {
        return path.resolve("operator");
    }

    public Path operatorKeyFile() {
        return operatorDirectory().resolve("key.pem");
    }

    public Path approvalDirectory() {
        return path.resolve("approval");
    }

    /**
     * Returns the newest configuration stored here, either in {@code cluster.json} or in a replica's directory.
     *
     * @throws CliException if the directory contains no cluster
     */
    public ClusterConfig readNewestConfig() {
        requireDirectory();
        if (Files.notExists(path)) {
            throw CliException.usage(
                    "there is no directory " + path + ". Create a cluster with: pbft init --dir " + path);
        }
        if (!hasConfig()) {
            throw CliException.usage(explainMissingConfig());
        }
        ClusterConfig newest = ClusterConfig.read(configFile(), new Ed25519());
        try (DirectoryStream<Path> replicas = Files.newDirectoryStream(path, "replica-*")) {
            for (Path replica : replicas) {
                newest = newestConfigOf(replica, newest);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot list " + path + ": " + e, e);
        }
        return newest;
    }

    private String explainMissingConfig() {
        if (!Files.isExecutable(path)) {
            return "this user may not read " + path + ". Run the command as the owner of that directory";
        }
        String missing = "there is no cluster.json in " + path + ". ";
        if (Files.exists(path.resolve("..").resolve("cluster.json"))) {
            return missing + "Its parent directory has one, so pass that directory as --dir";
        }
        if (Files.exists(new UnassignedKeyStore(path).directory())) {
            return missing + "A key was generated here but is not in use yet. For a replica, copy its pack here and"
                    + " run: pbft replica --dir " + path + " --pack FILE. For a client, copy cluster.json here";
        }
        return missing + "Create a cluster with: pbft init --dir " + path;
    }

    private static ClusterConfig newestConfigOf(Path replica, ClusterConfig known) {
        try {
            return new ReplicaFolder(replica).newest(known);
        } catch (ConfigException e) {
            // The replica's file is only a hint here. pbft doctor reports problems with its directory.
            LOG.debug("Cannot read the configuration in {}", replica, e);
            return known;
        }
    }

    /**
     * Creates a cluster with a random ID. Keys get mode 0600 and their directories 0700. {@code cluster.json} is
     * written last, and nothing is overwritten.
     *
     * @throws CliException if a cluster already exists or the directory is not writable
     */
    public ClusterConfig create(Layout plan) {
        return create(plan, config -> {});
    }

    /**
     * Creates a cluster with additional initial content.
     *
     * @param prepare runs before {@code cluster.json} is written, and therefore before any replica can start
     */
    public ClusterConfig create(Layout plan, Consumer<ClusterConfig> prepare) {
        return create(plan, List.of(), prepare);
    }

    /**
     * Creates a cluster, optionally with replica keys that were generated on other machines.
     *
     * @param replicaKeys one public key per replica; if empty, the replicas' keys and directories are created here
     */
    ClusterConfig create(Layout plan, List<PublicKey> replicaKeys, Consumer<ClusterConfig> prepare) {
        requireDirectory();
        try {
            DurableFiles.createDirectories(path);
            requireUnused();
            SecureRandom random = new SecureRandom();
            List<ReplicaInfo> replicas = new ArrayList<>();
            for (int i = 0; i < plan.replicaAddresses().size(); i++) {
                InetSocketAddress address = plan.replicaAddresses().get(i);
                PublicKey key =
                        replicaKeys.isEmpty() ? createKeyDirectory(replicaDirectory(i), random) : replicaKeys.get(i);
                replicas.add(new ReplicaInfo(i, address.getHostString(), address.getPort(), key));
            }
            List<ClientInfo> clients = new ArrayList<>();
            for (int i = 0; i < plan.clientCount(); i++) {
                clients.add(new ClientInfo(i, createKeyDirectory(clientDirectory(i), random)));
            }
            Administrators administrators =
                    new Administrators(1, List.of(createKeyDirectory(adminDirectory(0), random)));
            ClusterConfig config = new ClusterConfig(
                    ClusterIds.create(random, plan.services()),
                    replicas,
                    clients,
                    ProtocolParameters.NEW_CLUSTER.toBuilder()
                            .ledger(plan.ledger() ? 1 : 0)
                            .build(),
                    administrators);
            for (ReplicaInfo replica : replicas) {
                if (replicaKeys.isEmpty()) {
                    ReplicaFolder.of(path, replica.id()).markNew();
                    ReplicaFolder.of(path, replica.id()).keepFirstCluster(config);
                } else {
                    PublicPack.write(publicPackFile(replica.id()), config, replica);
                }
            }
            prepare.accept(config);
            DurableFiles.create(configFile(), config.toJson().getBytes(StandardCharsets.UTF_8));
            return config;
        } catch (FileAlreadyExistsException e) {
            throw CliException.usage(
                    e.getFile() + " appeared while the cluster was being created. Check for another 'pbft init' in "
                            + path + ". Nothing was overwritten",
                    e);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot create a cluster in " + path + ": " + e
                            + ". Check the directory's permissions and free space",
                    e);
        }
    }

    /** Atomically replaces {@code cluster.json}. If the era advances, a copy of the previous file is retained. */
    public void replaceConfig(ClusterConfig next) {
        try {
            if (hasConfig()) {
                long before =
                        ClusterConfig.read(configFile(), new Ed25519()).era().number();
                if (before < next.era().number()) {
                    DurableFiles.replace(KnownEras.eraConfigFile(path, before), Files.readAllBytes(configFile()));
                }
            }
            DurableFiles.replace(configFile(), next.toJson().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw CliException.usage("cannot write " + configFile() + ": " + e + ". Make it writable and retry", e);
        }
    }

    /**
     * Records the replicas and parameters of {@code active} if it belongs to a later era than {@code cluster.json}. A
     * failure is only logged, so that read-only commands work in a read-only directory.
     */
    public void saveIfLaterEra(ClusterConfig active) {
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

    /** Creates a directory with a new private key, accessible only to its owner. */
    public static PublicKey createKeyDirectory(Path directory, SecureRandom random) throws IOException {
        DurableFiles.createPrivateDirectory(directory);
        Bytes privateKey = Ed25519.newPrivateKey(random);
        KeyFiles.writePrivate(directory.resolve("key.pem"), privateKey);
        return new Ed25519().signer(privateKey).publicKey();
    }

    private void requireDirectory() {
        if (Files.exists(path) && !Files.isDirectory(path)) {
            throw CliException.usage(path + " is a file, not a directory. Specify a cluster directory");
        }
    }

    /** Lets a command fail before the long work that precedes {@link #create}. */
    public void requireNoCluster() {
        if (hasConfig()) {
            throw CliException.usage(
                    "a cluster already exists in " + path + " and was not overwritten. Start it with: pbft up --dir "
                            + path + ", or choose another directory");
        }
    }

    private void requireUnused() throws IOException {
        requireNoCluster();
        try (DirectoryStream<Path> left = Files.newDirectoryStream(path, "{replica,client,admin}-*")) {
            for (Path directory : left) {
                throw CliException.usage(
                        directory + " may contain a key of a cluster whose cluster.json is missing. Either"
                                + " restore cluster.json, or move the replica-*, client-* and admin-*"
                                + " directories away");
            }
        }
    }
}
