package io.pbft.cli.backup;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.replica.host.timer.TimerAdministration;
import io.pbft.replica.timer.TimerTable;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Option;

/**
 * Applies the operator's decision on the clients' waiting timers in a restore. Such a timer acts with its client's
 * earlier permissions, so the timers of revoked clients are cancelled by default.
 */
final class RestoredTimers {
    @Option(
            names = "--keep-timers-of",
            split = ",",
            paramLabel = "ID",
            description = "Keep the waiting timers of these clients, even if they are revoked.")
    private Set<Integer> kept = new TreeSet<>();

    @Option(
            names = "--cancel-timers",
            description = "Cancel the waiting timers of all other clients (default: only those of revoked clients)."
                    + " Timers that services have set are always restored.")
    private boolean cancelsOthers;

    /** The clients that have waiting timers and are not in {@link #kept}. */
    private final Set<Integer> others = new TreeSet<>();

    /** Receives each entry of the backup, before the other methods are called. */
    void inspect(StateEntry entry) {
        if (!entry.system()) {
            TimerTable.waitingClient(entry.key(), entry.value()).stream()
                    .filter(client -> !kept.contains(client))
                    .forEach(others::add);
        }
    }

    /** Selects the timers to cancel, after the last entry has been inspected. */
    void decide(List<Integer> revokedClients) {
        if (!cancelsOthers) {
            others.retainAll(revokedClients);
        }
    }

    /** Returns the clients whose timers the restore leaves out. */
    Set<Integer> cancelledClients() {
        return others;
    }

    boolean isCancelled(StateEntry entry) {
        return !entry.system()
                && TimerTable.owningClient(entry.key(), entry.value()).stream().anyMatch(cancelledClients()::contains);
    }

    /** Updates the alarms in the restored state, which may still name cancelled timers. */
    void finish(State restored) {
        if (!cancelledClients().isEmpty()) {
            TimerAdministration.updateAlarms(restored);
        }
    }
}
