package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.core.ExecutionParameters;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the configurations that peers report in their {@link Greeting}. Thread-safe. */
public final class PeerConfigTracker {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConfigTracker.class);

    private final int self;
    private final ClusterConfig cluster;
    private volatile Greeting localGreeting;
    private final Map<Integer, Greeting> peerGreetings = new TreeMap<>();

    /** The configuration differences by peer. Cached, because the status reads them several times per second. */
    private volatile Map<Integer, List<String>> differences = Map.of();

    /** @param jars the services that the replica has loaded from jars */
    public PeerConfigTracker(
            int self, ClusterConfig cluster, StoredConfiguration storedConfig, List<ServiceBuild> jars) {
        this.self = self;
        this.cluster = cluster;
        List<ExecutionParameters> history = RegistryMigration.withoutPreparation(storedConfig.parameterHistory());
        this.localGreeting = Greeting.of(cluster, history.get(history.size() - 1), storedConfig.genesisRegistry())
                .withService(storedConfig.service())
                .withJars(jars);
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
            if (found.isPresent()) {
                others.add(each.getKey());
                reason = found.get();
            }
        }
        return others.size() > cluster.quorum().faulty()
                ? Optional.of("replicas " + others + " are configured differently from this one: " + reason)
                : Optional.empty();
    }
}
