package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Identities;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Stores the identities that proposals have restored (rule: agreed organizations). Not thread-safe.
 *
 * <p>If {@code west} is expelled and that name is admitted again, services see the newcomer as {@code west.2}, so it
 * does not own the data of its predecessor. The number is the identity's <i>generation</i>. If the same organization
 * has in fact returned, a proposal can restore its earlier identity.
 *
 * <pre>
 * 'OI' | name  -&gt;  the generation of that member's identity (8)
 * </pre>
 */
final class MemberIdentities {
    private final ReconfigurationState reconfiguration;
    private final StoredNumbers restored = new StoredNumbers(SystemEntry.RESTORED_IDENTITY);
    private boolean active;
    private long restorationCount;

    MemberIdentities(ReconfigurationState reconfiguration) {
        this.reconfiguration = reconfiguration;
    }

    /** Returns whether the feature level permits restoring and listing identities. */
    boolean isActive() {
        return active;
    }

    void setActive(boolean active) {
        this.active = active;
    }

    /**
     * Returns the number of restorations that this object has applied, which is not part of the replicated state.
     * {@link OwnershipCache} needs it to notice a restoration, because the configuration number does not change.
     */
    long restorationCount() {
        return restorationCount;
    }

    Identities snapshot() {
        Map<String, Integer> generations = new TreeMap<>();
        restored.entries().forEach((name, generation) -> generations.put(name.toUtf8(), generation.intValue()));
        return new Identities(reconfiguration.expulsionCounts(), generations);
    }

    boolean permits(Action.RestoreIdentity restore) {
        return active && snapshot().obstacle(reconfiguration.charter(), restore).isEmpty();
    }

    void restore(Action.RestoreIdentity restore) {
        restored.put(Bytes.utf8(restore.organization()), restore.generation());
        restorationCount++;
    }

    /**
     * Removes the entries of expelled members. Otherwise, the next organization that is admitted under the same name
     * would receive the restored identity, and the data that belongs to it, without a vote.
     */
    void onCharterAdopted(Charter next) {
        List.copyOf(restored.entries().keySet()).stream()
                .filter(name -> next.organization(name.toUtf8()).isEmpty())
                .forEach(restored::remove);
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        restored.drainChanges(changes);
    }

    void load(List<StateView.Entry> entries) {
        restored.load(entries);
    }
}
