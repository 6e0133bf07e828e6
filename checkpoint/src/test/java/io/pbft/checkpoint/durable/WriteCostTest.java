package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that the bytes written follow the work, and that the file size follows the data, over seeded workloads. The
 * kernel counts the bytes that the writer thread writes.
 */
class WriteCostTest {
    private static final Path COUNTERS = Path.of("/proc/thread-self/io");
    private static final int INDEX_PART_BYTES = 1 << 20;

    /** A change may rewrite its path in the tree and a page of the index. */
    private static final int BYTES_PER_CHANGE = 2_000;

    /** Each byte of work is written once and moves up to three bytes. */
    private static final int WRITE_FACTOR = 4;

    /** Cleaning moves whole blocks, and every transaction writes a few pages. */
    private static final int BYTES_PER_CHECKPOINT = 512 << 10;

    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());

    /** The writer thread's count at each of its callbacks, and after each part of an index change. */
    private final List<Long> counts = Collections.synchronizedList(new ArrayList<>(List.of(0L)));

    private LmdbStateStore store;
    private long work;

    @BeforeEach
    void open() {
        assumeTrue(Files.isReadable(COUNTERS), "the kernel does not count writes");
        store = LmdbStateStore.open(
                folder,
                LmdbStateStore.INITIAL_MAP_BYTES,
                new TransactionLimit(INDEX_PART_BYTES, this::count),
                callback -> {
                    count();
                    callbacks.add(callback);
                },
                failure -> {
                    throw failure;
                });
    }

    @AfterEach
    void contentMatchesTheModel() {
        if (store != null) {
            try (LmdbStateStore closing = store) {
                assertThat(closing.durableRoot()).isEqualTo(model.durableRoot());
                assertThat(Trees.contents(closing, model.durableSeq()))
                        .isEqualTo(Trees.contents(model, model.durableSeq()));
            }
            assertThat(LmdbStateStore.inspect(folder).problems()).isEmpty();
        }
    }

    private void count() {
        try {
            counts.add(Long.parseLong(Files.readAllLines(COUNTERS).get(1).replace("wchar: ", "")));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private long written() {
        return counts.get(counts.size() - 1);
    }

    /** The reserve is written once, and in large pieces. */
    private long reserved() {
        Path state = folder.resolve("state");
        return state.resolve("reserve-1").toFile().length()
                + state.resolve("reserve-2").toFile().length();
    }

    private void put(String key, Bytes value) {
        store.state().put(Bytes.utf8(key), value);
        model.state().put(Bytes.utf8(key), value);
        work += BYTES_PER_CHANGE + value.size();
    }

    private void delete(String key) {
        store.state().delete(Bytes.utf8(key));
        model.state().delete(Bytes.utf8(key));
        work += BYTES_PER_CHANGE;
    }

    private void checkpoint() {
        long before = written() - reserved();
        BulkLoad.checkpoint(store, callbacks);
        store.markStable(store.durableSeq(), Set.of());
        checkpointModel();
        assertThat(written() - reserved() - before)
                .as("bytes written by checkpoint %d", store.durableSeq())
                .isLessThan(WRITE_FACTOR * work + BYTES_PER_CHECKPOINT);
        work = 0;
    }

    private void checkpointModel() {
        model.takeCheckpoint(model.durableSeq() + 1, Map.of(), root -> {});
        model.markStable(model.durableSeq(), Set.of());
    }

    private void idle() {
        for (int i = 0; i < 4; i++) {
            put("idle", Bytes.utf8("" + store.durableSeq()));
            checkpoint();
        }
    }

    /** Returns a value of up to {@code bytesMax} bytes, of which all orders of magnitude are equally likely. */
    private static Bytes mixed(Random random, int bytesMax) {
        return BulkLoad.value(random, (int) Math.pow(bytesMax, random.nextDouble()));
    }

    /** Adds about {@code bytes} of values, and returns their keys. */
    private List<String> load(String prefix, long bytes, Random random, int valueBytesMax) {
        List<String> keys = new ArrayList<>();
        for (long left = bytes; left > 0; ) {
            Bytes value = mixed(random, valueBytesMax);
            keys.add(prefix + keys.size());
            put(keys.get(keys.size() - 1), value);
            left -= value.size();
            if (work > 2 << 20) {
                checkpoint();
            }
        }
        checkpoint();
        return keys;
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    @Tag("slow")
    void massDeleteFreesItsSpaceWithoutRewritingOtherData(long seed) throws IOException {
        Random random = new Random(seed);
        load("cold/", 3 << 20, random, 20_000);
        long peak = 0;
        for (int round = 0; round < 3; round++) {
            List<String> keys = load("temporary/", 12 << 20, random, 250_000);
            peak = round == 0 ? store.fileBytes() : peak;
            Collections.shuffle(keys, random);
            int perCheckpoint = keys.size() / (1 + random.nextInt(4));
            for (int i = 0; i < keys.size(); i++) {
                delete(keys.get(i));
                if (i % perCheckpoint == perCheckpoint - 1) {
                    checkpoint();
                }
            }
            idle();
        }
        assertThat(store.fileBytes()).isLessThan(peak * 3 / 2);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    void overwritesOfMixedSizesBoundTheFile(long seed) throws IOException {
        Random random = new Random(seed);
        List<String> keys = load("key/", 4 << 20, random, 100_000);
        long loaded = store.fileBytes();
        for (int round = 0; round < 80; round++) {
            // Alternate between a few hot keys and all keys.
            int range = round / 20 % 2 == 0 ? keys.size() / 20 : keys.size();
            for (int i = random.nextInt(60); i > 0; i--) {
                put(keys.get(random.nextInt(range)), mixed(random, 100_000));
            }
            checkpoint();
        }
        assertThat(store.fileBytes()).isLessThan(4 * loaded);
    }

    /** The first seed replaces whole blocks, and the second leaves some live data in every block. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    @Tag("slow")
    void repeatedTransfersBoundTheFile(long seed) throws Exception {
        Random random = new Random(seed);
        load("cold/", 1 << 20, random, 2_000);
        long loaded = store.fileBytes();
        long before = written();
        long transferred = 0;
        for (int round = 0; round < 40; round++) {
            for (int i = 0; i < 50; i++) {
                Bytes value = BulkLoad.value(random, 5_000 + random.nextInt(10_000));
                model.state().put(Bytes.utf8("hot/" + i), value);
                transferred += BYTES_PER_CHANGE + value.size();
                if (seed % 2 == 0) {
                    model.state().put(Bytes.utf8("log/" + round + "/" + i), BulkLoad.value(random, 300));
                    transferred += BYTES_PER_CHANGE;
                }
            }
            checkpointModel();
            StateInstall install = store.install(model.durableSeq(), model.durableRoot());
            StateStoreContract.fetch(model, install);
            install.commit(installed -> {});
            callbacks.take().run();
        }
        assertThat(store.fileBytes()).isLessThan(loaded + (10 << 20));
        assertThat(written() - before).isLessThan(WRITE_FACTOR * transferred);
    }

    /** LMDB writes the dirty pages of a transaction at its commit. */
    @Test
    void scatteredKeysChangeTheIndexInBoundedTransactions() {
        String padding = "-".repeat(400);
        for (int i = 0; i < 12_000; i++) {
            put((100_000 + i) + padding, Bytes.EMPTY);
        }
        checkpoint();
        for (int i = 0; i < 12_000; i += 6) {
            delete((100_000 + i) + padding);
        }
        int first = counts.size();
        checkpoint();
        // The first count includes the tree.
        List<Long> parts = List.copyOf(counts.subList(first, counts.size()));
        assertThat(parts).hasSizeGreaterThan(4);
        for (int i = 1; i < parts.size() - 1; i++) {
            assertThat(parts.get(i) - parts.get(i - 1)).isLessThan(2L * INDEX_PART_BYTES);
        }
    }
}
