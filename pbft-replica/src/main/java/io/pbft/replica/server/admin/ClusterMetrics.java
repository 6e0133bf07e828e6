package io.pbft.replica.server.admin;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.server.doctor.Margin;
import io.pbft.replica.server.doctor.Verdict;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Readiness;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Registers cluster-level metrics such as peer connectivity, readiness and clock offsets. Thread-safe. */
final class ClusterMetrics {
    private static final List<String> STATES = List.of(
            "NORMAL",
            Readiness.NO_QUORUM,
            "VIEW_CHANGE",
            "REJOINING",
            "JOINING",
            "HALTED",
            Readiness.REMOVED,
            Readiness.STUCK);

    private final MeterRegistry registry;

    /** A strong reference, because the registry references measured objects only weakly. */
    private final ClusterMonitor monitor;

    private final ClusterConfig cluster;
    private final Set<String> registeredReasons = ConcurrentHashMap.newKeySet();
    private volatile Optional<Margin> margin = Optional.empty();

    ClusterMetrics(MeterRegistry registry, ClusterConfig cluster, int self, ClusterMonitor monitor) {
        this.registry = registry;
        this.monitor = monitor;
        this.cluster = cluster;
        Quorum quorum = cluster.quorum();
        // A removed replica knows only the previous cluster size, which would trigger false quorum alerts.
        registerGauge("pbft.replicas", "Number of replicas in the cluster", w -> isRemoved(w) ? 0 : quorum.replicas());
        registerGauge("pbft.quorum", "Number of replicas in a quorum", w -> isRemoved(w) ? 0 : quorum.quorum());
        registerGauge(
                "pbft.ready",
                "1 if the replica is connected to a quorum, caught up and voting",
                w -> w.healthReport().ready() ? 1 : 0);
        registerGauge(
                "pbft.peers.connected",
                "Number of connected peers",
                w -> w.healthReport().status().connectedReplicas().size());
        registerGauge(
                "pbft.disk.free.bytes",
                "Free space on the file system of the data directory",
                w -> w.healthReport().freeBytes());
        for (String state : STATES) {
            Gauge.builder(
                            "pbft.state",
                            monitor,
                            w -> w.healthReport().status().state().equals(state) ? 1 : 0)
                    .description("1 if the replica is in this state")
                    .tag("state", state)
                    .register(registry);
        }
        for (ClusterConfig.ReplicaInfo other : cluster.replicas()) {
            if (other.id() != self) {
                Gauge.builder("pbft.clock.ahead.seconds", monitor, w -> clockOffsetMillis(w, other.id()) / 1_000.0)
                        .description("Offset by which the peer's clock is ahead of the local clock")
                        .tag("peer", Integer.toString(other.id()))
                        .register(registry);
            }
        }
        registerMarginGauges();
        registerRecoveryGauges(cluster.era().recovery());
        String configuration = Digest.of(Bytes.utf8(cluster.toJson())).toHex().substring(0, 16);
        Gauge.builder("pbft.build.info", () -> 1)
                .description("Build version, Java version and configuration digest")
                .tag("version", ClusterMonitor.buildVersion())
                .tag("java", Runtime.version().toString())
                .tag("configuration", configuration)
                .register(registry);
    }

    /** Every replica reports the verdicts about all members, so a compromised replica cannot hide its own. */
    private void registerMarginGauges() {
        registerGauge(
                "pbft.fault.margin",
                "Number of further replicas that the cluster can lose, or -1 if no quorum is known to work",
                w -> margin.filter(known -> !isRemoved(w))
                        .map(known -> (double) known.spare())
                        .orElse(Double.NaN));
        for (int member : cluster.era().members().ids()) {
            for (Verdict.Kind kind : Verdict.Kind.values()) {
                Gauge.builder("pbft.member.verdict", () -> hasVerdict(member, kind) ? 1 : 0)
                        .description("1 if the reports of all replicas lead to this verdict about the member")
                        .tags("member", Integer.toString(member), "verdict", kind.name())
                        .register(registry);
            }
        }
    }

    private boolean hasVerdict(int member, Verdict.Kind kind) {
        return margin.stream()
                .flatMap(known -> known.verdicts().stream())
                .anyMatch(verdict -> verdict.replica() == member && verdict.kind() == kind);
    }

    /** Computes the margin once for all its gauges. Called before each scrape. */
    void updateMargin() {
        margin = Optional.of(Margin.of(cluster, monitor.probeResults(), new Ed25519()));
    }

    /** Every replica reports all ages from the agreed configuration, so a compromised replica cannot hide its own. */
    private void registerRecoveryGauges(RecoveryPolicy policy) {
        registerGauge(
                "pbft.recovery.period.seconds",
                "Period of proactive recovery, or 0 if it is disabled",
                w -> policy.periodSeconds());
        for (RecoveryPolicy.Agent agent : policy.agents()) {
            Gauge.builder(
                            "pbft.recovery.age.seconds",
                            () -> (System.currentTimeMillis() - agent.renewedMillis()) / 1_000.0)
                    .description("Time since a recovery agent last replaced the member's key")
                    .tag("member", Integer.toString(agent.replica()))
                    .register(registry);
        }
    }

    /** Registers counters for newly seen reasons to ignore a message. Called before each scrape. */
    void registerIgnoreCounters() {
        for (String reason : monitor.healthReport().status().ignored().keySet()) {
            if (registeredReasons.add(reason)) {
                FunctionCounter.builder("pbft.messages.ignored", monitor, w -> ignoredCount(w, reason))
                        .description("Valid messages that had no effect")
                        .tag("reason", reason)
                        .tag("description", IgnoreReason.describe(reason))
                        .register(registry);
            }
        }
    }

    private static boolean isRemoved(ClusterMonitor watch) {
        return watch.healthReport().status().state().equals(Readiness.REMOVED);
    }

    private static double clockOffsetMillis(ClusterMonitor watch, int replica) {
        return watch.probeResults().stream()
                .filter(probe -> probe.id() == replica)
                .mapToLong(ProbeResult::certainClockOffsetMillis)
                .sum();
    }

    private static double ignoredCount(ClusterMonitor watch, String reason) {
        Map<String, Long> counts = watch.healthReport().status().ignored();
        return counts.getOrDefault(reason, 0L);
    }

    private void registerGauge(
            String name, String description, java.util.function.ToDoubleFunction<ClusterMonitor> value) {
        Gauge.builder(name, monitor, value).description(description).register(registry);
    }
}
