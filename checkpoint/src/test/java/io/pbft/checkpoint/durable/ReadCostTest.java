package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks that the cost of a scan follows its result. Seeded workloads run against the store and a sorted map. Each scan
 * may read records and allocate bytes in proportion to its result. Beyond that, it draws on a credit that each write
 * increases once. Run other seeds with {@code -Dpbft.test.seed=N}.
 */
class ReadCostTest {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private static final long SEED = Long.getLong("pbft.test.seed", 1);
    private static final int KEYS = 1_500;

    /** A scan passes a few deleted keys around each entry, and may seek once to skip more of them. */
    private static final int RECORDS_PER_PART = 8;

    private static final int BYTES_PER_PART = 32 << 10;

    /** The shapes of keys and values. */
    enum Shape {
        SHORT_KEYS(0, 0, 100),
        MIXED_VALUES(0, 0, 200_000),
        COMMON_LONG_PREFIX(1_000, 0, 100),
        LONG_SUFFIX(0, 1_000, 100),
        PART_BOUNDARY(468, 3, 100);

        private final String prefix;
        private final int suffixMax;
        private final int valueMax;

        Shape(int prefixBytes, int suffixMax, int valueMax) {
            this.prefix = "q/" + "k".repeat(prefixBytes);
            this.suffixMax = suffixMax;
            this.valueMax = valueMax;
        }

        Bytes key(int number) {
            return Bytes.utf8(prefix + (10_000_000 + number) + "s".repeat(number * 31 % (suffixMax + 1)));
        }

        /** Returns the number of index records of the longest key. */
        int parts() {
            return 1 + (prefix.length() + 9 + suffixMax) / 480;
        }
    }

    @TempDir
    private Path folder;

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final Random random = new Random(SEED);
    private TreeMap<Bytes, Bytes> model = new TreeMap<>();
    private LmdbStateStore store;
    private Shape shape = Shape.SHORT_KEYS;
    private long seq;
    private int inFlight;
    private long recordCredit;
    private long byteCredit;

    @BeforeEach
    void open() {
        store = BulkLoad.open(folder, callbacks);
    }

    @AfterEach
    void close() {
        store.close();
    }

    @ParameterizedTest
    @EnumSource
    @Tag("slow")
    void queueIsLinear(Shape keys) throws InterruptedException {
        load(keys);
        for (int i = 0; i < KEYS; i++) {
            if (random.nextBoolean()) {
                put(KEYS + i);
            }
            delete(scan("q/", Bytes.EMPTY, 1).get(0).key());
        }
    }

    @ParameterizedTest
    @EnumSource
    void massDeleteIsPaidOnce(Shape keys) throws InterruptedException {
        load(keys);
        for (int i = 0; i < KEYS - 10; i++) {
            delete(shape.key(i));
            if (i == KEYS / 2) {
                startCheckpoint();
            }
        }
        scan("q/", Bytes.EMPTY, 1);
        recordCredit = 0;
        byteCredit = 0;
        for (int i = 0; i < 50; i++) {
            scan("q/", shape.key(random.nextInt(KEYS)), 1);
            // A failed operation must not make the next scan pass the deleted keys again.
            store.setUndoMark();
            store.state().delete(model.lastKey());
            store.undoToMark();
        }
    }

    /** These keys never reach the disk, so only the allocation reveals the work. */
    @Test
    void queueWithinOneCheckpointIsLinear() throws InterruptedException {
        load(Shape.SHORT_KEYS);
        for (int i = 0; i < 5_000; i++) {
            Bytes key = Bytes.utf8("p/" + (10_000 + i));
            put(key, key);
            delete(scan("p/", Bytes.EMPTY, 1).get(0).key());
            byteCredit = Math.min(byteCredit, 1 << 20);
        }
    }

    @Test
    void unrelatedScansDoNotEnterLongKeys() throws InterruptedException {
        load(Shape.COMMON_LONG_PREFIX);
        long before = store.recordReadCount();
        assertThat(store.systemEntries()).isEmpty();
        assertThat(scan("a/", Bytes.EMPTY, 1)).isEmpty();
        assertThat(scan("q/" + "k".repeat(400) + "a", Bytes.EMPTY, 1)).isEmpty();
        assertThat(store.recordReadCount() - before).isEqualTo(3);
    }

