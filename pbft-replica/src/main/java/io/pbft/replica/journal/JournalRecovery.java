package io.pbft.replica.journal;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Optional;

/**
 * Restores a replica's promises from its journal. The disk is not trusted: every entry is decoded and checked against
 * its key, and all signatures and certificates are verified again. If an entry fails these checks, the replica does not
 * start, because it must never treat a corrupt promise as one that it did not make. A state that is older than the
 * stable checkpoint is not corruption; the core fetches the missing state.
 */
public final class JournalRecovery {
    private JournalRecovery() {}

    /**
     * Loads and verifies the journal, skipping entries that the stable checkpoint has made obsolete.
     *
     * @param location the location of the journal, for error messages
     * @param rejoining passed through to {@link Recovered}
     * @throws StorageFailure if the journal contains an entry that this replica cannot have written
     */
    public static Recovered recover(
            Config config, Journal journal, StateStore store, Verifier verifier, String location, boolean rejoining) {
        // The journal of a later release could look corrupt, so this check comes first.
        List<StateView.Entry> system = knownSystemEntries(store);
        JournalContents contents = JournalContents.verify(journal.load(), config.era(), config.self(), verifier);
        if (!contents.problems().isEmpty()) {
            throw corruptionFailure(location, contents.problems().get(0));
        }
        CheckpointCertificate last = contents.lastStable();
        store.markCertified(last.seq(), last.state());
        return new Recovered(
                contents.stable(),
                contents.newView(),
                contents.viewChange(),
                contents.prePrepares,
                contents.prepared(),
                contents.prepares,
                contents.commits,
                contents.checkpointVotes,
                contents.reservation,
                store.durableSeq(),
                store.durableRoot(),
                system,
                rejoining,
                store.hasCheckpoint(last.seq()),
                Optional.empty(),
                contents.outcomes());
    }

    /**
     * Returns the starting point for a running replica that has reached an era boundary. It consists of the new era's
     * initial state and no promises, because earlier journal entries are not binding in the new era.
     */
    public static Recovered atEraBoundary(Config config, StateStore store, boolean rejoining) {
        CheckpointCertificate base = config.era().base();
        store.markCertified(base.seq(), base.state());
        return new Recovered(
                base,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                Reservation.NONE,
                store.durableSeq(),
                store.durableRoot(),
                knownSystemEntries(store),
                rejoining,
                store.hasCheckpoint(base.seq()),
                Optional.empty(),
                OutcomeHistory.EMPTY);
    }

    private static List<StateView.Entry> knownSystemEntries(StateStore store) {
        List<StateView.Entry> system = store.systemEntries();
        SystemEntry.requireKnown(system);
        return system;
    }

    private static StorageFailure corruptionFailure(String location, JournalContents.Problem problem) {
        return StorageFailure.damaged(
                Part.JOURNAL,
                "the journal " + location + " is damaged: " + problem.entry().describe() + ": it "
                        + problem.description()
                        + "; its promises may be lost, so this replica must not vote from it. If you have downgraded"
                        + " pbft, the journal may be intact, so first install the newer release again. Otherwise check"
                        + " the disk's health, then run 'pbft provision --rejoin' while its peers are healthy");
    }
}
