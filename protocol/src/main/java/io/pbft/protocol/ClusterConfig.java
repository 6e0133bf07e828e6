package io.pbft.protocol;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.wire.Addresses;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A cluster, as everybody in it must see it: {@code cluster.json}. Nothing in it is secret.
 *
 * <pre>
 *   {
 *     "clusterId": "64 hexadecimal digits",
 *     "replicas": [{"id": 0, "host": "127.0.0.1", "port": 7000, "publicKey": "64 hexadecimal digits"}, ...],
 *     "clients": [{"id": 0, "publicKey": "64 hexadecimal digits"}, ...],
 *     "parameters": {"window": 256, ...},
 *     "administrators": {"needed": 1, "publicKeys": ["64 hexadecimal digits", ...]},
 *     "era": {"number": 1, "id": "64 hexadecimal digits", "base": 576, "root": "64 hexadecimal digits", "leader": 0}
 *   }
 * </pre>
 *
 * <p>Replicas and clients stand in the order of their ids, which begin at 0. "parameters" may be left out, whole or
 * in part: {@link ProtocolParameters#DEFAULT} stands for what is missing. Everything else must be there, and nothing
 * else may be, except for "administrators": where there are none, the clients are those of this file on every replica,
 * and where there are, they are a part of the replicated state, and the file says who they were at first; and for
 * "era", which is there once replicas or parameters have changed while the cluster ran, and says from which state on
 * these hold.
 *
 * @param clusterId goes into every signature, so that no two clusters take each other's
 */
public record ClusterConfig(
        Digest clusterId,
        List<ReplicaInfo> replicas,
        List<ClientInfo> clients,
        ProtocolParameters parameters,
        Administrators administrators,
        Era era) {
    /** The bytes of a file that are read at most: 65,536 clients take 8 MB. */
    static final int FILE_BYTES_MAX = 64 << 20;

    /** A replica, where it listens, and the key that it signs and authenticates with. */
    public record ReplicaInfo(int id, String host, int port, PublicKey publicKey) {
        public String address() {
            return Addresses.format(host, port);
        }
    }

    /** A client and its key. */
    public record ClientInfo(int id, PublicKey publicKey) {}

    /**
     * @throws ConfigException when the parts do not fit together, naming the field; its file is "cluster configuration"
     */
    public ClusterConfig {
        replicas = List.copyOf(replicas);
        clients = List.copyOf(clients);
        ClusterConfigRules.check(
                "cluster configuration", replicas, clients, parameters, administrators, era.number() > 0);
        if (!era.members().ids().equals(replicas.stream().map(ReplicaInfo::id).toList())) {
            throw new ConfigException(
                    "cluster configuration",
                    "era",
                    "expected the era of these replicas, found one of " + era.members());
        }
    }

    /** One whose members have not changed since it began. */
    public ClusterConfig(
            Digest clusterId,
            List<ReplicaInfo> replicas,
            List<ClientInfo> clients,
            ProtocolParameters parameters,
            Administrators administrators) {
        this(clusterId, replicas, clients, parameters, administrators, firstEra(clusterId, replicas));
    }

    private static Era firstEra(Digest clusterId, List<ReplicaInfo> replicas) {
        // Too many or too few are complained of by name where they are counted.
        return Era.first(clusterId, Math.max(1, Math.min(replicas.size(), Limits.REPLICAS_MAX)));
    }

    /** Without administrators. */
    public ClusterConfig(
            Digest clusterId, List<ReplicaInfo> replicas, List<ClientInfo> clients, ProtocolParameters parameters) {
        this(clusterId, replicas, clients, parameters, Administrators.NONE);
    }

    /** The cluster in the era that {@code link} leads to. */
    public ClusterConfig next(Link link) {
        Plan plan = link.plan().plan();
        return new ClusterConfig(
                clusterId, plan.replicas(), clients, plan.parameters(), administrators, era.next(plan, link.border()));
    }

    /** The same cluster with administrators who have taken the places of others. */
    public ClusterConfig with(Administrators next) {
        return next.equals(administrators)
                ? this
                : new ClusterConfig(clusterId, replicas, clients, parameters, next, era);
    }

    public Quorum quorum() {
        return new Quorum(replicas.size());
    }

    /** A replica by its number: where members have changed that is not always its place in the list. */
    public Optional<ReplicaInfo> replica(int id) {
        return replicas.stream().filter(replica -> replica.id() == id).findFirst();
    }

    /** Whether this cluster has the node. */
    public boolean has(NodeId node) {
        if (isAdministrator(node)) {
            return node.index() - Administrators.FIRST_ID
                    < administrators.keys().size();
        }
        return node.isReplica() ? era.members().has(node.index()) : node.index() >= 0 && node.index() < clients.size();
    }

    private static boolean isAdministrator(NodeId node) {
        return node.isClient() && node.index() >= Administrators.FIRST_ID;
    }

    /** @throws IndexOutOfBoundsException when there is no such node: see {@link #has} */
    public PublicKey key(NodeId node) {
        if (isAdministrator(node)) {
            return administrators.keys().get(node.index() - Administrators.FIRST_ID);
        }
        return node.isReplica()
                ? replicas.get(era.members().rank(node.index())).publicKey()
                : clients.get(node.index()).publicKey();
    }

    /**
     * Reads a file.
     *
     * @param scheme checks every public key
     * @throws ConfigException when there is no such file, or it does not hold a configuration
     */
    public static ClusterConfig read(Path file, SignatureScheme scheme) {
        try {
            if (Files.size(file) > FILE_BYTES_MAX) {
                throw new ConfigException(file.toString(), "", "expected at most " + FILE_BYTES_MAX + " bytes");
            }
            return parse(file.toString(), Files.readAllBytes(file), scheme);
        } catch (NoSuchFileException e) {
            throw new ConfigException(file.toString(), "", "there is no such file; \"pbft init\" makes one");
        } catch (IOException e) {
            throw new ConfigException(file.toString(), "", "cannot be read: " + e);
        }
    }

    /**
     * Reads what a file holds.
     *
     * @param file its name, for the messages
     * @throws ConfigException when it is not a configuration
     */
    public static ClusterConfig parse(String file, byte[] json, SignatureScheme scheme) {
        return new ClusterConfigJson(file, scheme).parse(json);
    }

    /** Pretty-printed JSON that {@link #parse} takes, with a newline at its end. */
    public String toJson() {
        return ClusterConfigJson.write(this);
    }

    public void write(Path file) throws IOException {
        Files.writeString(file, toJson(), StandardCharsets.UTF_8);
    }
}
