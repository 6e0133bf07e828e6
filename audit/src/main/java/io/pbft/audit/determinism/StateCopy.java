package io.pbft.audit.determinism;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;

/** A temporary copy of a closed state, for a trial whose writes need not fit into the heap. */
public final class StateCopy implements AutoCloseable {
    private static final int BATCHES_PER_CHECKPOINT = 16;

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final Path directory;
    private final LmdbStateStore store;
    private long batches;

    /** Creates the copy next to the original, and replaces any copy that a halted JVM has left there. */
    public StateCopy(Path original) throws IOException {
        directory = original.resolveSibling(original.getFileName() + ".copy");
        if (Files.exists(directory)) {
            Directories.delete(directory);
        }
        try (Stream<Path> files = Files.walk(original)) {
            for (Path file : files.toList()) {
                Files.copy(file, directory.resolve(original.relativize(file)));
            }
        }
        store = LmdbStateStore.open(directory, callbacks::add, failure -> {
            throw failure;
        });
    }

    public LmdbStateStore store() {
        return store;
    }

    /** Periodically moves the buffered writes to the disk. */
    public void afterBatch() {
        if (++batches % BATCHES_PER_CHECKPOINT != 0) {
            return;
        }
        long seq = store.durableSeq() + 1;
        store.takeCheckpoint(seq, Map.of(), root -> store.markStable(seq, Set.of()));
        try {
            while (store.durableSeq() < seq) {
                callbacks.take().run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("interrupted while writing the temporary state");
        }
    }

    @Override
    public void close() throws IOException {
        store.close();
        Directories.delete(directory);
    }
}
