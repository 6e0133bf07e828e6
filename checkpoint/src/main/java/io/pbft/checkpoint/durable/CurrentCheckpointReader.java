package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;

/**
 * Holds the long-lived read transaction on the last durable checkpoint of a {@link LmdbStateStore}. A lock guards the
 * transaction, because the writer thread replaces it while the store's owner reads.
 */
final class CurrentCheckpointReader implements WriteOverlay.DurableState {
    /** A read transaction and the checkpoints that it sees. It may be used only inside {@link #read}. */
    record ReadView(Txn<ByteBuffer> txn, StateTables tables, StoredTree tree, StoredCheckpoints checkpoints) {
        NodeRef root() {
            return checkpoints.current().root();
        }
    }

    private final LmdbEnvironment env;
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private final StateTables tables;

    /** Guarded by the lock, as is every use of its transaction. Null only during replacement and while closed. */
    private @Nullable ReadView currentView;

    /** Guarded by the lock. */
    private long lookupCount;

    CurrentCheckpointReader(StateTables.Databases databases) {
        this.env = databases.env();
        this.tables = new StateTables(databases);
    }

    /** Reads from the current version under the lock, so that it cannot be replaced meanwhile. */
    <T> T read(Function<ReadView, T> reading) {
        lock.lock();
        try {
            return reading.apply(Objects.requireNonNull(currentView));
        } catch (CorruptRecord corrupt) {
            throw env.corruptionFailure(corrupt.getMessage());
        } catch (LmdbException e) {
            throw env.operationFailure("cannot be read", e);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return read(view -> Optional.ofNullable(lookUp(view, key)));
    }

    private @Nullable Bytes lookUp(ReadView view, Bytes key) {
        lookupCount++;
        return view.tree().get(view.root(), key);
    }

    /** Returns the number of index records and tree entries that reads have visited. */
    long recordReadCount() {
        return read(view -> lookupCount + tables.keyIndex().recordsScanned());
    }

    @Override
    public void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Supplier<Bytes>> sink) {
        read(view -> {
            tables.keyIndex()
                    .scan(view.txn(), prefix, first, key -> sink.test(key, () -> requireValueOfIndexedKey(view, key)));
            return view;
        });
    }

    private Bytes requireValueOfIndexedKey(ReadView view, Bytes key) {
        Bytes value = lookUp(view, key);
        if (value == null) {
            throw env.corruptionFailure("key " + key + " of the key index", "the state tree does not contain it");
        }
        return value;
    }

    /** Switches reads to the last durable checkpoint. */
    void refresh() {
        lock.lock();
        try {
            open();
        } finally {
            lock.unlock();
        }
    }

    /** Runs {@code action} while the transaction is closed and reads are blocked, and then renews the transaction. */
    void runWithTransactionClosed(Runnable action) {
        lock.lock();
        try {
            boolean wasOpen = currentView != null;
            close();
            action.run();
            if (wasOpen) {
                open();
            }
        } finally {
            lock.unlock();
        }
    }

    private void open() {
        Txn<ByteBuffer> txn = env.read();
        try {
            ReadView opened = new ReadView(txn, tables, tables.tree(txn), tables.checkpoints(txn));
            close();
            currentView = opened;
        } catch (LmdbException e) {
            txn.close();
            throw env.operationFailure("cannot be read", e);
        } catch (StorageFailure e) {
            txn.close();
            throw e;
        }
    }

    /** Closes the transaction. The caller must hold the lock or be the only remaining user. */
    void close() {
        if (currentView != null) {
            currentView.txn().close();
            currentView = null;
        }
    }
}
