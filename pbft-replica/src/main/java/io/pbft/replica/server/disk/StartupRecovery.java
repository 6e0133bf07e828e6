package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.protocol.Verifier;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import java.util.EnumSet;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a replica's storage at startup and decides whether it is safe to use.
 *
 * <p>Peers cannot restore a replica's promises. If the journal is lost or corrupt, the replica therefore starts only
 * with the rejoin option, and the remains of the journal are quarantined. The exception is the first start of a new
 * replica ({@link ReplicaFolder#markNew}), which has no promises. A corrupt state is quarantined automatically, because
 * peers have a valid copy. A copied directory may lack promises, so it also needs the rejoin option.
 *
 * <p>Not thread-safe. Each instance is used once.
 */
public final class StartupRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(StartupRecovery.class);

    private final int id;
    private final ReplicaFolder directory;
    private final Storage storage;
    private final RejoinMarker rejoinMarker;
    private final CopyDetector copyDetector;
    private final EnumSet<Part> quarantinedParts = EnumSet.noneOf(Part.class);

    /** The open storage and the content recovered from it. */
    public record RecoveredStorage(Storage.OpenStores stores, Recovered recovered) {}

    public StartupRecovery(int id, ReplicaFolder directory, Storage storage, RejoinMarker rejoinMarker) {
        this.id = id;
        this.directory = directory;
        this.storage = storage;
        this.rejoinMarker = rejoinMarker;
        this.copyDetector = new CopyDetector(directory);
    }

    /**
     * Opens and recovers the storage.
     *
     * @param rejoin whether the operator requested a rejoin
     * @param core runs the callbacks of the journal and the state store
     * @param failed notified of a failed write
     * @throws StorageFailure if the replica must not start
     */
    public RecoveredStorage openAndRecover(
            Config config, Verifier verifier, boolean rejoin, Executor core, Consumer<Throwable> failed) {
        if (rejoin || rejoinMarker.isSet()) {
            rejoinMarker.set();
            DirectoryMarkers.setJournalIncomplete(directory, false);
        } else if (DirectoryMarkers.isJournalIncomplete(directory)) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "replica " + id + " stopped earlier because the journal in " + directory.path()
                            + " lacks votes that its peers have, so it could vote twice. Stop any other process"
                            + " that uses its key, then run 'pbft provision --rejoin'");
        }
        if (!storage.hasJournal(directory) && !DirectoryMarkers.hasNeverStarted(directory) && !rejoinMarker.isSet()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "there is no journal in " + directory.path() + ", and replica " + id
                            + " is not marked as new, so it may have lost its votes. If its disk was"
                            + " lost and its peers are healthy, run 'pbft provision --rejoin'. To create"
                            + " a new cluster, run: pbft init");
        }
        if (copyDetector.isCopy()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "cannot start replica " + id + ", because " + directory.path() + " is a copy of the directory in"
                            + " which it ran. An outdated copy could vote twice and undo acknowledged writes. "
                            + copyDetector.remedy(id, config.quorum().faulty()));
        }
        if (DirectoryMarkers.isStateCorrupt(directory)) {
            LOG.warn("replica {}: its state is corrupt; quarantining it and fetching the state from peers", id);
            storage.quarantine(directory, Part.STATE);
            DirectoryMarkers.setStateCorrupt(directory, false);
        }
        while (true) {
            try {
                return open(config, verifier, core, failed);
            } catch (StorageFailure damage) {
                quarantineOrRethrow(damage);
            }
        }
    }

    private RecoveredStorage open(Config config, Verifier verifier, Executor core, Consumer<Throwable> failed) {
        Storage.OpenStores disk = storage.open(directory, core, failed);
        try {
            Recovered recovered = JournalRecovery.recover(
                    config,
                    disk.journal(),
                    disk.store(),
                    verifier,
                    directory.journal().toString(),
                    rejoinMarker.isSet());
            DirectoryMarkers.setStarted(directory);
            copyDetector.recordAsOriginal();
            return new RecoveredStorage(disk, recovered);
        } catch (RuntimeException e) {
            disk.close();
            throw e;
        }
    }

    private void quarantineOrRethrow(StorageFailure damage) {
        if (damage.isDamageOf(Part.STATE) && quarantinedParts.add(Part.STATE)) {
            LOG.warn(
                    "replica {}: {}. Quarantining the state and fetching it from peers",
                    id,
                    String.valueOf(damage.getMessage()));
            storage.quarantine(directory, Part.STATE);
        } else if (damage.isDamageOf(Part.JOURNAL)
                && (rejoinMarker.isSet() || DirectoryMarkers.hasNeverStarted(directory))
                && quarantinedParts.add(Part.JOURNAL)) {
            LOG.warn(
                    "replica {}: {}. Quarantining the journal, because the replica {}",
                    id,
                    String.valueOf(damage.getMessage()),
                    rejoinMarker.isSet() ? "is rejoining" : "has never voted");
            boolean rejoins = rejoinMarker.isSet();
            storage.quarantine(directory, Part.JOURNAL);
            if (rejoins) {
                rejoinMarker.set();
            }
        } else {
            throw damage;
        }
    }
}
