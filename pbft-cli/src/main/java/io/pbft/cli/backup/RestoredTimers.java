package io.pbft.cli.backup;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.replica.timer.TimerAdministration;
import io.pbft.replica.timer.TimerTable;
import io.pbft.support.CliException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Option;

/**
 * Applies the operator's decision on the clients' waiting timers in a restore. Such a timer acts for the holder of its client ID,
 * and a restore may assign the IDs again. Without a decision, all timers are kept, as existing scripts expect.
 */
final class RestoredTimers {
    @Option(
            names = "--keep-timers-of",
            split = ",",
            paramLabel = "ID",
            description = "Keep the waiting timers of these clients. They act for the new clients with the same IDs,"
                    + " with their old permissions.")
    private Set<Integer> kept = new TreeSet<>();

    @Option(
            names = "--cancel-timers",
            description = "Cancel the waiting timers of all other clients. Timers that services have set are always"
                    + " restored.")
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

    /** Refuses an incomplete decision, and returns a warning if a necessary one is missing altogether. */
    Optional<String> checkDecision(RestoredClients clients) {
        if (clients.areKept && kept.isEmpty() && !cancelsOthers) {
            others.retainAll(clients.revokedIds());
            cancelsOthers = true;
        }
        if (others.isEmpty() || cancelsOthers) {
            return Optional.empty();
        }
        if (!kept.isEmpty()) {
            throw CliException.usage("cannot restore the backup, because the waiting timers of the old clients "
                    + others + " would act for the new clients with the same IDs. Pass --keep-timers-of with the IDs"
                    + " that return to their earlier holders and were not revoked, and --cancel-timers to cancel the"
                    + " timers of all other clients. Nothing was created");
        }
        return Optional.of("The waiting timers of the old clients " + others + " will act for the new clients with the"
                + " same IDs. Pass --keep-clients, or choose with --keep-timers-of and --cancel-timers.");
    }

    /** Returns the clients whose timers the restore leaves out. */
    Set<Integer> cancelledClients() {
        return cancelsOthers ? others : Set.of();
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
