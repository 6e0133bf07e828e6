package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Tracks the sequence number after which the {@link Registry} is active. Not thread-safe. */
final class RegistryActivation {

    private final GenesisRegistry genesis;
    private final int window;

    /** The sequence number after which the registry is active. */
    private long activeAfterSeq;

    /** Whether {@code ActivateRegistry} was executed since the last checkpoint. */
    private boolean activationChanged;

    private boolean activationReported;

    RegistryActivation(GenesisRegistry genesis, int window) {
        this.genesis = genesis;
        this.window = window;
        this.activeAfterSeq = genesis.activeAfterSeq();
    }

    long activeAfterSeq() {
        return activeAfterSeq;
    }

    boolean isActiveAt(long seq) {
        return genesis.hasAdministrators() && seq > activeAfterSeq;
    }

    long pendingActivationSeq(long lastExecuted) {
        return lastExecuted < activeAfterSeq && activeAfterSeq != GenesisRegistry.NOT_ACTIVATED ? activeAfterSeq : 0;
    }

    boolean pollActivated(long lastExecuted) {
        boolean has = !activationReported
                && genesis.activeAfterSeq() == GenesisRegistry.NOT_ACTIVATED
                && isActiveAt(lastExecuted + 1);
        activationReported |= has;
        return has;
    }

    boolean acceptsAdminRequests(long lastExecuted) {
        return isActiveAt(lastExecuted + 1)
                || (genesis.hasAdministrators() && activeAfterSeq == GenesisRegistry.NOT_ACTIVATED);
    }

    void scheduleActivation(long seq) {
        if (activeAfterSeq == GenesisRegistry.NOT_ACTIVATED) {
            activeAfterSeq = seq + window;
            activationChanged = true;
        }
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        if (activationChanged) {
            changes.put(SystemEntry.REGISTRY_ACTIVATION.key(), Optional.of(ClientTable.encodeLongs(activeAfterSeq)));
            activationChanged = false;
        }
    }

    void load(List<StateView.Entry> entries) {
        activationChanged = false;
        activeAfterSeq = genesis.activeAfterSeq();
        for (StateView.Entry entry : entries) {
            if (SystemEntry.REGISTRY_ACTIVATION.matches(entry.key())) {
                activeAfterSeq = entry.value().asReadOnlyBuffer().getLong();
            }
        }
    }
}
