package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Decides which renewals to remove from the replicated state. Every era change loads all stored plans, and proactive
 * recovery adds plans forever, so only the latest renewals are retained. Plans that administrators signed are never
 * removed.
 *
 * <p>Removing a renewal weakens only one rule, because all other rules need at most the latest two renewals. The check
 * that a new key is unused no longer covers the keys of a removed plan. That gives an attacker nothing. A correct
 * recovery agent always generates a fresh key, and a faulty agent could just as well generate a fresh key and leak it.
 *
 * <pre>
 * 'K' -&gt; 1, if administrators have activated pruning in a cluster that was created before release 0.4.0
 * </pre>
 *
 * <p>Not thread-safe.
 */
final class RenewalHistory {
    static final int RETAINED_RENEWALS = 128;

    /** Bounds the work of one renewal in a cluster that has a long history when pruning is activated. */
    private static final int PRUNED_PER_STEP_MAX = 4_096;

    private final boolean prunesFromStart;

    /** The era of each stored renewal, by configuration number. */
    private final TreeMap<Long, Long> eraByConfiguration = new TreeMap<>();

    private boolean pruningEnabled;
    private boolean pruningFlagChanged;

    RenewalHistory(boolean prunesFromStart) {
        this.prunesFromStart = prunesFromStart;
        this.pruningEnabled = prunesFromStart;
    }

    void activatePruning() {
        pruningFlagChanged |= !pruningEnabled;
        pruningEnabled = true;
    }

    /**
     * Records an adopted plan if it is a renewal, which means that a recovery key signed it. A key cannot be both a
     * recovery key and an administrator's key, so a plan of the administrators is never mistaken for a renewal and
     * removed.
     */
    void addIfRenewal(long number, Plan.Approved approved) {
        if (KeyRenewal.signingAgent(approved.plan().recovery(), approved).isPresent()) {
            eraByConfiguration.put(number, approved.plan().era());
        }
    }

    /** Returns the eras of the renewals to remove now, by configuration number. */
    SortedMap<Long, Long> removeExpired() {
        TreeMap<Long, Long> expired = new TreeMap<>();
        while (pruningEnabled
                && eraByConfiguration.size() > RETAINED_RENEWALS
                && expired.size() < PRUNED_PER_STEP_MAX) {
            Map.Entry<Long, Long> oldest = eraByConfiguration.pollFirstEntry();
            expired.put(oldest.getKey(), oldest.getValue());
        }
        return expired;
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        if (pruningFlagChanged) {
            changes.put(SystemEntry.PRUNING_ACTIVATION.key(), Optional.of(Bytes.wrap(new byte[] {1})));
            pruningFlagChanged = false;
        }
    }

    /** Resets this history to a checkpoint. The caller must then {@link #addIfRenewal} its plans. */
    void load(List<StateView.Entry> entries) {
        eraByConfiguration.clear();
        pruningFlagChanged = false;
        pruningEnabled = prunesFromStart
                || entries.stream().anyMatch(entry -> SystemEntry.PRUNING_ACTIVATION.matches(entry.key()));
    }
}