    @ParameterizedTest
    @EnumSource
    void randomOperationsCostAsMuchAsTheirResults(Shape keys) throws InterruptedException {
        load(keys);
        for (int operation = 0; operation < 150; operation++) {
            TreeMap<Bytes, Bytes> before = new TreeMap<>(model);
            store.setUndoMark();
            int start = random.nextInt(KEYS);
            boolean deletes = random.nextInt(3) > 0;
            for (int i = random.nextInt(deletes ? 100 : 20); i >= 0; i--) {
                if (deletes) {
                    delete(shape.key(start + i));
                } else {
                    put(start + i);
                }
            }
            scan("q/", shape.key(start), 2);
            if (random.nextInt(4) == 0) {
                store.undoToMark();
                model = before;
            }
            if (random.nextInt(30) == 0) {
                startCheckpoint();
            } else if (inFlight > 0 && random.nextInt(20) == 0) {
                finishCheckpoint();
            }
            for (int i = 0; i < 5; i++) {
                Bytes key = shape.key(random.nextInt(KEYS));
                assertThat(store.state().get(key)).isEqualTo(Optional.ofNullable(model.get(key)));
                scan(randomPrefix(key).toUtf8(), random.nextBoolean() ? key : randomPrefix(key), random.nextInt(5));
            }
        }
        // Startup verifies that the index has exactly the keys of the tree, and no empty group.
        startCheckpoint();
        store.close();
        store = BulkLoad.open(folder, new LinkedBlockingQueue<>());
        scan("", Bytes.EMPTY, Integer.MAX_VALUE);
    }

    private Bytes randomPrefix(Bytes key) {
        return key.slice(0, Math.max(0, key.size() - random.nextInt(random.nextBoolean() ? 8 : key.size())));
    }

    private void load(Shape keys) throws InterruptedException {
        shape = keys;
        for (int i = 0; i < KEYS; i++) {
            put(i);
        }
        startCheckpoint();
        finishCheckpoint();
        // The first scans load classes and link lambdas, which allocates.
        for (int i = 0; i < 10; i++) {
            store.state().put(Bytes.utf8("w" + i), Bytes.EMPTY);
            store.state().delete(Bytes.utf8("w" + i));
            store.state().scan(Bytes.utf8("w"), Bytes.EMPTY, 1);
            store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10);
        }
        recordCredit = 0;
        byteCredit = 0;
    }

    private void put(int number) {
        int bytes = random.nextInt(random.nextInt(50) == 0 ? shape.valueMax : Math.min(shape.valueMax, 600));
        put(shape.key(number), BulkLoad.value(random, bytes));
    }

    private void put(Bytes key, Bytes value) {
        store.state().put(key, value);
        model.put(key, value);
        wrote();
    }

    private void delete(Bytes key) {
        assertThat(store.state().delete(key)).isEqualTo(model.remove(key) != null);
        wrote();
    }

    private void wrote() {
        recordCredit += 2L * shape.parts();
        byteCredit += (long) shape.parts() * BYTES_PER_PART / 4;
    }

    private void startCheckpoint() {
        store.takeCheckpoint(++seq, Map.of(), root -> {});
        inFlight++;
    }

    private void finishCheckpoint() throws InterruptedException {
        callbacks.take().run();
        store.markStable(seq - --inFlight, Set.of());
    }

    private List<Entry> scan(String prefixText, Bytes from, int limit) {
        Bytes prefix = Bytes.utf8(prefixText);
        long records = -store.recordReadCount();
        long bytes = -THREADS.getCurrentThreadAllocatedBytes();
        List<Entry> found = store.state().scan(prefix, from, limit);
        bytes += THREADS.getCurrentThreadAllocatedBytes();
        records += store.recordReadCount();

        List<Entry> expected = new ArrayList<>();
        for (Map.Entry<Bytes, Bytes> entry :
                model.tailMap(from.compareTo(prefix) > 0 ? from : prefix).entrySet()) {
            if (expected.size() == limit || !entry.getKey().startsWith(prefix)) {
                break;
            }
            expected.add(new Entry(entry.getKey(), entry.getValue()));
        }
        assertThat(found).as("seed %d", SEED).isEqualTo(expected);

        long parts = (1L + found.size()) * shape.parts();
        long valueBytes =
                found.stream().mapToLong(entry -> entry.value().size()).sum();
        recordCredit -= Math.max(0, records - parts * RECORDS_PER_PART);
        byteCredit -= Math.max(0, bytes - parts * BYTES_PER_PART - 4 * valueBytes);
        assertThat(recordCredit)
                .as("credit after reading %d records, seed %d", records, SEED)
                .isNotNegative();
        assertThat(byteCredit)
                .as("credit after allocating %d bytes, seed %d", bytes, SEED)
                .isNotNegative();
        return found;
    }
}
