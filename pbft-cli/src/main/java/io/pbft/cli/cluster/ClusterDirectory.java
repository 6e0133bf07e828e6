package io.pbft.cli.cluster;

import io.pbft.cli.support.RiskOptions;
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
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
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

    /**
     * The administrators of a new cluster.
     *
     * @param keys {@code count} keys that were generated on other machines, or none to generate them here
     */
    public record AdminLayout(int needed, int count, List<PublicKey> keys) {}

    /**
     * The nodes and settings of a new cluster.
     *
     * @param replicaKeys one key per replica that was generated on its machine, or none to generate them here
     */
    public record Layout(
            List<InetSocketAddress> replicaAddresses,
            List<PublicKey> replicaKeys,
            int clientCount,
            AdminLayout admins,
            InitialServices services,
            ProtocolParameters parameters) {
        public Layout {
            replicaAddresses = List.copyOf(replicaAddresses);
        }

        public Layout(List<InetSocketAddress> replicaAddresses, int clientCount) {
            this(
                    replicaAddresses,
                    List.of(),
                    clientCount,
                    new AdminLayout(1, 1, List.of()),
                    InitialServices.ALL,
                    ProtocolParameters.NEW_CLUSTER);
        }

        public Layout withServices(InitialServices chosen) {
            return new Layout(replicaAddresses, replicaKeys, clientCount, admins, chosen, parameters);
        }

        Layout withReplicas(List<InetSocketAddress> addresses, List<PublicKey> keys) {
            return new Layout(addresses, keys, clientCount, admins, services, parameters);
        }

        public Layout withLedger(boolean enabled) {
            ProtocolParameters chosen =
                    parameters.toBuilder().ledger(enabled ? 1 : 0).build();
            return new Layout(replicaAddresses, replicaKeys, clientCount, admins, services, chosen);
        }

        /** Describes the risks of this layout. A machine that runs the whole cluster has all of its keys anyway. */
        public List<String> risks() {
            List<String> found = new ArrayList<>();
            Stream<String> hosts = replicaAddresses.stream().map(InetSocketAddress::getHostString);
            boolean runsHere = replicaKeys.isEmpty() && hosts.distinct().count() == 1;
            if (!runsHere && replicaKeys.isEmpty()) {
                found.add("This machine will have the keys of all replicas, so an intruder here would control the"
                        + " cluster. Run 'pbft key generate' on each replica's machine, and pass the results with"
                        + " --public-key.");
            }
            if (!runsHere && admins.needed() > 1 && admins.keys().isEmpty()) {
                found.add("A change needs " + admins.needed() + " signatures, but this machine will have the keys of"
                        + " all administrators. Have each of them run 'pbft key generate', and pass the results with"
                        + " --admin-key.");
            }
            found.addAll(RiskOptions.wildcardRisks(replicaAddresses));
            return found;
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
        return create(plan, UnaryOperator.identity());
    }

    /**
     * Creates a cluster with additional initial content.
     *
     * @param prepare returns the final configuration. It runs before the packs and {@code cluster.json} are written, and
     *     therefore before any replica can start
     */
    public ClusterConfig create(Layout plan, UnaryOperator<ClusterConfig> prepare) {
        requireDirectory();
        try {
            DurableFiles.createDirectories(path);
            requireUnused();
            // An invalid configuration must leave no keys behind, which would block the next attempt.
            Map<Path, Bytes> privateKeys = new TreeMap<>();
            ClusterConfig planned = configure(plan, privateKeys);
            for (Map.Entry<Path, Bytes> key : privateKeys.entrySet()) {
                writeKeyDirectory(key.getKey(), key.getValue());
            }
            if (plan.replicaKeys().isEmpty()) {
                for (ReplicaInfo replica : planned.replicas()) {
                    ReplicaFolder.of(path, replica.id()).markNew();
                    ReplicaFolder.of(path, replica.id()).keepFirstCluster(planned);
                }
            }
            ClusterConfig config = prepare.apply(planned);
            if (!plan.replicaKeys().isEmpty()) {
                config.replicas().forEach(replica -> PublicPack.write(publicPackFile(replica.id()), config, replica));
            }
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

    /** Generates the keys that the layout lacks, and adds them to {@code privateKeys} by their directories. */
    private ClusterConfig configure(Layout plan, Map<Path, Bytes> privateKeys) {
        SecureRandom random = new SecureRandom();
        Function<Path, PublicKey> generate = directory -> new Ed25519()
                .signer(privateKeys.computeIfAbsent(directory, _ -> Ed25519.newPrivateKey(random)))
                .publicKey();
        List<ReplicaInfo> replicas = new ArrayList<>();
        for (InetSocketAddress address : plan.replicaAddresses()) {
            int id = replicas.size();
            PublicKey key = plan.replicaKeys().isEmpty()
                    ? generate.apply(replicaDirectory(id))
                    : plan.replicaKeys().get(id);
            replicas.add(new ReplicaInfo(id, address.getHostString(), address.getPort(), key));
        }
        List<ClientInfo> clients = IntStream.range(0, plan.clientCount())
                .mapToObj(id -> new ClientInfo(id, generate.apply(clientDirectory(id))))
                .toList();
        AdminLayout admins = plan.admins();
        List<PublicKey> adminKeys = admins.keys().isEmpty()
                ? IntStream.range(0, admins.count())
                        .mapToObj(this::adminDirectory)
                        .map(generate)
                        .toList()
                : admins.keys();
        return new ClusterConfig(
                ClusterIds.create(random, plan.services()),
                replicas,
                clients,
                plan.parameters(),
                new Administrators(admins.needed(), adminKeys));
    }

    /** Returns the instructions for starting the cluster that {@link #create} has returned. */
    public String describeFirstStart(ClusterConfig cluster) {
        if (!Files.exists(replicaDirectory(0))) {
            return "Copy each pack in " + publicPackFile(0).getParent() + " to its replica's machine"
                    + (cluster.era().hasInitialState() ? ", together with " + InitialStateFile.name(cluster) : "")
                    + ", and start the replica there with: pbft replica --dir D --pack replica-I.pack";
        }
        if (cluster.replicas().stream().map(ReplicaInfo::host).distinct().count() == 1) {
            return "Start it with: pbft up --dir " + path;
        }
        // A pack has no state.
        return Files.exists(ReplicaFolder.of(path, 0).state())
                ? "Copy cluster.json and move replica-I to the machine of replica I."
                : "Create each machine's pack with: pbft pack --dir " + path + " --id I, for I from 0 to "
                        + (cluster.replicas().size() - 1);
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
        Bytes privateKey = Ed25519.newPrivateKey(random);
        writeKeyDirectory(directory, privateKey);
        return new Ed25519().signer(privateKey).publicKey();
    }

    private static void writeKeyDirectory(Path directory, Bytes privateKey) throws IOException {
        DurableFiles.createPrivateDirectory(directory);
        KeyFiles.writePrivate(directory.resolve("key.pem"), privateKey);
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
