package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.io.Libc;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Returns the unused space of a stopped replica's state file to the file system. It copies the retained checkpoints to
 * a new file, verifies that file and renames it over the old one. A crash therefore leaves one of two complete files.
 */
public final class StateCompaction {
    private static final Logger LOG = LoggerFactory.getLogger(StateCompaction.class);

    /** The subdirectory of the state in which the new file is built. */
    static final String WORK_DIRECTORY = "compacting";

    private static final String DISPLAY_NAME = "the state";

    /** The sizes of the state file, and the current checkpoint, which is unchanged. */
    public record Result(long bytesBefore, long bytesAfter, long seq, long entries) {}

    private StateCompaction() {}

    /**
     * Compacts the state in a replica's data directory.
     *
     * @throws StorageFailure if the state is missing, in use or corrupt, or if the disk has no space for the copy
     */
    public static Result run(Path replica) {
        return run(replica, new TransactionLimit(LmdbStateStore.TRANSACTION_BYTES, () -> {}));
    }

    static Result run(Path replica, TransactionLimit part) {
        Path directory = LmdbStateStore.directory(replica);
        if (!Files.exists(directory.resolve(LmdbEnvironment.DATA_FILE))) {
            throw new StorageFailure("cannot compact " + directory.toAbsolutePath()
                    + ", because it contains no state. Run this on the replica's machine, as the replica's user");
        }
        requireSameOwner(directory);
        StateFileCheck check = new StateFileCheck();
        try (LmdbEnvironment stopped =
                LmdbEnvironment.openStopped(directory, DISPLAY_NAME, StateTables.TABLES_MAX, check)) {
            if (!StateTables.readFormatVersion(stopped).equals(Optional.of(StateTables.FORMAT_VERSION))) {
                throw new StorageFailure("cannot compact " + directory.toAbsolutePath()
                        + ", because an earlier release wrote it. Start the replica once with this release, and retry");
            }
            StateTables.Databases databases = StateTables.Databases.open(stopped);
            check.verifyTree(databases);
            requireSpace(stopped, new StateTables(databases));
            // All checks have passed, and nothing has changed so far. The replica creates a reserve for the new size.
            new DiskSpaceReserve(directory).delete();
            try (LmdbEnvironment old =
                    stopped.reopenForWriting(LmdbStateStore.INITIAL_MAP_BYTES, StateTables.TABLES_MAX)) {
                return compact(old, check, part);
            }
        }
    }

    private static Result compact(LmdbEnvironment old, StateFileCheck check, TransactionLimit part) {
        StateTables.Databases databases = StateTables.Databases.open(old);
        StateFileSetup.finishInterruptedWork(databases, check, part);
        long bytesBefore = old.fileBytes();
        try {
            writeCompactedCopy(old, new StateTables(databases), part);
            replaceWithCopy(old);
        } finally {
            deleteUnfinished(old.directory());
        }
        return new Result(bytesBefore, old.fileBytes(), check.seq(), check.entryCount());
    }

    private static LmdbEnvironment open(Path directory, StateFileCheck check) {
        return LmdbEnvironment.open(
                directory, DISPLAY_NAME, LmdbStateStore.INITIAL_MAP_BYTES, StateTables.TABLES_MAX, check);
    }

    /** The replica could not open a file that a different user created. */
    private static void requireSameOwner(Path directory) {
        String action = "cannot compact " + directory.toAbsolutePath();
        Path data = directory.resolve(LmdbEnvironment.DATA_FILE);
        try {
            if (Libc.belongsToOtherUser(data)) {
                throw new StorageFailure(action + ", because it belongs to the user "
                        + Files.getOwner(data).getName() + ". Run this as that user");
            }
        } catch (IOException e) {
            throw new StorageFailure(action + " (" + IoErrors.reason(e) + "). Check its permissions", e);
        }
    }

    /** The estimate omits the differences between the checkpoints, so the copy can still fail for lack of space. */
    private static void requireSpace(LmdbEnvironment old, StateTables tables) {
        long needed = old.read(txn -> tables.checkpoints(txn).maxLiveBytes() + tables.indexBytes(txn));
        DiskSpaceReserve reserve = new DiskSpaceReserve(old.directory());
        long remains = old.file(WORK_DIRECTORY)
                .resolve(LmdbEnvironment.DATA_FILE)
                .toFile()
                .length();
        long available = reserve.diskFreeBytes() + reserve.reservedBytes() + remains;
        if (available < needed) {
            throw new StorageFailure("cannot compact " + old.directory().toAbsolutePath()
                    + ", because the copy needs about "
                    + Math.floorDiv(needed + (1 << 20) - 1, 1 << 20) + " MiB and its disk has only " + (available >> 20)
                    + " MiB available. The state is unchanged. Free some space or enlarge the disk, and retry");
        }
    }

    private static void writeCompactedCopy(LmdbEnvironment old, StateTables tables, TransactionLimit part) {
        Path target = old.file(WORK_DIRECTORY);
        try (LmdbEnvironment fresh = open(target, new StateFileCheck());
                Txn<ByteBuffer> txn = old.read()) {
            StoredCheckpoints versions = tables.checkpoints(txn);
            StoredTree tree = tables.tree(txn);
            List<CheckpointId> ids =
                    versions.all().stream().map(StoredCheckpoint::id).toList();
            StateFileSetup.fillNewFile(
                    fresh,
                    part,
                    ids,
                    (id, unused) -> tree.asTreeSource(
                            Objects.requireNonNull(versions.find(id)).root()));
        }
        StateFileCheck check = new StateFileCheck();
        try (LmdbEnvironment fresh = open(target, check)) {
            check.verifyTree(StateTables.Databases.open(fresh));
        }
    }

    /** Runs while the old environment still locks the directory. */
    private static void replaceWithCopy(LmdbEnvironment old) {
        try {
            // A backup may still be reading the old file, and would keep that file's transaction ID in the lock file.
            for (String name : List.of(LmdbEnvironment.LOCK_FILE, LmdbEnvironment.DATA_FILE)) {
                DurableFiles.rename(old.file(WORK_DIRECTORY).resolve(name), old.file(name));
            }
        } catch (IOException e) {
            throw new StorageFailure(
                    "cannot replace " + old.dataFile().toAbsolutePath() + " with its compacted copy ("
                            + IoErrors.reason(e)
                            + "). No data is lost. Check the permissions and the health of the disk, and retry",
                    e);
        }
    }

    /** Deletes the remains of a compaction. The caller must have locked the state. */
    static void deleteUnfinished(Path directory) {
        try {
            Directories.delete(directory.resolve(WORK_DIRECTORY));
        } catch (IOException e) {
            LOG.warn("Cannot delete {} ({}). Delete it by hand", directory.resolve(WORK_DIRECTORY), IoErrors.reason(e));
        }
    }
}
