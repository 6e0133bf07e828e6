package io.pbft.cli.cluster;

import io.pbft.cli.probe.ClusterProbe;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.status.DiskWatchdog;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.cluster.ClientKey;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the status of all replicas. It queries them over the network if a client key is available, and otherwise
 * uses a local replica's view of the cluster or an administrator key. Stateless and thread-safe.
 */
public final class StatusCollector {
    private static final Logger LOG = LoggerFactory.getLogger(StatusCollector.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private StatusCollector() {}

    /** @throws CliException if there is neither a usable key nor a running local replica */
    public static ClusterHealth collect(ClusterDirectory folder, ClusterConfig cluster) {
        return tryCollect(folder, cluster).orElseThrow(() -> noQuerySourceError(folder));
    }

    /** Returns empty if there is neither a usable key nor a running local replica. */
    public static Optional<ClusterHealth> tryCollect(ClusterDirectory folder, ClusterConfig cluster) {
        Optional<ClientKey> client = findClientKey(folder, cluster);
        if (client.isPresent()) {
            return Optional.of(probe(folder, cluster, client.get()));
        }
        return cluster.replicas().stream()
                .flatMap(replica -> queryViaLocalReplica(ReplicaFolder.of(folder.path(), replica.id())).stream())
                .findFirst()
                // This process verifies the evidence itself, and the replica's release may not compute a margin.
                .map(health -> ClusterHealth.of(health.self(), cluster, health.replicas()))
                // Last, because replicas that are not prepared for administrators reject this key.
                .or(() -> findAdminKey(folder, cluster).map(key -> probe(folder, cluster, key)));
    }

    /** Like {@link #collect}, but also orders a request without effect if a key is available. */
    public static List<ProbeResult> orderAndCollect(
            ClusterDirectory folder, ClusterConfig cluster, ClusterProbe.EmptyRequest request) {
        return findKey(folder, cluster)
                .map(key -> ClusterProbe.orderAndQueryAll(key, cluster, TIMEOUT, request))
                .orElseGet(() -> collect(folder, cluster).replicas());
    }

    /** Returns a key with which to query the replicas over the network. */
    public static Optional<ClientKey> findKey(ClusterDirectory folder, ClusterConfig cluster) {
        return findClientKey(folder, cluster).or(() -> findAdminKey(folder, cluster));
    }

    /** Returns the cluster's health as a running replica of this directory sees it. */
    public static Optional<ClusterHealth> queryLocalReplica(ClusterDirectory folder, int id) {
        return queryViaLocalReplica(ReplicaFolder.of(folder.path(), id));
    }

    /** Prefers the local report of a stuck replica, because the service or the disk may block its network thread. */
    private static ClusterHealth probe(ClusterDirectory folder, ClusterConfig cluster, ClientKey key) {
        Map<Integer, ProbeResult> results = new TreeMap<>();
        for (int id : stuckLocalReplicas(folder, cluster)) {
            queryViaLocalReplica(ReplicaFolder.of(folder.path(), id)).stream()
                    .flatMap(health -> health.replicas().stream())
                    .filter(seen -> seen.id() == id)
                    .forEach(seen -> results.put(id, seen));
        }
        if (results.isEmpty()) {
            return ClusterHealth.of(-1, cluster, ClusterProbe.queryAll(key, cluster, TIMEOUT));
        }
        if (results.size() < cluster.replicas().size()) {
            // The peers run the same service, so a long wait for a first response is probably in vain.
            ClusterProbe.queryAll(key, cluster, TIMEOUT, TIMEOUT).forEach(seen -> results.putIfAbsent(seen.id(), seen));
        }
        return ClusterHealth.of(-1, cluster, List.copyOf(results.values()));
    }

    private static List<Integer> stuckLocalReplicas(ClusterDirectory folder, ClusterConfig cluster) {
        return StatusResult.queryLocal(folder, cluster).stream()
                .filter(local -> local.status() != null)
                .filter(local -> local.requireStatus().stuck() != null
                        || DiskWatchdog.reportedStall(local.requireStatus()).isPresent())
                .map(StatusResult::id)
                .toList();
    }

    public static CliException noQuerySourceError(ClusterDirectory folder) {
        return CliException.usage("cannot query the replicas, because " + folder.path()
                + " has no client-J/key.pem for this cluster that this user can read, and no local replica"
                + " responds. Run the command as the key's owner, copy a client directory here, or start the replica");
    }

    /** Queries the replicas over the network. Returns an empty list if no client or administrator key is available. */
    public static List<ProbeResult> probeOverNetwork(ClusterDirectory folder, ClusterConfig cluster, Duration timeout) {
        return findKey(folder, cluster)
                .map(client -> ClusterProbe.queryAll(client, cluster, timeout))
                .orElse(List.of());
    }

    /**
     * Returns the configuration whose replicas a status command queries. Under a charter, a directory may have only the
     * genesis, in which every replica key may be obsolete, so the search for later eras comes first. A stuck local
     * replica has stored its era, and the search would only wait for its stuck peers.
     */
    public static ClusterConfig configToQuery(ClusterDirectory folder) {
        ClusterConfig known = folder.readNewestConfig();
        return known.charter().exists() && stuckLocalReplicas(folder, known).isEmpty()
                ? discoverConfig(folder, known)
                : known;
    }

    /** Like {@link #configToQuery}, but also searches without a charter, for commands that must not miss a member. */
    public static ClusterConfig currentConfig(ClusterDirectory folder) {
        ClusterConfig known = configToQuery(folder);
        return known.administrators().exist() && !known.charter().exists() ? discoverConfig(folder, known) : known;
    }

    /**
     * Returns the newest configuration that the replicas can prove, or {@code known} if no key is available to query
     * them. In an administrator's directory, the result is also recorded in {@code cluster.json}, so that later commands
     * know the current members even while the cluster is down.
     */
    public static ClusterConfig discoverConfig(ClusterDirectory folder, ClusterConfig known) {
        Optional<ClientKey> administrator = findAdminKey(folder, known).or(() -> findUnlistedOperatorKey(folder));
        ClusterConfig newest = findClientKey(folder, known)
                .or(() -> administrator)
                .map(client -> ClusterProbe.discoverConfig(client, known, TIMEOUT))
                .orElse(known);
        if (administrator.isPresent()) {
            folder.saveIfLaterEra(newest);
        }
        return newest;
    }

    /** Returns the first current administrator key that is in this directory and usable. */
    private static Optional<ClientKey> findAdminKey(ClusterDirectory folder, ClusterConfig cluster) {
        List<PublicKey> keys = cluster.administrators().keys();
        if (cluster.charter().exists() && Files.exists(folder.operatorKeyFile())) {
            Bytes key = KeyFiles.readPrivate(folder.operatorKeyFile());
            return cluster.charter()
                    .byOperatorKey(new Ed25519().signer(key).publicKey())
                    .map(own -> new ClientKey(Administrators.FIRST_ID + own.id(), key));
        }
        for (int i = 0; i < keys.size(); i++) {
            try {
                Bytes key = KeyFiles.readPrivate(folder.adminDirectory(i).resolve("key.pem"));
                if (new Ed25519().signer(key).publicKey().equals(keys.get(i))) {
                    return Optional.of(new ClientKey(Administrators.FIRST_ID + i, key));
                }
            } catch (KeyFiles.KeyFileException e) {
                LOG.debug("Not using the key of administrator {}: {}", i, e.getMessage());
            }
        }
        return Optional.empty();
    }

    /** A later era may have added the operator. Replicas identify it by its key, so any administrative ID will do. */
    private static Optional<ClientKey> findUnlistedOperatorKey(ClusterDirectory folder) {
        return Optional.of(folder.operatorKeyFile())
                .filter(Files::isReadable)
                .map(file -> new ClientKey(Administrators.FIRST_ID, KeyFiles.readPrivate(file)));
    }

    /** Returns the first local client key that matches the configuration. */
    private static Optional<ClientKey> findClientKey(ClusterDirectory folder, ClusterConfig cluster) {
        if (cluster.charter().exists()) {
            // The file need not list the clients, and an operator key cannot be revoked like theirs.
            return findAdminKey(folder, cluster).or(() -> findUnlistedClientKey(folder));
        }
        Ed25519 scheme = new Ed25519();
        boolean other = false;
        for (ClusterConfig.ClientInfo client : cluster.clients()) {
            var file = folder.clientDirectory(client.id()).resolve("key.pem");
            if (Files.exists(file)) {
                Bytes key = KeyFiles.readPrivate(file);
                if (scheme.signer(key).publicKey().equals(cluster.key(NodeId.client(client.id())))) {
                    return Optional.of(new ClientKey(client.id(), key));
                }
                other = true;
            }
        }
        if (other && findAdminKey(folder, cluster).isEmpty()) {
            throw CliException.usage("the keys in " + folder.path() + "/client-* do not match " + folder.configFile()
                    + ", which appears to belong to a different cluster. Copy the replicas' cluster.json here");
        }
        return Optional.empty();
    }

    private static Optional<ClientKey> findUnlistedClientKey(ClusterDirectory folder) {
        return folder.localClientIds().stream()
                .filter(id -> Files.exists(folder.clientDirectory(id).resolve("key.pem")))
                .max(Comparator.naturalOrder())
                .map(id -> new ClientKey(
                        id, KeyFiles.readPrivate(folder.clientDirectory(id).resolve("key.pem"))));
    }

    private static Optional<ClusterHealth> queryViaLocalReplica(ReplicaFolder folder) {
        if (!Files.exists(folder.admin())) {
            return Optional.empty();
        }
        try {
            int port = AdminEndpoint.readAddress(folder.admin()).port();
            return Optional.of(LocalAdminClient.get(port, "/cluster", TIMEOUT, ClusterHealth.class));
        } catch (IOException e) {
            // The replica has stopped, or its release does not serve this route.
            return Optional.empty();
        }
    }
}
