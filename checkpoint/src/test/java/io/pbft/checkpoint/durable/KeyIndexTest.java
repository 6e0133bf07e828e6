package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.legacy.LongKeys;
import io.pbft.checkpoint.lmdb.ChecksummedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the trie of long keys. {@link ReadCostTest} covers the cost of scanning it. */
class KeyIndexTest {
    @TempDir
    private Path folder;

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final LmdbEnvironment.KeyBuffer buffer = new LmdbEnvironment.KeyBuffer();
    private final Random random = new Random(1);
    private final TreeSet<Bytes> keys = new TreeSet<>();
    private Digest root;

    @BeforeEach
    void load() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            while (keys.size() < 400) {
                Bytes key = randomKey();
                keys.add(key);
                store.state().put(key, Bytes.EMPTY);
            }
            root = BulkLoad.checkpoint(store, callbacks);
        }
    }

    /** Returns mostly zero bytes, like the mark of a link. Keys end and differ near the boundaries of their parts. */
    private Bytes randomKey() {
        byte[] key = new byte[random.nextInt(20) == 0 ? Limits.KEY_BYTES_MAX : nearBoundary()];
        for (int i = random.nextInt(3); i > 0; i--) {
            key[Math.min(key.length - 1, nearBoundary())] = (byte) (random.nextInt(3) - 1);
        }
        return Bytes.wrap(key);
    }

    private int nearBoundary() {
        return LongKeys.PREFIX_BYTES * (1 + random.nextInt(3)) - 3 + random.nextInt(5);
    }

    private static Bytes stored(Bytes key) {
        return StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, key);
    }

    private static List<Bytes> scan(LmdbStateStore store, Bytes prefix, Bytes from, int limit) {
        return store.state().scan(prefix, from, limit).stream()
                .map(StateView.Entry::key)
                .toList();
    }

    private void edit(Consumer<StateTables.Databases> edit) {
        try (LmdbEnvironment env = LmdbEnvironment.open(
                folder.resolve("state"), "the state", 1 << 30, StateTables.TABLES_MAX, new StateFileCheck())) {
            edit.accept(StateTables.Databases.open(env));
        }
    }

    private void assertIntact() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            assertThat(store.durableRoot()).isEqualTo(root);
            assertThat(scan(store, Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE)).isEqualTo(List.copyOf(keys));
        }
    }

    @Test
    void scansMatchASortedSet() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int i = 0; i < 1_000; i++) {
                Bytes prefix = random.nextBoolean() ? Bytes.EMPTY : randomKey();
                Bytes from = randomKey();
                assertThat(scan(store, prefix, from, 3))
                        .isEqualTo(keys.tailSet(from).stream()
                                .filter(key -> key.startsWith(prefix))
                                .limit(3)
                                .toList());
            }
        }
    }

    @Test
    void deletingAllKeysLeavesNoLinks() {
        while (!keys.isEmpty()) {
            try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
                keys.removeIf(key -> random.nextInt(4) > 0 && store.state().delete(key));
                root = BulkLoad.checkpoint(store, callbacks);
            }
            assertIntact();
        }
        edit(databases -> databases
                .env()
                .write(txn -> assertThat(databases.keys().stat(txn).entries).isZero()));
    }

    /** An install into an empty state appends its keys. */
    @Test
    void sortedKeysCanBeAppended() {
        edit(databases -> databases.env().write(txn -> {
            KeyIndex index = new StateTables(databases).keyIndex();
            index.clear(txn);
            keys.forEach(key -> KeyIndex.keyChangeAdapter((place, record) -> index.write(txn, place, record, true))
                    .onKeyAdded(stored(key)));
        }));
        assertIntact();
    }

    private void deleteLink(StateTables.Databases databases) {
        Bytes key =
                keys.stream().filter(some -> some.size() > 1_000).findFirst().orElseThrow();
        Bytes link = IndexKeys.lmdbKeysOf(stored(key)).get(1);
        databases.env().write(txn -> databases.keys().delete(txn, buffer.of(link)));
    }

    @Test
    void missingLinkIsFoundAtStartup() {
        edit(this::deleteLink);
        assertThatThrownBy(this::assertIntact)
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("key index");
    }

    @Test
    void missingLinkIsRebuiltByTheScrub() {
        edit(databases -> {
            deleteLink(databases);
            StateScrubber scrub = new StateScrubber(databases.env(), new StateTables(databases));
            List<CorruptRecordId> found = new ArrayList<>();
            do {
                found.addAll(scrub.checkNextPages());
            } while (!scrub.isPassComplete());
            new CorruptRecordRefetcher(databases.env(), new StateTables(databases), Runnable::run, () -> {})
                    .reportCorrupt(found);
        });
        assertIntact();
    }

    @Test
    void conversionOfHashedKeysSurvivesACrashAfterEachTransaction() {
        edit(databases -> databases.env().write(txn -> {
            databases.keys().drop(txn, false);
            for (Bytes bare : keys) {
                // The layout of release 0.3.0.
                Bytes key = stored(bare);
                Bytes lmdbKey = LongKeys.legacyLmdbKey(key);
                Bytes record = ChecksummedRecords.encode(lmdbKey, LongKeys.isLong(key) ? key : Bytes.EMPTY);
                databases.keys().reserve(txn, buffer.of(lmdbKey), record.size()).put(record.asReadOnlyBuffer());
            }
        }));
        int crashes = 0;
        for (boolean converted = false; !converted; ) {
            assertThat(LmdbStateStore.inspect(folder).problems()).isEmpty();
            TransactionLimit crashing = new TransactionLimit(1 << 20, () -> {
                throw new IllegalStateException("crash");
            });
            try {
                LmdbStateStore.open(folder, 1 << 30, crashing, Runnable::run, failure -> {})
                        .close();
                converted = true;
            } catch (IllegalStateException crash) {
                assertThat(crash).hasMessage("crash");
                assertThat(++crashes).isLessThan(20);
            }
        }
        assertThat(crashes).isGreaterThan(2);
        assertIntact();
    }
}
