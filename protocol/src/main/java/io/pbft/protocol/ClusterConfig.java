package io.pbft.protocol;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.codec.ClusterConfigJson;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.membership.ClusterConfigRules;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.wire.Addresses;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * The cluster configuration that all replicas and clients share, stored as {@code cluster.json}. It contains no
 * secrets.
 *
 * <pre>
 * {
 *   "clusterId": "64 hexadecimal digits",
 *   "replicas": [{"id": 0, "host": "127.0.0.1", "port": 7000, "publicKey": "64 hexadecimal digits"}, ...],
 *   "clients": [{"id": 0, "publicKey": "64 hexadecimal digits"}, ...],
 *   "parameters": {"window": 256, ...},
 *   "administrators": {"needed": 1, "publicKeys": ["64 hexadecimal digits", ...]},
 *   "era": {"number": 1, "id": "64 hexadecimal digits", "base": 576, "root": "64 hexadecimal digits", "leader": 0}
 * }
 * </pre>
 *
 * <p>Replicas and clients are listed in ID order, starting at 0. Unknown fields are rejected, and all fields are
 * required except these:
 *
 * <ul>
 * <li>"parameters" may be omitted in whole or in part. Missing values come from {@link ProtocolParameters#DEFAULT}.
 * <li>Without "administrators", every replica uses the clients in this file. With administrators, the clients are part
 * of the replicated state, and the file lists only the initial ones.
 * <li>"era" is present once the replicas or parameters have been reconfigured. It identifies the state from which this
 * configuration applies.
 * <li>"charter" replaces "administrators" if several organizations govern the cluster. {@link #administrators} then
 * returns their operators, who cannot approve changes, and the file need not list any client.
 * <li>"services" lists the name, version and SHA-256 digest of each jar that a genesis names. Later eras omit it.
 * <li>"predecessor" names the cluster and the state that the genesis of a successor continues. Later eras omit it.
 * <li>"initialState" names the state from which a restored or imported cluster starts, if the replicas' keys were not
 * available to sign it. Later eras omit it.
 * </ul>
 *
 * @param clusterId included in every signature, so that a signature from one cluster is invalid in any other
 */
public record ClusterConfig(
        Digest clusterId,
        List<ReplicaInfo> replicas,
        List<ClientInfo> clients,
        ProtocolParameters parameters,
        Administrators administrators,
        Era era) {
    /** The maximum file size. A file with 65,536 clients is about 8 MB. */
    static final int FILE_BYTES_MAX = 64 << 20;

    /** A replica's ID, its listen address, and the key with which it signs and authenticates. */
    public record ReplicaInfo(int id, String host, int port, PublicKey publicKey) {
        public String address() {
            return Addresses.format(host, port);
        }
    }

    /** A client's ID and public key. */
    public record ClientInfo(int id, PublicKey publicKey) {}

    /**
     * Validates the configuration.
     *
     * @throws ConfigException if the values are inconsistent; it names the field and uses "cluster configuration" as
     *     the file name
     */
    public ClusterConfig {
        replicas = List.copyOf(replicas);
        clients = List.copyOf(clients);
        administrators = era.charter().exists() ? era.charter().operators() : administrators;
        ClusterConfigRules.check(
                "cluster configuration", replicas, clients, parameters, administrators, era.number() > 0);
        if (!era.members().ids().equals(replicas.stream().map(ReplicaInfo::id).toList())) {
            throw new ConfigException(
                    "cluster configuration",
                    "era",
                    "expected the era of these replicas, found one of " + era.members());
        }
        ClusterConfigRules.checkCharter("cluster configuration", clusterId, replicas, parameters, era);
    }

    /** Creates a configuration in era 0, that is, before any reconfiguration. */
    public ClusterConfig(
            Digest clusterId,
            List<ReplicaInfo> replicas,
            List<ClientInfo> clients,
            ProtocolParameters parameters,
            Administrators administrators) {
        this(clusterId, replicas, clients, parameters, administrators, firstEra(clusterId, replicas));
    }

    private static Era firstEra(Digest clusterId, List<ReplicaInfo> replicas) {
        // Clamp the count here so that ClusterConfigRules can report an invalid count with the field name.
        return Era.first(clusterId, Math.max(1, Math.min(replicas.size(), Limits.REPLICAS_MAX)));
    }

    /** Creates a configuration in era 0 without administrators. */
    public ClusterConfig(
            Digest clusterId, List<ReplicaInfo> replicas, List<ClientInfo> clients, ProtocolParameters parameters) {
        this(clusterId, replicas, clients, parameters, Administrators.NONE);
    }

    /** Returns the configuration of the era that {@code proof} leads to. */
    public ClusterConfig next(Link proof) {
        Plan plan = proof.plan().plan();
        return new ClusterConfig(
                clusterId, plan.replicas(), clients, plan.parameters(), administrators, era.next(plan, proof.border()));
    }

    /** Returns this configuration with different administrators. */
    public ClusterConfig with(Administrators next) {
        return next.equals(administrators)
                ? this
                : new ClusterConfig(clusterId, replicas, clients, parameters, next, era);
    }

    /** Returns the organizations that govern the cluster, or {@link Charter#NONE}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Charter charter() {
        return era.charter();
    }

    public Quorum quorum() {
        return new Quorum(replicas.size());
    }

    /** Finds a replica by ID. After a reconfiguration, the ID may differ from the index in {@link #replicas}. */
    public Optional<ReplicaInfo> replica(int id) {
        return replicas.stream().filter(replica -> replica.id() == id).findFirst();
    }

    /** Returns whether the node is a replica, client, administrator or recovery agent in this configuration. */
    public boolean has(NodeId node) {
        if (isRecoveryAgent(node)) {
            return era.recovery()
                    .agent(RecoveryAgentIds.replicaId(node.index()))
                    .isPresent();
        }
        if (isAdministrator(node)) {
            return node.index() - Administrators.FIRST_ID
                    < administrators.keys().size();
        }
        return node.isReplica() ? era.members().has(node.index()) : node.index() >= 0 && node.index() < clients.size();
    }

    private static boolean isRecoveryAgent(NodeId node) {
        return node.isClient() && RecoveryAgentIds.isAgent(node.index());
    }

    private static boolean isAdministrator(NodeId node) {
        return node.isClient() && node.index() >= Administrators.FIRST_ID;
    }

    /**
     * Returns the public key of a node.
     *
     * @throws IndexOutOfBoundsException if the node does not exist; see {@link #has}
     */
    public PublicKey key(NodeId node) {
        if (isRecoveryAgent(node)) {
            return era.recovery()
                    .agent(RecoveryAgentIds.replicaId(node.index()))
                    .orElseThrow(() -> new IndexOutOfBoundsException(node + " is not registered"))
                    .key();
        }
        if (isAdministrator(node)) {
            return administrators.keys().get(node.index() - Administrators.FIRST_ID);
        }
        return node.isReplica()
                ? replicas.get(era.members().rank(node.index())).publicKey()
                : clients.get(node.index()).publicKey();
    }

    /**
     * Reads a configuration file.
     *
     * @param scheme validates every public key
     * @throws ConfigException if the file is missing, unreadable or invalid
     */
    public static ClusterConfig read(Path file, SignatureScheme scheme) {
        try {
            return parse(file.toString(), WholeFiles.read(file, FILE_BYTES_MAX), scheme);
        } catch (NoSuchFileException e) {
            throw new ConfigException(file.toString(), "", "there is no such file; \"pbft init\" makes one");
        } catch (IOException e) {
            throw new ConfigException(file.toString(), "", "cannot be read: " + e);
        }
    }

    /**
     * Parses the contents of a configuration file.
     *
     * @param file the file name to use in error messages
     * @throws ConfigException if the configuration is invalid
     */
    public static ClusterConfig parse(String file, byte[] json, SignatureScheme scheme) {
        return new ClusterConfigJson(file, scheme).parse(json);
    }

    /** Returns pretty-printed JSON that {@link #parse} accepts, with a trailing newline. */
    public String toJson() {
        return ClusterConfigJson.write(this);
    }

    public void write(Path file) throws IOException {
        DurableFiles.overwrite(file, toJson().getBytes(StandardCharsets.UTF_8));
    }
}
