package io.pbft.simulator.check;

import java.util.Map;
import java.util.TreeMap;

/**
 * Checks that a correct replica that has the state of its stable checkpoint retains it, also across restarts, until a
 * later checkpoint is stable or it fetches a later state (rule: stable states stay). The liveness check cannot observe
 * this, because a lagging peer falls back to a later state that f + 1 replicas have signed. Not thread-safe.
 */
final class StateRetentionCheck {
    private final ViolationCollector findings;

    /** The stable checkpoint whose state each replica was last seen to have. */
    private final Map<Integer, Long> retainedSeqs = new TreeMap<>();

    /** The highest target of each replica's state transfers. Installing it discards all earlier states. */
    private final Map<Integer, Long> transferTargets = new TreeMap<>();

    StateRetentionCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onStateTransfer(int replica, long seq) {
        transferTargets.merge(replica, seq, Math::max);
    }

    void onReinstalled(int replica) {
        retainedSeqs.remove(replica);
    }

    void onStoreReport(int replica, long stable, boolean hasState) {
        if (hasState) {
            retainedSeqs.put(replica, stable);
        } else if (retainedSeqs.remove(replica, stable) && transferTargets.getOrDefault(replica, 0L) <= stable) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " has discarded the state of its stable checkpoint " + stable);
        }
    }
}
