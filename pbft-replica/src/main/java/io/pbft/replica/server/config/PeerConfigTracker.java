package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.validation.ClientKeys;
import io.pbft.replica.core.ExecutionParameters;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the configurations that peers report in their {@link Greeting}, and decides from them which clients to accept.
 *
 * <p>Operators update {@code cluster.json} one replica at a time, so peers may not yet know a client that is new here.
 * Its requests would then be rejected by the primary, or its batches by the backups, and the resulting timeouts would
 * cause view changes. This replica therefore serves the previous clients with their previous keys until all peers
 * report the same clients. For the first {@link #GREETING_TIMEOUT_MILLIS} after a start it waits for every peer, and afterwards
 * only for those that have sent a greeting. A faulty peer can block the change, which is visible in the log, but cannot
 * harm existing clients. Ordered and forwarded requests are verified with either key, because replicas do not switch at
 * the same moment.
 *
 * <p>Thread-safe.
 */
public final class PeerConfigTracker {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConfigTracker.class);

    /** How long after its start a replica waits for peers that have not sent a greeting. */
    static final long GREETING_TIMEOUT_MILLIS = 10_000;

    private final int self;
    private final ClusterConfig cluster;
    private final StoredConfiguration storedConfig;
    private volatile Greeting localGreeting;
    private final LongSupplier nanoTime;
    private final long startedNanos;
    private final Map<Integer, Greeting> peerGreetings = new TreeMap<>();

    /** The configuration differences by peer. Cached, because the status reads them several times per second. */
    private volatile Map<Integer, List<String>> differences = Map.of();

    private volatile boolean clientsConfirmed;

    /**
     * @param jars the services that the replica has loaded from jars
     * @param nanoTime the source of monotonic nanoseconds
     */
    public PeerConfigTracker(
            int self,
            ClusterConfig cluster,
            StoredConfiguration storedConfig,
            List<ServiceBuild> jars,
            LongSupplier nanoTime) {
        this.self = self;
        this.cluster = cluster;
        this.storedConfig = storedConfig;
        this.localGreeting = Greeting.of(
                        cluster, activeParameters(storedConfig.parameterHistory()), storedConfig.genesisRegistry())
                .withService(storedConfig.service())
                .withJars(jars);
        this.nanoTime = nanoTime;
        this.startedNanos = nanoTime.getAsLong();
        this.clientsConfirmed =
                cluster.administrators().exist() || cluster.clients().equals(storedConfig.confirmedClients());
    }

    /** Returns the active execution parameters, skipping those that await activation. */
    private static ExecutionParameters activeParameters(List<ExecutionParameters> parameterHistory) {
        return parameterHistory.get(
                parameterHistory.size() - (ProtocolUpgradeWatcher.isActivationPending(parameterHistory) ? 2 : 1));
    }

    /** Adds the services that have pinned jars in the recovered state to the greeting. Call it before peers connect. */
    public synchronized void announcePinnedServices(Set<String> names) {
        localGreeting = localGreeting.withPinnedServices(names);
    }

    /** Returns the greeting that this replica sends to its peers. */
    public Bytes greeting() {
        return localGreeting.encode();
    }

    /** Records the greeting of a peer that has connected. */
    public synchronized void onGreeting(int replica, Bytes greeting) {
        Greeting peerGreeting = Greeting.decode(greeting);
        List<String> before = differences.getOrDefault(replica, List.of());
        List<String> now = peerGreeting.differences(localGreeting);
        peerGreetings.put(replica, peerGreeting);
        Map<Integer, List<String>> next = new TreeMap<>(differences);
        next.put(replica, now);
        next.values().removeIf(List::isEmpty);
        differences = Collections.unmodifiableMap(next);
        if (Greeting.areServiceDifferences(now) && !now.equals(before)) {
            LOG.warn(
                    "replica {}: replica {} runs a different service" + " build: {}",
                    self,
                    replica,
                    String.join("; ", now));
        } else if (!now.isEmpty() && !now.equals(before)) {
            LOG.warn(
                    "replica {}: replica {} runs with a different cluster.json: {}. The file must be"
                            + " the same everywhere",
                    self,
                    replica,
                    String.join("; ", now));
        }
        confirmClientsIfPeersAgree();
    }

    /** Returns the differences for each peer that has a different configuration. */
    public Map<Integer, List<String>> differences() {
        return differences;
    }

    /**
     * Returns the reason why this replica must halt, if more than f peers have a configuration that would lead to a
     * different state. At least one of those peers is correct.
     */
    public synchronized Optional<String> conflictReason() {
        List<Integer> others = new ArrayList<>();
        String reason = "";
        for (Map.Entry<Integer, Greeting> each : peerGreetings.entrySet()) {
            Optional<String> found = each.getValue().conflictReason(localGreeting);
            if (found.isPresent() && !each.getValue().differsOnlyInClientCount(localGreeting)) {
                others.add(each.getKey());
                reason = found.get();
            }
        }
        return others.size() > cluster.quorum().faulty()
                ? Optional.of("replicas " + others + " are configured differently from this one: " + reason)
                : Optional.empty();
    }

    private boolean areClientsConfirmed() {
        if (!clientsConfirmed) {
            confirmClientsIfPeersAgree();
        }
        return clientsConfirmed;
    }

    private synchronized void confirmClientsIfPeersAgree() {
        long sinceStart = TimeUnit.NANOSECONDS.toMillis(nanoTime.getAsLong() - startedNanos);
        boolean complete =
                peerGreetings.size() >= cluster.replicas().size() - 1 || sinceStart >= GREETING_TIMEOUT_MILLIS;
        if (clientsConfirmed || !complete || peerGreetings.isEmpty()) {
            return;
        }
        for (Greeting peerGreeting : peerGreetings.values()) {
            // If a peer's build does not report its clients, trust that the operator has updated it.
            if (peerGreeting.listsClients() && !peerGreeting.hasSameClients(localGreeting)) {
                return;
            }
        }
        storedConfig.confirmClients();
        clientsConfirmed = true;
        LOG.info(
                "replica {}: all replicas know the {} clients of its cluster.json",
                self,
                cluster.clients().size());
    }

    /** Returns the keys that are accepted on requests from clients. */
    public ClientKeys keysForNewRequests() {
        ClientKeys now = ClientKeys.fromList(keys(cluster.clients()));
        ClientKeys before = ClientKeys.fromList(keys(storedConfig.confirmedClients()));
        return client -> (areClientsConfirmed() ? now : before).of(client);
    }

    /** Returns the keys that are accepted on ordered requests: both the current and the previous ones. */
    public ClientKeys keysForOrderedRequests() {
        List<PublicKey> now = keys(cluster.clients());
        List<PublicKey> before = keys(storedConfig.confirmedClients());
        ClientKeys inFile = ClientKeys.fromList(now);
        if (now.equals(before)) {
            return inFile;
        }
        ClientKeys known = ClientKeys.fromList(before);
        return client -> {
            List<PublicKey> first = inFile.of(client);
            List<PublicKey> second = known.of(client);
            if (first.isEmpty() || first.equals(second)) {
                return second;
            }
            return second.isEmpty() ? first : List.of(first.get(0), second.get(0));
        };
    }

    private static List<PublicKey> keys(List<ClientInfo> clients) {
        return clients.stream().map(ClientInfo::publicKey).toList();
    }
}
