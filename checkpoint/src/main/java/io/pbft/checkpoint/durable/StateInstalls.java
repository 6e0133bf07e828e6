package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Replaces the current state with a retained earlier checkpoint or a fetched one. Confined to the writer thread. */
final class StateInstalls {
    private static final Logger LOG = LoggerFactory.getLogger(StateInstalls.class);

    /** The address space reserved for an install, as a multiple of the space in use when it starts. */
    private static final int INSTALL_GROWTH = 4;

    /** The temporary file for sorting the entries of a transfer. */
    static final String SORT_FILE = "transfer.sort";

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final PartSize part;
    private final Consumer<Runnable> grow;
    private final Runnable pause;
    private final InstallProgress progress = new InstallProgress();

    /**
     * Creates the installer.
     *
     * @param grow enlarges the map while no read transaction is open
     * @param pause called between small units of work
     */
    StateInstalls(LmdbEnvironment env, StateTables tables, PartSize part, Consumer<Runnable> grow, Runnable pause) {
        this.env = env;
        this.tables = tables;
        this.part = part;
        this.grow = grow;
        this.pause = pause;
    }

    /**
     * Rolls back to a retained checkpoint. The later checkpoints are also retained, because peers may request a
     * checkpoint that this replica announced. Returns false without changes if the required records are corrupt.
     */
    boolean goBack(StateTables.Head target) {
        try {
            env.write(
                    txn -> {
                        try (Txn<ByteBuffer> old = env.read()) {
                            goBack(txn, old, target);
                        }
                    },
                    grow);
            return true;
        } catch (StorageFailure damage) {
            if (!damage.isDamageOf(StorageFailure.Part.STATE)) {
                throw damage;
            }
            LOG.warn("Cannot roll back, fetching checkpoint {} from peers: {}", target.seq(), damage.getMessage());
            return false;
        }
    }

    private void goBack(Txn<ByteBuffer> txn, Txn<ByteBuffer> old, StateTables.Head wanted) {
        UndoLog former = tables.former();
        StateTables.Head left = tables.head(old).orElseThrow();
        // Use the latest version with this state, which needs the fewest undo steps.
        UndoLog.Version target = former.versions(old, left).stream()
                .filter(version -> version.head().equals(wanted))
                .reduce((earlier, later) -> later)
                .orElseThrow();
        TreeSet<Bytes> entries = new TreeSet<>();
        TreeSet<Bytes> nodes = new TreeSet<>();
        // Undo the earliest step last, because it saved the records of the target version.
        for (long step = former.last(old); step > target.step(); step--) {
            former.forEach(old, step, (kind, place, record) -> {
                (kind == UndoLog.ENTRY ? entries : nodes).add(place);
                tables.restore(txn, kind, place, record);
            });
        }
        former.keep(txn, old, left, target.head(), entries, nodes);
        tables.putHead(txn, target.head());
        // Verify the root. All other restored records were covered by checksums.
        tables.content(txn, target.head(), Bytes.EMPTY);
    }

    /** Installs the staged state. Returns false without changes if staged content is corrupt. */
    boolean replace(StateTables.Head target) {
        // Grow the map now. Growing it later would close the view of the old state, which is read until the end.
        env.reserve(INSTALL_GROWTH, grow);
        StateTables.Installing begun = new StateTables.Installing(target, false);
        try {
            env.writeInParts(part, parts -> install(parts, Optional.of(begun)), enlarge -> {
                throw new StorageFailure("the state " + env.data().toAbsolutePath()
                        + " ran out of address space during an install. Restart the replica to resume it");
            });
            return true;
        } catch (StateReplacement.StagedDamage e) {
            LOG.warn("{}: {}. Fetching it again. The disk may be failing", env.data(), e.getMessage());
            return false;
        } finally {
            progress.none();
        }
    }

    /** Runs the install. An empty {@code begun} resumes the install that a crash interrupted. */
    private void install(LmdbEnvironment.Parts parts, Optional<StateTables.Installing> begun) {
        try (Txn<ByteBuffer> old = env.read()) {
            new StateReplacement(tables, parts, old, begun.isEmpty(), pause, progress)
                    .run(begun.or(() -> tables.installing(old)).orElseThrow(), env.file(SORT_FILE));
        }
    }

    /** Returns the completed fraction of the current install, from 0 to 1. Thread-safe. */
    double part() {
        return progress.part();
    }

    /** Completes an install that a crash interrupted. All its input was staged before it started. */
    void finish() {
        try (Txn<ByteBuffer> txn = env.read()) {
            Optional<StateTables.Installing> begun = tables.installing(txn);
            if (begun.isEmpty()) {
                return;
            }
            LOG.info(
                    "{}: resuming the interrupted install of checkpoint {}",
                    env.data(),
                    begun.get().target().seq());
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        }
        try {
            env.writeInParts(part, parts -> install(parts, Optional.empty()), Runnable::run);
            LmdbPages.check(env.data(), new StateCheck());
        } catch (StateReplacement.StagedDamage | LmdbPages.Damage e) {
            throw env.damaged("an interrupted install", String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw env.damaged("a page", "it cannot be read (" + StorageFailure.reason(e) + ")");
        } finally {
            progress.none();
        }
    }
}
