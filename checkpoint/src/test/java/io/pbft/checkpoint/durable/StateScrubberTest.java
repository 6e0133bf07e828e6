package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a key index whose pages are valid but whose keys do not match the tree. */
class StateScrubberTest {
    private static final int KEYS = 3_000;

    @TempDir
    private Path folder;

    private LmdbEnvironment env;
    private StateTables.Databases databases;
    private StateTables tables;

    @BeforeEach
    void load() {
        BulkLoad.load(folder, KEYS, 100);
        env = LmdbEnvironment.open(
                folder.resolve("state"),
                "the state",
                LmdbStateStore.INITIAL_MAP_BYTES,
                StateTables.TABLES_MAX,
                new StateFileCheck());
        databases = StateTables.Databases.open(env);
        tables = new StateTables(databases);
    }

    @AfterEach
    void close() {
        env.close();
    }

    private List<CorruptRecordId> look() {
        StateScrubber scrub = new StateScrubber(env, new StateTables(databases));
        List<CorruptRecordId> found = new ArrayList<>(scrub.checkNextPages());
        while (!scrub.isPassComplete()) {
            found.addAll(scrub.checkNextPages());
        }
        return found;
    }

    private static Bytes key(int number) {
        return StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, BulkLoad.key(number));
    }

    @Test
    void missingKeyIsRebuiltFromTheTree() {
        assertThat(look()).isEmpty();
        env.write(txn -> tables.keyIndex().write(txn, key(5), null, false));
        List<CorruptRecordId> found = look();
        assertThat(found).containsExactly(new CorruptRecordId(CorruptRecordId.Kind.ENTRY, key(5)));
        CorruptRecordRefetcher damaged = new CorruptRecordRefetcher(env, tables, Runnable::run, () -> {});
        damaged.reportCorrupt(found);
        assertThat(damaged.refetchCounts()).isEqualTo(new LmdbStateStore.RefetchCounts(1, 1));
        assertThat(look()).isEmpty();
    }

    /** Without a checksum, the scan would take the key for the end of its prefix and return too little. */
    @Test
    void scanFailsOnAKeyWithAFlippedBit() throws IOException {
        env.close();
        try (LmdbStateStore store = BulkLoad.open(folder, new LinkedBlockingQueue<>());
                FileChannel file = FileChannel.open(env.dataFile(), StandardOpenOption.WRITE)) {
            String bytes = Files.readString(env.dataFile(), StandardCharsets.ISO_8859_1);
            // In the index, the key follows its length in little-endian order.
            int at = bytes.indexOf("\u000e\0\1user/00000005");
            file.write(ByteBuffer.wrap(new byte[] {'w'}), at + 3L);
            assertThatThrownBy(() -> store.state().scan(Bytes.utf8("user/"), Bytes.EMPTY, 100))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("key index");
        }
    }

    /** The number of keys is unchanged. */
    @Test
    void wrongKeyIsFoundByScrubScanAndStartup() {
        env.write(txn -> {
            tables.keyIndex().write(txn, key(5), null, false);
            tables.keyIndex().add(txn, key(KEYS));
        });
        assertThatThrownBy(this::look).isInstanceOf(StorageFailure.class).hasMessageContaining("key index");

        CurrentCheckpointReader current = new CurrentCheckpointReader(databases);
        current.refresh();
        assertThatThrownBy(() -> current.scan(Bytes.EMPTY, key(0), (key, value) -> value.get() != null))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("key index");
        current.close();

        env.close();
        assertThat(LmdbStateStore.inspect(folder).problems())
                .singleElement()
                .asString()
                .contains("key index");
    }
}
