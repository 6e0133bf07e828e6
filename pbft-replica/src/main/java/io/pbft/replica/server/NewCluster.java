package io.pbft.replica.server;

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
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/**
 * Creates a cluster directory, like {@code pbft init}. The directory contains {@code cluster.json} and a subdirectory
 * with a new key for each replica, each client and one administrator, who can reconfigure the running cluster.
 *
 * <pre>{@code
 * ClusterConfig cluster = NewCluster.local(4).withClients(2).in(directory);
 * }</pre>
 *
 * <p>Immutable; the {@code with} methods return modified copies.
 */
public final class NewCluster {
    /** Matches {@code host:port}. */
    private static final String ADDRESS_PATTERN = ".+:\\d{1,5}";

    private final List<String> addresses;
    private final int clients;
    private final ProtocolParameters parameters;

    private NewCluster(List<String> addresses, int clients, ProtocolParameters parameters) {
        this.addresses = List.copyOf(addresses);
        this.clients = clients;
        this.parameters = parameters;
    }

    /**
     * Describes a cluster with one client on this machine, using ports that are currently free.
     *
     * @param replicas the number of replicas; 4 tolerate one fault, and 7 tolerate two
     * @throws ConfigException if there are not enough free ports
     */
    public static NewCluster local(int replicas) {
        return at(FreePorts.reserveOn("127.0.0.1", replicas).stream()
                .sorted()
                .map(port -> "127.0.0.1:" + port)
                .toList());
    }

    /**
     * Describes a cluster with one replica per address and one client. All private keys are created on this machine, so an
     * intruder here would control the cluster. To deploy on several machines, use {@code pbft init --public-key} instead.
     *
     * @param addresses addresses such as {@code a.example:7000}
     * @throws ConfigException if an address is invalid
     */
    public static NewCluster at(List<String> addresses) {
        for (int i = 0; i < addresses.size(); i++) {
            if (!addresses.get(i).matches(ADDRESS_PATTERN)) {
                throw new ConfigException(
                        "new cluster",
                        "replicas[" + i + "]",
                        "expected an address such as a.example:7000, found " + addresses.get(i));
            }
        }
        return new NewCluster(addresses, 1, ProtocolParameters.NEW_CLUSTER);
    }

    /** Returns a copy with {@code count} clients, each with its own key. */
    public NewCluster withClients(int count) {
        return new NewCluster(addresses, count, parameters);
    }

    /** Returns a copy with the given parameters instead of {@link ProtocolParameters#NEW_CLUSTER}. */
    public NewCluster withParameters(ProtocolParameters other) {
        return new NewCluster(addresses, clients, other);
    }

    /**
     * Creates the cluster in a directory, which may already exist. Existing files are never overwritten.
     *
     * @throws ConfigException if the configuration is invalid, or if the directory already contains a cluster or is not
     *     writable
     */
    public ClusterConfig in(Path directory) {
        Path file = directory.resolve("cluster.json");
        if (Files.exists(file)) {
            throw new ConfigException(
                    file.toString(), "", "a cluster already exists here; choose a" + " different directory");
        }
        SecureRandom random = new SecureRandom();
        List<Bytes> keys = new ArrayList<>();
        for (int i = 0; i <= addresses.size() + clients; i++) {
            keys.add(Ed25519.newPrivateKey(random));
        }
        ClusterConfig config = config(keys, random);
        try {
            DurableFiles.createDirectories(directory);
            for (int i = 0; i < addresses.size(); i++) {
                ReplicaFolder folder = ReplicaFolder.of(directory, i);
                writeKey(folder.path(), keys.get(i));
                folder.markNew();
                folder.keepFirstCluster(config);
            }
            for (int i = 0; i < clients; i++) {
                writeKey(directory.resolve("client-" + i), keys.get(addresses.size() + i));
            }
            writeKey(directory.resolve("admin-0"), keys.get(addresses.size() + clients));
            DurableFiles.replace(file, config.toJson().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new ConfigException(
                    directory.toString(), "", "cannot create a cluster here: " + e + "; choose an empty directory");
        }
        return config;
    }

    /** Creates a directory that only its owner can access, and writes the key into it. */
    private static void writeKey(Path folder, Bytes key) throws IOException {
        DurableFiles.createPrivateDirectory(folder);
        KeyFiles.writePrivate(folder.resolve("key.pem"), key);
    }

    /** {@code privateKeys} lists the keys of the replicas, then the clients, then the administrator. */
    private ClusterConfig config(List<Bytes> privateKeys, SecureRandom random) {
        Ed25519 scheme = new Ed25519();
        List<PublicKey> known =
                privateKeys.stream().map(key -> scheme.signer(key).publicKey()).toList();
        List<ReplicaInfo> replicas = new ArrayList<>();
        for (String address : addresses) {
            int colon = address.lastIndexOf(':');
            int port = Integer.parseInt(address.substring(colon + 1));
            int id = replicas.size();
            replicas.add(new ReplicaInfo(id, address.substring(0, colon), port, known.get(id)));
        }
        List<ClientInfo> identities = new ArrayList<>();
        for (int id = 0; id < clients; id++) {
            identities.add(new ClientInfo(id, known.get(addresses.size() + id)));
        }
        return new ClusterConfig(
                ClusterIds.create(random),
                replicas,
                identities,
                parameters,
                new Administrators(1, List.of(known.get(known.size() - 1))));
    }
}
