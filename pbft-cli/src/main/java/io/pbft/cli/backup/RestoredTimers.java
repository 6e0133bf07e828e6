package io.pbft.cli.backup;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.crypto.Bytes;
import io.pbft.replica.host.timer.TimerAdministration;
import io.pbft.replica.timer.TimerTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Option;

/**
 * Applies the operator's decision on the clients' waiting timers in a restore. Such a timer acts with its client's
 * earlier permissions, so the timers of revoked clients are cancelled by default.
 */
final class RestoredTimers {
    /** Bounds the changes that are held in memory. */
    private static final int DELETIONS_PER_CHECKPOINT = 10_000;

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

    /** The clients whose timers the restore leaves out. */
    private final Set<Integer> cancelled = new TreeSet<>();

    /** Selects the timers to cancel. */
    void decide(LmdbStateStore loaded, List<Integer> revokedClients) {
        Set<Integer> revoked = Set.copyOf(revokedClients);
        if (!cancelsOthers && revoked.isEmpty()) {
            return;
        }
        loaded.scanDurable(false, Bytes.EMPTY, (key, value) -> {
            TimerTable.waitingClient(key, value).stream()
                    .filter(client -> !kept.contains(client) && (cancelsOthers || revoked.contains(client)))
                    .forEach(cancelled::add);
            return true;
        });
    }

    Set<Integer> cancelledClients() {
        return cancelled;
    }

    /** Deletes the selected timers, and updates the alarms that name them. */
    void cancel(TemporaryState loaded) {
        if (cancelled.isEmpty()) {
            return;
        }
        LmdbStateStore store = loaded.store();
        for (Bytes next = Bytes.EMPTY; next != null; ) {
            List<Bytes> keys = new ArrayList<>();
            store.scanDurable(false, next, (key, value) -> {
                if (TimerTable.owningClient(key, value).stream().anyMatch(cancelled::contains)) {
                    keys.add(key);
                }
                return keys.size() < DELETIONS_PER_CHECKPOINT;
            });
            keys.forEach(store.state()::delete);
            next = keys.size() < DELETIONS_PER_CHECKPOINT ? null : keys.get(keys.size() - 1);
            if (next == null) {
                TimerAdministration.updateAlarms(store.state());
            }
            loaded.checkpoint(store.durableSeq() + 1, Map.of());
        }
    }
}
