package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.nodelog.TreeDifference;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.lmdbjava.Txn;

/** Tests that patches and cleaning keep every retained checkpoint intact, and that they bound the log. */
class CleaningTest {
    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());
    private long seq;

    /** The extent of the log that the current checkpoint needs, and the size of its live data. */
    private record Log(long firstBlock, long bytes, long liveBytes) {}

    private Log log() {
        try (LmdbEnvironment env = LmdbEnvironment.open(
                folder.resolve("state"), "the state", 1 << 30, StateTables.TABLES_MAX, new StateFileCheck())) {
            StateTables tables = new StateTables(StateTables.Databases.open(env));
            try (Txn<ByteBuffer> txn = env.read()) {
                StoredCheckpoint current = tables.checkpoints(txn).current();
                long live = new TreeDifference(
                                tables.tree(txn), KeyIndex.keyChangeAdapter((key, record) -> {}), () -> {})
                        .compare(null, current.root());
                assertThat(current.liveBytes()).isEqualTo(live);
                assertThat(tables.nodeLog()
                                .readBlock(txn, tables.checkpoints(txn).oldestBlock() - 1))
                        .isNull();
                long bytes = 0;
                for (long block = current.root().oldestBlock();
                        block < tables.nodeLog().nextBlock(txn);
                        block++) {
                    ByteBuffer content = tables.nodeLog().readBlock(txn, block);
                    bytes += content == null ? 0 : content.remaining();
                }
                return new Log(current.root().oldestBlock(), bytes, live);
            }
        }
    }

    /** The state grows and shrinks, so that nodes split and collapse while they are patched and moved. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    @Tag("slow")
    void randomHistoryMatchesTheModel(long seed) throws InterruptedException {
        Random random = new Random(seed);
        for (int phase = 0; phase < 6; phase++) {
            try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
                for (int round = 0; round < 30; round++) {
                    long stable = store.durableSeq();
                    Digest stableRoot = store.durableRoot();
                    checkpointBoth(store, random, phase % 3 == 2 ? 90 : 10);
                    if (random.nextInt(10) == 0) {
                        install(store, stable, stableRoot);
                        install(model, stable, stableRoot);
                        store.markStable(stable, Set.of());
                    }
                    if (round % 10 == 9) {
                        assertThat(Trees.contents(store, stable)).isEqualTo(Trees.contents(model, stable));
                        assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 5_000))
                                .isEqualTo(model.state().scan(Bytes.EMPTY, Bytes.EMPTY, 5_000));
                    }
                }
            }
            assertThat(LmdbStateStore.inspect(folder).problems()).isEmpty();
            log();
        }
        assertThat(log().firstBlock()).as("cleaning has run").isGreaterThan(100);
    }

    private void checkpointBoth(LmdbStateStore store, Random random, int deletePercent) throws InterruptedException {
        for (int i = random.nextInt(300); i > 0; i--) {
            int number = random.nextInt(3_000);
            Bytes key = Bytes.utf8(number % 100 == 0 ? "k".repeat(500) + number : "k" + number);
            int size = random.nextInt(500) == 0 ? 100_000 : random.nextInt(20) == 0 ? 300 + number : number % 257;
            Bytes value = BulkLoad.value(random, size);
            boolean delete = random.nextInt(100) < deletePercent;
            for (StateStore each : List.of(store, model)) {
                if (delete) {
                    each.state().delete(key);
                } else {
                    each.state().put(key, value);
                }
            }
        }
        store.markStable(store.durableSeq(), Set.of());
        model.markStable(model.durableSeq(), Set.of());
        store.takeCheckpoint(++seq, Map.of(), root -> {});
        model.takeCheckpoint(seq, Map.of(), root -> {});
        callbacks.take().run();
        assertThat(store.durableRoot()).isEqualTo(model.durableRoot());
    }

    private void install(StateStore store, long target, Digest root) throws InterruptedException {
        StateInstall install = store.install(target, root);
        StateStoreContract.fetch(model, install);
        List<Boolean> ends = new ArrayList<>();
        install.commit(ends::add);
        while (ends.isEmpty()) {
            callbacks.take().run();
        }
        assertThat(ends).containsExactly(true);
    }

    /** A few hot keys must not let cold data keep the log from being reclaimed. */
    @Test
    void logStaysBoundedBehindColdData() {
        BulkLoad.load(folder, 5_000, 100);
        overwrite(200, 120);
        Log log = log();
        assertThat(log.bytes()).isLessThan(3 * log.liveBytes());
    }

    /** Each change rewrites a leaf that is dozens of times as large as the change. */
    @Test
    void logStaysBoundedIfSmallChangesRewriteLargeLeaves() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int i = 0; i < 120; i++) {
                store.state().put(Bytes.utf8("k".repeat(4_000) + i), Bytes.EMPTY);
            }
            for (int round = 0; round < 30; round++) {
                for (int i = 0; i < 20; i++) {
                    store.state().put(BulkLoad.key(i), Bytes.wrap(new byte[round]));
                }
                BulkLoad.checkpoint(store, callbacks);
                store.markStable(store.durableSeq(), Set.of());
            }
        }
        Log log = log();
        assertThat(log.bytes()).isLessThan(6 * log.liveBytes());
    }

    @Test
    void logShrinksAfterMostEntriesAreDeleted() {
        BulkLoad.load(folder, 5_000, 1_000);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int i = 200; i < 5_000; i++) {
                store.state().delete(BulkLoad.key(i));
            }
            BulkLoad.checkpoint(store, callbacks);
        }
        overwrite(200, 20);
        assertThat(log().bytes()).isLessThan(500_000);
    }

    /** The full path of each change would take about 2,500 bytes. */
    @Test
    void overwriteAppendsMuchLessThanItsPath() {
        BulkLoad.load(folder, 50_000, 100);
        long before = log().bytes();
        Random random = new Random(1);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int i = 0; i < 100; i++) {
                store.state().put(BulkLoad.key(random.nextInt(50_000)), BulkLoad.value(random, 100));
            }
            BulkLoad.checkpoint(store, callbacks);
        }
        assertThat((log().bytes() - before) / 100).isLessThan(1_200);
    }

    /** Two retained checkpoints and the one being written need three times the data. */
    @Test
    void largeCheckpointsReuseThePagesOfDiscardedOnes() throws IOException {
        int keys = 90;
        int valueBytes = 100_000;
        Random random = new Random(1);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int round = 0; round < 6; round++) {
                for (int i = 0; i < keys; i++) {
                    store.state().put(BulkLoad.key(i), BulkLoad.value(random, valueBytes));
                }
                BulkLoad.checkpoint(store, callbacks);
                store.markStable(store.durableSeq(), Set.of());
            }
            assertThat(store.fileBytes()).isLessThan(7L * keys * valueBytes / 2);
        }
    }

    private void overwrite(int keys, int rounds) {
        Random random = new Random(1);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int round = 0; round < rounds; round++) {
                for (int i = 0; i < keys; i++) {
                    store.state().put(BulkLoad.key(i), BulkLoad.value(random, 100));
                }
                BulkLoad.checkpoint(store, callbacks);
                store.markStable(store.durableSeq(), Set.of());
            }
        }
    }
}
