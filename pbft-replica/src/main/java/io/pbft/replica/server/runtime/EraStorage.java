package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.disk.DiskScrubber;
import io.pbft.replica.server.disk.SharedStorage;
import io.pbft.replica.server.disk.StartupRecovery;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import io.pbft.replica.server.net.Inbox;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages a replica's journal and state for one era. It opens them or takes them over from the previous era, and closes
 * them unless they are handed to the next era.
 */
final class EraStorage implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final int id;
    private final ReplicaFolder directory;
    private final Inbox inbox;
    private final Consumer<Throwable> onFailure;
    private final RejoinMarker rejoinMarker;
    private final SharedStorage sharedStorage;
    private final boolean inheritedFromLastEra;

    private volatile boolean handedOff;
    private volatile CheckpointCertificate stableCheckpoint = CheckpointCertificate.GENESIS;

    /** @param before the handoff from the previous era in this process, or null */
    EraStorage(
            int id, ReplicaFolder directory, @Nullable EraHandoff before, Inbox inbox, Consumer<Throwable> onFailure) {
        this.id = id;
        this.directory = directory;
        this.inbox = inbox;
        this.onFailure = onFailure;
        this.rejoinMarker = new RejoinMarker(directory);
        Optional<SharedStorage> open = before == null ? Optional.empty() : before.sharedStorage();
        this.inheritedFromLastEra = open.isPresent();
        this.sharedStorage = open.orElseGet(() -> new SharedStorage(inbox, onFailure));
    }

    /** Records that the replica is a member. If it has no record of becoming ready, it may have voted before. */
    void recordMembership() {
        if (DirectoryMarkers.isJoiningButNotReady(directory)) {
            rejoinMarker.set();
        }
        directory.setJoined();
    }

    /** Opens the storage unless it was inherited, routes its callbacks to this era, and returns what it contains. */
    Recovered recover(Config config, Verifier verifier, Storage storage, ServerOptions options) {
        Recovered recovered = inheritedFromLastEra
                ? JournalRecovery.atEraBoundary(
                        config, sharedStorage.openStores().store(), rejoinMarker.isSet())
                : open(config, verifier.forLocalJournal(), storage, options);
        sharedStorage.switchCore(inbox, onFailure);
        return recovered;
    }

    private Recovered open(Config config, Verifier verifier, Storage storage, ServerOptions options) {
        StartupRecovery.RecoveredStorage start = new StartupRecovery(id, directory, storage, rejoinMarker)
                .openAndRecover(config, verifier, options.rejoin(), sharedStorage, sharedStorage::reportFailure);
        sharedStorage.setOpenStores(start.stores(), DiskScrubber.NONE);
        if (!options.scrub().isZero()) {
            sharedStorage.setOpenStores(
                    start.stores(),
                    storage.startScrubber(start.stores(), options.scrub(), sharedStorage::reportFailure));
        }
        return start.recovered();
    }

    Storage.OpenStores openStores() {
        return sharedStorage.openStores();
    }

    /** Returns the last stable checkpoint whose state this replica has. */
    CheckpointCertificate stableCheckpoint() {
        return stableCheckpoint;
    }

    void setStableCheckpoint(CheckpointCertificate checkpoint) {
        stableCheckpoint = checkpoint;
    }

    DiskStatus diskStatus() {
        return sharedStorage.scrubber().status();
    }

    /** Removes the rejoin mark, if there is one, now that the replica votes again. */
    void finishRejoin(Journal journal, long era) {
        if (rejoinMarker.isSet()) {
            // Queue the removal behind the certificate of the checkpoint from which the replica votes.
            journal.append(List::of, () -> {
                DirectoryMarkers.markRejoined(directory, era);
                LOG.warn("replica {} votes again, but counts as faulty until 'pbft key rotate' replaces its key", id);
                rejoinMarker.remove();
                SegmentJournal.deleteOldQuarantines(directory.path());
            });
        }
    }

    /** Records any damage for the next start, which a supervisor may attempt regardless of the exit code. */
    void recordDamage(StorageFailure cause) {
        try {
            if (cause.isDamageOf(StorageFailure.Part.STATE)) {
                DirectoryMarkers.setStateCorrupt(directory, true);
            } else if (cause.isDamageOf(StorageFailure.Part.JOURNAL)) {
                DirectoryMarkers.setJournalIncomplete(directory, true);
            }
        } catch (StorageFailure failure) {
            LOG.warn("replica {}: cannot record for the next start that its data is damaged", id, failure);
        }
    }

    /**
     * Hands the open storage to the next era if the state is intact and exactly that of {@code base}. Must be called
     * after the core has stopped.
     */
    void handOff(EraHandoff handoff, CheckpointCertificate base, long lastExecuted) {
        if (!DirectoryMarkers.isStateCorrupt(directory) && sharedStorage.isAtCheckpoint(base, lastExecuted)) {
            handedOff = true;
            handoff.handOverStorage(sharedStorage);
        }
    }

    @Override
    public void close() {
        if (!handedOff) {
            sharedStorage.close();
        }
    }
}
