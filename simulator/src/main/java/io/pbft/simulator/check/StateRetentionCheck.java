package io.pbft.simulator.check;

import java.util.Map;
import java.util.TreeMap;

/**
 * Checks that a correct replica that has the state of its stable checkpoint retains it, also across restarts, until a
 * later checkpoint is stable (rule: stable states stay). The liveness check cannot observe
 * this, because a lagging peer falls back to a later state that f + 1 replicas have signed. Not thread-safe.
 */
final class StateRetentionCheck {
    private final ViolationCollector findings;

    /** The stable checkpoint whose state each replica was last seen to have. */
    private final Map<Integer, Long> retainedSeqs = new TreeMap<>();

    /** The sequence number below which each replica's state transfers may have discarded states. */
    private final Map<Integer, Long> discardedBelow = new TreeMap<>();

    /** The last stable checkpoint that each replica has started to fetch. */
    private final Map<Integer, Long> fetchedSeqs = new TreeMap<>();

    StateRetentionCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    /** The check does not cover a stable state that is empty, or that may be wrong because the replica had to fetch it. */
    void onStateTransfer(int replica, long seq, long stable) {
        if (seq == stable) {
            fetchedSeqs.put(replica, stable);
        }
        discardedBelow.merge(
                replica, fetchedSeqs.getOrDefault(replica, 0L) == stable || stable == 0 ? seq : stable, Math::max);
    }

    void onReinstalled(int replica) {
        retainedSeqs.remove(replica);
    }

    void onStoreReport(int replica, long stable, boolean hasState) {
        if (hasState) {
            retainedSeqs.put(replica, stable);
        } else if (retainedSeqs.remove(replica, stable) && discardedBelow.getOrDefault(replica, 0L) <= stable) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " has discarded the state of its stable checkpoint " + stable);
        }
    }
}
