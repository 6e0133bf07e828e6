package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClientKeys;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.replica.core.ExecutionParameters;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
 * report the same clients. For the first {@link #ABSENT_MILLIS} after a start it waits for every peer, and afterwards
 * only for those that have sent a greeting. A faulty peer can block the change, which is visible in the log, but cannot
 * harm existing clients. Ordered and forwarded requests are verified with either key, because replicas do not switch at
 * the same moment.
 *
 * <p>Thread-safe.
 */
public final class PeerConfigTracker {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConfigTracker.class);

    /** How long after its start a replica waits for peers that have not sent a greeting. */
    static final long ABSENT_MILLIS = 10_000;

    private final int self;
    private final ClusterConfig cluster;
    private final KeptConfiguration kept;
    private final Greeting own;
    private final LongSupplier nanoTime;
    private final long startedNanos;
    private final Map<Integer, Greeting> heard = new TreeMap<>();

    /** The configuration differences by peer. Cached, because the status reads them several times per second. */
    private volatile Map<Integer, List<String>> differences = Map.of();

    private volatile boolean allKnown;

    /** Creates a tracker that reads monotonic nanoseconds from {@code nanoTime}. */
    PeerConfigTracker(int self, ClusterConfig cluster, KeptConfiguration kept, LongSupplier nanoTime) {
        this(self, cluster, kept, List.of(), nanoTime);
    }

    /** Creates the tracker of a replica that has loaded services from jars. */
    public PeerConfigTracker(
            int self, ClusterConfig cluster, KeptConfiguration kept, List<ServiceBuild> jars, LongSupplier nanoTime) {
        this.self = self;
        this.cluster = cluster;
        this.kept = kept;
        this.own = Greeting.of(cluster, now(kept.terms()), kept.founders())
                .with(kept.service())
                .withJars(jars);
        this.nanoTime = nanoTime;
        this.startedNanos = nanoTime.getAsLong();
        this.allKnown = cluster.administrators().exist() || cluster.clients().equals(kept.clientsBefore());
    }

    /** Returns the active execution parameters, skipping those that await activation. */
    private static ExecutionParameters now(List<ExecutionParameters> terms) {
        return terms.get(terms.size() - (ProtocolUpgradeWatcher.isPending(terms) ? 2 : 1));
    }

    /** Returns the greeting that this replica sends to its peers. */
    public Bytes greeting() {
        return own.encode();
    }

    /** Records the greeting of a peer that has connected. */
    public synchronized void heard(int replica, Bytes greeting) {
        Greeting said = Greeting.decode(greeting);
        List<String> before = differences.getOrDefault(replica, List.of());
        List<String> now = said.differences(own);
        heard.put(replica, said);
        Map<Integer, List<String>> next = new TreeMap<>(differences);
        next.put(replica, now);
        next.values().removeIf(List::isEmpty);
        differences = Collections.unmodifiableMap(next);
        if (Greeting.isOfPrograms(now) && !now.equals(before)) {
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
        look();
    }

    /** Returns the differences for each peer that has a different configuration. */
    public Map<Integer, List<String>> differences() {
        return differences;
    }

    /**
     * Returns the reason why this replica must halt, if more than f peers have a configuration that would lead to a
     * different state. At least one of those peers is correct.
     */
    public synchronized Optional<String> conflict() {
        List<Integer> others = new ArrayList<>();
        String reason = "";
        for (Map.Entry<Integer, Greeting> each : heard.entrySet()) {
            Optional<String> found = each.getValue().conflict(own);
            if (found.isPresent() && !each.getValue().sharesOtherwise(own)) {
                others.add(each.getKey());
                reason = found.get();
            }
        }
        return others.size() > cluster.quorum().faulty()
                ? Optional.of("replicas " + others + " are configured differently from this one: " + reason)
                : Optional.empty();
    }

    private boolean areKnownToAll() {
        if (!allKnown) {
            look();
        }
        return allKnown;
    }

    private synchronized void look() {
        long sinceStart = TimeUnit.NANOSECONDS.toMillis(nanoTime.getAsLong() - startedNanos);
        boolean complete = heard.size() >= cluster.replicas().size() - 1 || sinceStart >= ABSENT_MILLIS;
        if (allKnown || !complete || heard.isEmpty()) {
            return;
        }
        for (Greeting said : heard.values()) {
            // If a peer's build does not report its clients, trust that the operator has updated it.
            if (said.namesClients() && !said.hasClientsOf(own)) {
                return;
            }
        }
        kept.clientsAreKnown();
        allKnown = true;
        LOG.info(
                "replica {}: all replicas know the {} clients of its cluster.json",
                self,
                cluster.clients().size());
    }

    /** Returns the keys that are accepted on requests from clients. */
    public ClientKeys taken() {
        ClientKeys now = ClientKeys.listed(keys(cluster.clients()));
        ClientKeys before = ClientKeys.listed(keys(kept.clientsBefore()));
        return client -> (areKnownToAll() ? now : before).of(client);
    }

    /** Returns the keys that are accepted on ordered requests: both the current and the previous ones. */
    public ClientKeys ordered() {
        List<PublicKey> now = keys(cluster.clients());
        List<PublicKey> before = keys(kept.clientsBefore());
        ClientKeys inFile = ClientKeys.listed(now);
        if (now.equals(before)) {
            return inFile;
        }
        ClientKeys known = ClientKeys.listed(before);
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
