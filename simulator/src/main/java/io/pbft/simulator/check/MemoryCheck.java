package io.pbft.simulator.check;

import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.RequestQueue;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import java.util.Map;
import java.util.TreeMap;

/** Checks the sizes of a correct replica's log, queue, reply cache and journal. Not thread-safe. */
final class MemoryCheck {
    /** The number of journal entries allowed per log slot and view. */
    private static final int JOURNAL_ENTRIES_PER_SLOT = 5;

    /** An outcome and its certificate, which do not depend on the view. */
    private static final int OUTCOME_ENTRIES_PER_SLOT = 2;

    private final ViolationCollector findings;
    private final SimOptions options;
    private final ProtocolParameters maxParameters;

    /** By replica, the slots below its window that it could not truncate, until its journal fits the window again. */
    private final Map<Integer, Long> retainedSlots = new TreeMap<>();

    MemoryCheck(ViolationCollector findings, SimOptions options, ProtocolParameters maxParameters) {
        this.findings = findings;
        this.options = options;
        this.maxParameters = maxParameters;
    }

    void check(int replica, ReplicaReport report, int journalEntries, long highestView, long nowMicros) {
        long window = maxParameters.window();
        long clients = (long) options.clients() + (options.hasAdministration() ? options.administratorCount() : 0);
        long sessionWindow = maxParameters.sessionWindow();
        long quota = (long) options.replicas() * RequestQueue.CLIENT_REQUESTS_MAX;
        // Only a Byzantine client can fill its quota, but a lagging replica may queue the whole workload.
        long requests = options.byzantineClients().size() * quota + options.operationCount() + clients * sessionWindow;
        if (options.hasFault(NodeFault.Kind.REPLACE_REPLICA)) {
            // A learner reports that it is ready once per status interval. It opens new sessions without waiting for a
            // reply, so a stalled cluster queues these requests until they fill the learner's quota.
            requests += Math.min(quota, nowMicros / 1_000 / options.parameters().statusIntervalMillis());
        }
        long replies = ClientTable.CACHED_WINDOWS_MAX * sessionWindow + Limits.BATCH_OPERATIONS_MAX;
        require(replica, report.logSlots(), "sequence numbers in its log", window);
        require(replica, report.queuedRequests(), "queued requests", Math.min(requests, clients * quota));
        require(replica, report.resultBytes(), "bytes of cached results", maxParameters.resultBytesMax());
        require(replica, report.cachedReplies(), "cached replies", clients * replies);
        // Each view may order the whole window again, and the previous window may still await its truncation.
        long entriesPerSlot = JOURNAL_ENTRIES_PER_SLOT * (highestView + 2) + 2 * OUTCOME_ENTRIES_PER_SLOT;
        if (journalEntries <= entriesPerSlot * window) {
            retainedSlots.remove(replica);
        }
        // A replica that fetches a state votes in a moving window (rule: state before truncation).
        long lag = Math.max(0, report.stableCheckpoint() - report.lastExecuted());
        long slots = window + retainedSlots.merge(replica, lag, Math::max);
        require(replica, journalEntries, "journal entries", entriesPerSlot * slots);
    }

    private void require(int replica, long size, String unit, long limit) {
        if (size > limit) {
            findings.report(
                    Check.MEMORY, "replica " + replica + " has " + size + " " + unit + ", but the limit is " + limit);
        }
    }
}
