package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import java.nio.file.Path;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;

/** Fills and empties a store on a small file system, which the subclass mounts at {@link #disk}. */
abstract class FullDiskFixture {
    /** The work of one checkpoint. */
    private static final int BATCH_BYTES = 1 << 20;

    final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    Path disk;
    LmdbStateStore store;
    int keys;

    void restart() {
        if (store != null) {
            store.close();
        }
        LmdbStateStore.freeSpaceForStartup(disk);
        store = BulkLoad.open(disk, callbacks);
    }

    void checkpoint() {
        BulkLoad.checkpoint(store, callbacks);
        store.markStable(store.durableSeq(), Set.of());
    }

    private static int batch(int valueBytes) {
        return BATCH_BYTES / (valueBytes + 700);
    }

    static Bytes value(int key, int valueBytes) {
        return BulkLoad.value(new Random(key), valueBytes);
    }

    /** Adds one checkpoint of keys. If that fails, the next call repeats it, like the replay of a journal. */
    void add(int valueBytes) {
        for (int key = keys; key < keys + batch(valueBytes); key++) {
            store.state().put(BulkLoad.key(key), value(key, valueBytes));
        }
        checkpoint();
        keys += batch(valueBytes);
    }

    void addUntilTheStoreHalts(int valueBytes) {
        assertThatThrownBy(() -> {
                    while (true) {
                        add(valueBytes);
                    }
                })
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("its disk is full");
    }

    /** Deletes three of every four keys, so that blocks with several values all remain in use. Then refills the space. */
    void deleteAndRefill(int valueBytes) {
        int before = keys;
        for (int key = 0; key < before; key++) {
            if (key % 4 != 0) {
                store.state().delete(BulkLoad.key(key));
            }
            if (key % 1_000 == 999) {
                checkpoint();
            }
        }
        for (int i = 0; i < 3; i++) {
            checkpoint();
            restart();
        }
        while (keys < before + before / 2) {
            add(valueBytes);
        }
        for (int key = 0; key < before; key += 4) {
            assertThat(store.state().get(BulkLoad.key(key))).contains(value(key, valueBytes));
        }
    }
}
