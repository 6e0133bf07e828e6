package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** Builds a state of numbered keys, with one checkpoint for every {@link #PER_CHECKPOINT} of them. */
public final class BulkLoad {
    private static final int PER_CHECKPOINT = 200_000;

    private BulkLoad() {}

    /** Creates the state in the data directory {@code folder}, which must not contain one yet. */
    public static void load(Path folder, int keys, int valueBytes) {
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        try (LmdbStateStore store = open(folder, callbacks)) {
            for (int i = 0; i < keys; i++) {
                store.state().put(key(i), value(new Random(i), valueBytes));
                if ((i + 1) % PER_CHECKPOINT == 0 || i + 1 == keys) {
                    checkpoint(store, callbacks);
                    store.markStable(store.durableSeq(), Set.of());
                }
            }
        }
    }

    /** Opens a store whose failures are thrown by the thread that runs its callbacks. */
    static LmdbStateStore open(Path folder, BlockingQueue<Runnable> callbacks) {
        return LmdbStateStore.open(folder, callbacks::add, failure -> {
            throw failure;
        });
    }

    /** Takes the next checkpoint and waits for it, and thereby for all earlier tasks of the writer thread. */
    static Digest checkpoint(StateStore store, BlockingQueue<Runnable> callbacks) {
        store.takeCheckpoint(store.durableSeq() + 1, Map.of(), root -> {});
        try {
            callbacks.take().run();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
        return store.durableRoot();
    }

    static Bytes key(int number) {
        return Bytes.utf8("user/" + Integer.toString(100_000_000 + number).substring(1));
    }

    static Bytes value(Random random, int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return Bytes.wrap(bytes);
    }
}
