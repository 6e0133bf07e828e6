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

/**
 * Puts another state in the place of the one in a file: an earlier checkpoint that is held there, or one that was
 * fetched. For the writer's thread.
 */
final class StateInstalls {
    private static final Logger LOG = LoggerFactory.getLogger(StateInstalls.class);

    /** The address space that an install may take, as a multiple of what is there when it begins. */
    private static final int INSTALL_GROWTH = 4;

    /** Entries of a transfer while they are brought into order. */
    static final String SORT_FILE = "transfer.sort";

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final PartSize part;
    private final Consumer<Runnable> grow;
    private final Runnable pause;
    private final InstallProgress progress = new InstallProgress();

    /**
     * @param grow enlarges the map while nobody reads
     * @param pause called between small pieces of an install
     */
    StateInstalls(LmdbEnvironment env, StateTables tables, PartSize part, Consumer<Runnable> grow, Runnable pause) {
        this.env = env;
        this.tables = tables;
        this.part = part;
        this.grow = grow;
        this.pause = pause;
    }

    /**
     * Makes a checkpoint that is held the current state. What is left of it stays as well: others may need what they
     * were told of. False: what is needed for it is damaged, and nothing has changed.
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
            LOG.warn("checkpoint {} is fetched from the others: {}", target.seq(), damage.getMessage());
            return false;
        }
    }

    private void goBack(Txn<ByteBuffer> txn, Txn<ByteBuffer> old, StateTables.Head wanted) {
        UndoLog former = tables.former();
        StateTables.Head left = tables.head(old).orElseThrow();
        // The last one with this state: the fewest steps lead to it.
        UndoLog.Version target = former.versions(old, left).stream()
                .filter(version -> version.head().equals(wanted))
                .reduce((earlier, later) -> later)
                .orElseThrow();
        TreeSet<Bytes> entries = new TreeSet<>();
        TreeSet<Bytes> nodes = new TreeSet<>();
        // The earliest step comes last: what it wrote over is what stood there.
        for (long step = former.last(old); step > target.step(); step--) {
            former.forEach(old, step, (kind, place, record) -> {
                (kind == UndoLog.ENTRY ? entries : nodes).add(place);
                tables.restore(txn, kind, place, record);
            });
        }
        former.keep(txn, old, left, target.head(), entries, nodes);
        tables.putHead(txn, target.head());
        // Its own root: all else has a checksum.
        tables.content(txn, target.head(), Bytes.EMPTY);
    }

    /** Makes what is staged the current state. False: something staged was damaged, and nothing has changed. */
    boolean replace(StateTables.Head target) {
        // Later the map could not grow without giving up the state before, which is read until all is there.
        env.reserve(INSTALL_GROWTH, grow);
        StateTables.Installing begun = new StateTables.Installing(target, false);
        try {
            env.writeInParts(part, parts -> install(parts, Optional.of(begun)), enlarge -> {
                throw new StorageFailure("the state " + env.data().toAbsolutePath()
                        + " has no address space left for what is installed; start again, and that goes on");
            });
            return true;
        } catch (StateReplacement.StagedDamage e) {
            LOG.warn("{}: {}; it is fetched again. The disk may be failing", env.data(), e.getMessage());
            return false;
        } finally {
            progress.none();
        }
    }

    /** @param begun empty: what a crash has left is brought to its end */
    private void install(LmdbEnvironment.Parts parts, Optional<StateTables.Installing> begun) {
        try (Txn<ByteBuffer> old = env.read()) {
            new StateReplacement(tables, parts, old, begun.isEmpty(), pause, progress)
                    .run(begun.or(() -> tables.installing(old)).orElseThrow(), env.file(SORT_FILE));
        }
    }

    /** How much of the present install is done, from 0 to 1; for any thread. */
    double part() {
        return progress.part();
    }

    /** Brings an install to its end that a crash has cut short: all that it needs was staged before it began. */
    void finish() {
        try (Txn<ByteBuffer> txn = env.read()) {
            Optional<StateTables.Installing> begun = tables.installing(txn);
            if (begun.isEmpty()) {
                return;
            }
            LOG.info(
                    "{}: the install of checkpoint {} was cut short; it goes on",
                    env.data(),
                    begun.get().target().seq());
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        }
        try {
            env.writeInParts(part, parts -> install(parts, Optional.empty()), Runnable::run);
            LmdbPages.check(env.data(), new StateCheck());
        } catch (StateReplacement.StagedDamage | LmdbPages.Damage e) {
            throw env.damaged("an install that was cut short", String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw env.damaged("a page", "it cannot be read (" + StorageFailure.reason(e) + ")");
        } finally {
            progress.none();
        }
    }
}
