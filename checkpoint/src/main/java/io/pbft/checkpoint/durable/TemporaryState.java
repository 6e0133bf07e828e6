package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BooleanSupplier;

/** A state that a command has just built, and now reads or changes without a replica. Not thread-safe. */
public final class TemporaryState implements AutoCloseable {
    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final LmdbStateStore store;

    /** Opens the state without checking the whole file; see {@link LmdbStateStore#reopen}. */
    public TemporaryState(Path directory) {
        store = LmdbStateStore.reopen(directory, callbacks::add);
    }

    public LmdbStateStore store() {
        return store;
    }

    /** Moves the buffered writes and the changes of system entries to the disk, and returns the new root. */
    public Digest checkpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges) {
        CompletableFuture<Digest> durable = new CompletableFuture<>();
        store.takeCheckpoint(seq, systemChanges, durable::complete);
        awaitCheckpoints(durable::isDone);
        return durable.join();
    }

    /** Runs the store's callbacks until the condition holds, and then releases the earlier checkpoints. */
    public void awaitCheckpoints(BooleanSupplier areDurable) {
        try {
            while (!areDurable.getAsBoolean()) {
                callbacks.take().run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StorageFailure("interrupted while waiting for a disk write", e);
        }
        store.markStable(store.durableSeq(), Set.of());
    }

    @Override
    public void close() {
        store.close();
    }
}
