package io.pbft.replica.server;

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
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes a cluster's directory from Java, as {@code pbft init} does: {@code cluster.json}, and a folder with a new key for each
 * replica, each client and an administrator, who can change the cluster while it runs.
 *
 * <pre>{@code
 *   ClusterConfig cluster = NewCluster.local(4).withClients(2).in(directory);
 * }</pre>
 *
 * <p>Immutable; the {@code with} methods return changed copies.
 */
public final class NewCluster {
    /** A host name or address, a colon, a port. */
    private static final String ADDRESS = ".+:\\d{1,5}";

    private final List<String> addresses;
    private final int clients;
    private final ProtocolParameters parameters;

    private NewCluster(List<String> addresses, int clients, ProtocolParameters parameters) {
        this.addresses = List.copyOf(addresses);
        this.clients = clients;
        this.parameters = parameters;
    }

    /**
     * A cluster on this machine, on ports that are free now, with one client.
     *
     * @param replicas 4 bear one that is faulty, 7 two
     * @throws ConfigException when there are not so many free ports
     */
    public static NewCluster local(int replicas) {
        return at(FreePorts.on("127.0.0.1", replicas).stream()
                .sorted()
                .map(port -> "127.0.0.1:" + port)
                .toList());
    }

    /**
     * A cluster of a replica at each address, with one client.
     *
     * @param addresses such as {@code a.example:7000}
     * @throws ConfigException when one of them is no address
     */
    public static NewCluster at(List<String> addresses) {
        for (int i = 0; i < addresses.size(); i++) {
            if (!addresses.get(i).matches(ADDRESS)) {
                throw new ConfigException(
                        "new cluster",
                        "replicas[" + i + "]",
                        "expected an address such as a.example:7000, found " + addresses.get(i));
            }
        }
        return new NewCluster(addresses, 1, ProtocolParameters.NEW_CLUSTER);
    }

    /** The same with so many clients, each with a key of its own. */
    public NewCluster withClients(int count) {
        return new NewCluster(addresses, count, parameters);
    }

    /** The same with other parameters than {@link ProtocolParameters#NEW_CLUSTER}. */
    public NewCluster withParameters(ProtocolParameters other) {
        return new NewCluster(addresses, clients, other);
    }

    /**
     * Makes it in a directory, which may be there already. Nothing is ever overwritten.
     *
     * @throws ConfigException when there can be no such cluster, when one is there, or when the directory cannot be written
     */
    public ClusterConfig in(Path directory) {
        Path file = directory.resolve("cluster.json");
        if (Files.exists(file)) {
            throw new ConfigException(file.toString(), "", "there is a cluster already; name another directory");
        }
        SecureRandom random = new SecureRandom();
        List<Bytes> keys = new ArrayList<>();
        for (int i = 0; i <= addresses.size() + clients; i++) {
            keys.add(Ed25519.newPrivateKey(random));
        }
        ClusterConfig config = config(keys, random);
        try {
            Files.createDirectories(directory);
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
            config.write(file);
        } catch (IOException e) {
            throw new ConfigException(
                    directory.toString(), "", "cannot make a cluster here: " + e + "; name an empty directory");
        }
        return config;
    }

    /** Makes a folder for its owner alone, and the key in it. */
    private static void writeKey(Path folder, Bytes key) throws IOException {
        Files.createDirectory(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        KeyFiles.writePrivate(folder.resolve("key.pem"), key);
    }

    /** @param privateKeys of the replicas, then of the clients, then of the administrator */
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
        byte[] clusterId = new byte[Digest.SIZE];
        random.nextBytes(clusterId);
        return new ClusterConfig(
                Digest.copyOf(clusterId, 0, Digest.SIZE),
                replicas,
                identities,
                parameters,
                new Administrators(1, List.of(known.get(known.size() - 1))));
    }
}
