package io.pbft.replica.core;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClientKeys;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * Who is registered before anything was executed, the same on all replicas. From the first checkpoint on the state says it.
 *
 * @param needed how many administrators sign a change; 0: there are none, and nobody is registered in the state
 * @param registered clients and administrators
 * @param replicas keys that nobody else may have
 * @param after the sequence number after which the state says who is registered; 0: it always did; {@link #NOT_YET}: an
 *     administrator will say. Before that the clients were these as well, but batches did not name their keys
 */
public record GenesisRegistry(int needed, List<Registration> registered, List<PublicKey> replicas, long after) {
    /** Of a cluster whose clients stand in {@code cluster.json}. */
    public static final GenesisRegistry NONE = new GenesisRegistry(0, List.of(), List.of());

    /** No sequence number gets there: {@link io.pbft.protocol.membership.AdminOperation.Begin} puts another one in its place. */
    public static final long NOT_YET = 1L << 62;

    /** Of the configuration that a cluster begins with. */
    public static final long FIRST_NUMBER = 1;

    public GenesisRegistry {
        registered = List.copyOf(registered);
        replicas = List.copyOf(replicas);
    }

    /** Of a cluster that began with them. */
    public GenesisRegistry(int needed, List<Registration> registered, List<PublicKey> replicas) {
        this(needed, registered, replicas, 0);
    }

    /** The same, in a cluster whose state says so after {@code seq} alone. */
    public GenesisRegistry after(long seq) {
        return new GenesisRegistry(needed, registered, replicas, seq);
    }

    public static GenesisRegistry of(ClusterConfig cluster) {
        Administrators administrators = cluster.administrators();
        return administrators.exist()
                ? of(
                        administrators.needed(),
                        cluster.clients().stream()
                                .map(ClusterConfig.ClientInfo::publicKey)
                                .toList(),
                        administrators.keys(),
                        cluster.replicas().stream()
                                .map(ClusterConfig.ReplicaInfo::publicKey)
                                .toList())
                : NONE;
    }

    /** Clients that may do everything, and administrators, each with the number that its key's place gives it. */
    public static GenesisRegistry of(
            int needed, List<PublicKey> clients, List<PublicKey> administrators, List<PublicKey> replicas) {
        List<Registration> registered = new ArrayList<>();
        for (int i = 0; i < clients.size(); i++) {
            registered.add(founder(i, clients.get(i)));
        }
        for (int i = 0; i < administrators.size(); i++) {
            registered.add(founder(Administrators.FIRST_ID + i, administrators.get(i)));
        }
        return new GenesisRegistry(needed, registered, replicas);
    }

    private static Registration founder(int id, PublicKey key) {
        return new Registration(id, key, "", Rights.ALL, true, FIRST_NUMBER);
    }

    /** Whether there are any: otherwise the clients stand in a file. */
    public boolean exist() {
        return needed > 0;
    }

    /** By which they are known until the state says who is registered, administrators too: one of them asks that it may. */
    public ClientKeys keys() {
        TreeMap<Integer, List<PublicKey>> keys = new TreeMap<>();
        registered.forEach(one -> keys.put(one.id(), List.of(one.key())));
        return client -> keys.getOrDefault(client, List.of());
    }
}
