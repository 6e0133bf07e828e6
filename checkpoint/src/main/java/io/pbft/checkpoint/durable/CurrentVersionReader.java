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
final class CurrentVersionReader implements WriteOverlay.DurableState {
    /** A read transaction and the checkpoints that it sees. It may be used only inside {@link #read}. */
    record View(Txn<ByteBuffer> txn, StateTables tables, StoredTree tree, StoredCheckpoints versions) {
        NodeRef root() {
            return versions.current().root();
        }
    }

    private final LmdbEnvironment env;
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private final StateTables tables;

    /** Guarded by the lock, as is every use of its transaction. Null only during replacement and while closed. */
    private @Nullable View current;

    /** Guarded by the lock. */
    private long lookups;

    CurrentVersionReader(StateTables.Databases databases) {
        this.env = databases.env();
        this.tables = new StateTables(databases);
    }

    /** Reads from the current version under the lock, so that it cannot be replaced meanwhile. */
    <T> T read(Function<View, T> reading) {
        lock.lock();
        try {
            return reading.apply(Objects.requireNonNull(current));
        } catch (CorruptRecord corrupt) {
            throw env.corruption(corrupt.getMessage());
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

    private @Nullable Bytes lookUp(View view, Bytes key) {
        lookups++;
        return view.tree().get(view.root(), key);
    }

    /** Returns the number of index records and tree entries that reads have visited. */
    long recordsRead() {
        return read(view -> lookups + tables.keys().recordsScanned());
    }

    @Override
    public void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Supplier<Bytes>> sink) {
        read(view -> {
            tables.keys().scan(view.txn(), prefix, first, key -> sink.test(key, () -> indexedValue(view, key)));
            return view;
        });
    }

    private Bytes indexedValue(View view, Bytes key) {
        Bytes value = lookUp(view, key);
        if (value == null) {
            throw env.corruption("key " + key + " of the key index", "the state tree does not contain it");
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
    void whileClosed(Runnable action) {
        lock.lock();
        try {
            boolean wasOpen = current != null;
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
            View opened = new View(txn, tables, tables.tree(txn), tables.versions(txn));
            close();
            current = opened;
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
        if (current != null) {
            current.txn().close();
            current = null;
        }
    }
}
