package io.pbft.replica.server.status;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.StuckCall;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.net.MessageCounters;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Assembles a replica's {@link ReplicaStatus} for one era. Thread-safe. */
public final class LocalStatus {
    private final int id;
    private final ClusterConfig cluster;
    private final MessageCounters counters;
    private final Set<Integer> connectedPeers;
    private final long startedNanos = System.nanoTime();
    private volatile @Nullable Throwable haltCause;

    /** Creates an instance that reads the connected peers from the live set {@code connectedPeers}. */
    public LocalStatus(int id, ClusterConfig cluster, MessageCounters counters, Set<Integer> connectedPeers) {
        this.id = id;
        this.cluster = cluster;
        this.counters = counters;
        this.connectedPeers = connectedPeers;
    }

    /** Records that the replica has halted. */
    public void recordHalt(Throwable cause) {
        haltCause = cause;
    }

    /** Returns whether this replica has proof that it is not a member of the next era. */
    public boolean isRemoved() {
        return counters.eventCount(CoreEvent.REMOVED) > 0;
    }

    /** Builds the status. {@code otherConfigurations} contains the configuration differences by peer. */
    public ReplicaStatus buildStatus(
            ReplicaReport report,
            Optional<TransferReport> transfer,
            DiskStatus disk,
            Map<Integer, List<String>> otherConfigurations,
            Optional<LedgerStatus> ledger,
            ServiceReport services,
            Optional<StuckCall> stuck,
            Optional<Concern> diskStall) {
        Throwable cause = haltCause;
        return new ReplicaStatus(
                id,
                ProcessHandle.current().pid(),
                role(report),
                cause != null ? "HALTED" : stuck.isPresent() ? Readiness.STUCK : state(report),
                Era.within(report.view()),
                report.lastExecuted(),
                report.stableCheckpoint(),
                report.stateRoot().toHex(),
                report.executedOperations(),
                report.logSlots(),
                report.queuedRequests(),
                report.viewChanges(),
                List.copyOf(connectedPeers),
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startedNanos),
                report.ignoredMessages(),
                counters.rejectionsBySender(),
                eventCounts(),
                disk,
                transfer.orElse(null),
                otherConfigurations,
                cause == null ? null : HaltCause.text(cause),
                Stream.concat(report.concerns().stream(), diskStall.stream()).toList(),
                cluster.era().number(),
                ledger.orElse(null),
                services,
                stuck.orElse(null));
    }

    private String role(ReplicaReport report) {
        if (!cluster.era().members().has(id)) {
            return "learner";
        }
        return report.primary() && !isRemoved() ? "primary" : "backup";
    }

    /** Reports NO_QUORUM if too few peers are connected, even if the core's status is normal. */
    private String state(ReplicaReport report) {
        if (isRemoved()) {
            return Readiness.REMOVED;
        }
        boolean alone = report.status() == ReplicaReport.Status.NORMAL
                && !Readiness.hasQuorum(cluster.quorum(), connectedPeers.size());
        return alone ? Readiness.NO_QUORUM : report.status().name();
    }

    private Map<String, Long> eventCounts() {
        Map<String, Long> events = new TreeMap<>();
        for (CoreEvent event : CoreEvent.values()) {
            events.put(event.name(), counters.eventCount(event));
        }
        return events;
    }
}
