package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.validation.ClientKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The initial registrations of a cluster, which are identical on all replicas. From the first checkpoint onward, the
 * replicated state contains them.
 *
 * @param requiredApprovals the number of administrators that must sign a change, or 0 if the cluster has no administrators and
 *     therefore no registrations in its state
 * @param registrations the clients and administrators
 * @param replicaKeys the replicas' keys, which no other node may use
 * @param activeAfterSeq the sequence number after which the registry is active: 0 if it always was, or
 *     {@link #NOT_ACTIVATED} if an administrator has yet to activate it. Before activation the clients are the same, but
 *     batches do not carry their keys
 * @param prunesRenewals whether the cluster removes old renewals from its state without an activation
 * @param clusterId the ID that proposals must name
 * @param founding the configuration of era 0 if it has a charter, because no plan describes that era
 */
public record GenesisRegistry(
        int requiredApprovals,
        List<Registration> registrations,
        List<PublicKey> replicaKeys,
        long activeAfterSeq,
        boolean prunesRenewals,
        Digest clusterId,
        Optional<EraConfig> founding) {
    /** The empty registry of a cluster whose clients are listed in {@code cluster.json}. */
    public static final GenesisRegistry NONE = new GenesisRegistry(0, List.of(), List.of());

    /**
     * An unreachable sequence number. {@link io.pbft.protocol.membership.AdminOperation.ActivateRegistry} replaces it with the
     * real activation point.
     */
    public static final long NOT_ACTIVATED = 1L << 62;

    /** The number of a cluster's initial configuration. */
    public static final long FIRST_CONFIGURATION_NUMBER = 1;

    public GenesisRegistry {
        registrations = List.copyOf(registrations);
        replicaKeys = List.copyOf(replicaKeys);
    }

    /** Creates a registry that is active from the start. */
    public GenesisRegistry(int requiredApprovals, List<Registration> registrations, List<PublicKey> replicaKeys) {
        this(requiredApprovals, registrations, replicaKeys, 0, false, Digest.ZERO, Optional.empty());
    }

    /** Returns a copy that becomes active after {@code seq}. */
    public GenesisRegistry activatedAfter(long seq) {
        return new GenesisRegistry(
                requiredApprovals, registrations, replicaKeys, seq, prunesRenewals, clusterId, founding);
    }

    public static GenesisRegistry of(ClusterConfig cluster) {
        Administrators administrators = cluster.administrators();
        if (!administrators.exist()) {
            return NONE;
        }
        GenesisRegistry founders = of(
                administrators.needed(),
                cluster.clients().stream()
                        .map(ClusterConfig.ClientInfo::publicKey)
                        .toList(),
                administrators.keys(),
                cluster.replicas().stream()
                        .map(ClusterConfig.ReplicaInfo::publicKey)
                        .toList());
        boolean prunes = Feature.RENEWAL_PRUNING.isInitialIn(cluster.clusterId());
        // Under a charter, the clients and administrators in cluster.json are not registered. The operator keys come
        // from the charter itself, and a client can be registered only through the cluster.
        boolean chartered = cluster.charter().exists();
        return new GenesisRegistry(
                founders.requiredApprovals,
                chartered ? List.of() : founders.registrations,
                founders.replicaKeys,
                0,
                prunes,
                cluster.clusterId(),
                chartered && cluster.era().number() == 0 ? Optional.of(EraConfig.of(cluster)) : Optional.empty());
    }

    /**
     * Registers the clients with full permissions, and the administrators. IDs follow the order of the keys in each
     * list.
     */
    public static GenesisRegistry of(
            int needed, List<PublicKey> clients, List<PublicKey> administrators, List<PublicKey> replicas) {
        List<Registration> registered = new ArrayList<>();
        for (int i = 0; i < clients.size(); i++) {
            registered.add(initialRegistration(i, clients.get(i)));
        }
        for (int i = 0; i < administrators.size(); i++) {
            registered.add(initialRegistration(Administrators.FIRST_ID + i, administrators.get(i)));
        }
        return new GenesisRegistry(needed, registered, replicas);
    }

    private static Registration initialRegistration(int id, PublicKey key) {
        return new Registration(id, key, "", Rights.ALL, true, FIRST_CONFIGURATION_NUMBER);
    }

    /** Returns whether the cluster has administrators. If not, its clients are listed in {@code cluster.json}. */
    public boolean hasAdministrators() {
        return requiredApprovals > 0;
    }

    /**
     * Returns the keys to use until the registry is active. They include the administrators' keys, because an
     * administrator requests the activation.
     */
    public ClientKeys preActivationKeys() {
        TreeMap<Integer, List<PublicKey>> keys = new TreeMap<>();
        registrations.forEach(registration -> keys.put(registration.id(), List.of(registration.key())));
        return client -> keys.getOrDefault(client, List.of());
    }
}
