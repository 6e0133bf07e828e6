package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Identities;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Stores the identities that proposals have restored (rule: agreed organizations). Not thread-safe.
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

    /** Returns a local number that increases with each restoration, which has no configuration number. */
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

    void apply(Action action) {
        if (action instanceof Action.RestoreIdentity restore) {
            restored.put(Bytes.utf8(restore.organization()), restore.generation());
            restorationCount++;
        }
    }

    /** Removes the entries of expelled members, so that a namesake needs its own vote. */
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
