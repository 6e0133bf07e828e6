package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;

/**
 * Holds the long-lived read transaction on the last durable checkpoint of a {@link LmdbStateStore}. A lock guards the
 * transaction, because the writer thread replaces it while the store's owner reads.
 */
final class CurrentVersion {
    /**
     * A read transaction on the last durable checkpoint.
     *
     * @param step the undo log step that created the checkpoint
     * @param held this checkpoint and the earlier readable ones, in creation order
     */
    record Version(StateTables.Head head, Txn<ByteBuffer> txn, long step, List<UndoLog.Version> held) {
        /**
         * Finds a checkpoint. If two have this number, prefers the certified one and then the first, already announced.
         */
        UndoLog.@Nullable Version at(long seq, StateTables.@Nullable Head certified) {
            UndoLog.Version first = null;
            for (UndoLog.Version version : held) {
                if (version.head().equals(certified) && version.head().seq() == seq) {
                    return version;
                }
                if (first == null && version.head().seq() == seq) {
                    first = version;
                }
            }
            return first;
        }
    }

    private final LmdbEnvironment env;
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock, as is every use of its transaction. Null only during replacement and while closed. */
    private @Nullable Version current;

    CurrentVersion(LmdbEnvironment env) {
        this.env = env;
    }

    /** Reads from the current version under the lock, so that it cannot be replaced meanwhile. */
    <T> T read(Function<Version, T> reading) {
        lock.lock();
        try {
            return reading.apply(Objects.requireNonNull(current));
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Switches reads to the last durable checkpoint.
     *
     * @param view the calling thread's tables
     */
    void renew(StateTables view) {
        lock.lock();
        try {
            open(view);
        } finally {
            lock.unlock();
        }
    }

    /** Runs {@code action} while the transaction is closed and reads are blocked, and then renews the transaction. */
    void whileClosed(Runnable action, StateTables view) {
        lock.lock();
        try {
            close();
            action.run();
            open(view);
        } finally {
            lock.unlock();
        }
    }

    private void open(StateTables view) {
        Txn<ByteBuffer> txn = env.read();
        try {
            StateTables.Head head =
                    view.head(txn).orElseThrow(() -> env.damaged("the record of the checkpoint", "it is missing"));
            view.root(txn, head);
            Version opened = new Version(
                    head, txn, view.former().last(txn), view.former().versions(txn, head));
            close();
            current = opened;
        } catch (LmdbException e) {
            txn.close();
            throw env.failed("cannot be read", e);
        } catch (StorageFailure e) {
            txn.close();
            throw e;
        }
    }

    /** Closes the transaction. The caller must hold the lock or be the only remaining user. */
    void close() {
        if (current != null) {
            current.txn().close();
            current = null;
        }
    }
}
