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
 * What the other replicas say of their configurations ({@link Greeting}), and whose requests are taken therefore.
 *
 * <p>A client that is new in this replica's {@code cluster.json} may be unknown to the others, whose files are changed one
 * after the other. If its requests were taken, they would wait here for a primary that refuses them, or be proposed to
 * backups that refuse the batch; and whoever waits in vain accuses the primary. So the clients from before are served, by
 * their keys from before, until all replicas have the same clients as this one: all that were heard, and, for the first
 * {@link #ABSENT_MILLIS} after a start, all that there are. One that keeps on lying about it can keep the change from
 * taking effect, which the log shows, and harms nobody who was served before. What is ordered is verified by either key,
 * and so is what a replica passes on, since not all come to know at the same moment.
 *
 * <p>Thread-safe.
 */
public final class PeerConfigTracker {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConfigTracker.class);

    /** For so long after its start a replica waits to hear from those that it has never heard. */
    static final long ABSENT_MILLIS = 10_000;

    private final int self;
    private final ClusterConfig cluster;
    private final KeptConfiguration kept;
    private final Greeting own;
    private final LongSupplier nanoTime;
    private final long startedNanos;
    private final Map<Integer, Greeting> heard = new TreeMap<>();

    /** For each replica that runs with another configuration, in which points. Its status has them several times a second. */
    private volatile Map<Integer, List<String>> differences = Map.of();

    private volatile boolean allKnown;

    /** @param nanoTime as {@link System#nanoTime} */
    public PeerConfigTracker(int self, ClusterConfig cluster, KeptConfiguration kept, LongSupplier nanoTime) {
        this.self = self;
        this.cluster = cluster;
        this.kept = kept;
        this.own = Greeting.of(cluster, now(kept.terms()), kept.founders()).with(kept.service());
        this.nanoTime = nanoTime;
        this.startedNanos = nanoTime.getAsLong();
        this.allKnown = cluster.administrators().exist() || cluster.clients().equals(kept.clientsBefore());
    }

    /** Those that are to come when an administrator says so are not what it executes under. */
    private static ExecutionParameters now(List<ExecutionParameters> terms) {
        return terms.get(terms.size() - (ProtocolUpgradeWatcher.isPending(terms) ? 2 : 1));
    }

    /** What this replica tells the others. */
    public Bytes greeting() {
        return own.encode();
    }

    /** Another replica has connected, and said this. */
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
            LOG.warn("replica {}: replica {} has another program: {}", self, replica, String.join("; ", now));
        } else if (!now.isEmpty() && !now.equals(before)) {
            LOG.warn(
                    "replica {}: replica {} runs with another cluster.json: {}. The file must be the same everywhere",
                    self,
                    replica,
                    String.join("; ", now));
        }
        look();
    }

    /** For each replica that runs with another configuration, in which points. */
    public Map<Integer, List<String>> differences() {
        return differences;
    }

    /**
     * Why this replica must not go on: more others than may be faulty come to another state under what they execute than it does
     * itself. One that is right to go on has them as neighbours that do not.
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
                ? Optional.of("replicas " + others + " are configured otherwise than this one: " + reason)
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
            // A build that says nothing of it is taken at its operator's word.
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

    /** Whose requests are taken. */
    public ClientKeys taken() {
        ClientKeys now = ClientKeys.listed(keys(cluster.clients()));
        ClientKeys before = ClientKeys.listed(keys(kept.clientsBefore()));
        return client -> (areKnownToAll() ? now : before).of(client);
    }

    /** Whose requests may be ordered: all in the file, and all from before. */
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
