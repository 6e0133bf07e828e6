package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a compaction shrinks the file, keeps every retained checkpoint and survives a crash. */
class StateCompactionTest {
    private static final int KEYS = 2_000;
    private static final int KEPT = 100;

    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private long seq;
    private List<Object> expected;

    @BeforeEach
    void deleteMostEntries() {
        BulkLoad.load(folder, KEYS, 1_000);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            for (int i = KEPT; i < KEYS; i++) {
                store.state().delete(BulkLoad.key(i));
            }
            for (int i = 0; i < 4; i++) {
                store.state().put(Bytes.utf8("k".repeat(600) + i), BulkLoad.value(new Random(i), 10));
                BulkLoad.checkpoint(store, callbacks);
                store.markStable(store.durableSeq(), Set.of());
            }
            seq = store.durableSeq();
        }
        expected = contents();
    }

    private List<Object> contents() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            List<StateView.Entry> entries = store.state().scan(Bytes.EMPTY, Bytes.EMPTY, KEYS);
            return List.of(store.durableRoot(), entries, Trees.contents(store, seq - 1), Trees.contents(store, seq));
        }
    }

    @Test
    void shrinksTheFileAndKeepsTheCheckpoints() throws IOException {
        StateCompaction.Result result = StateCompaction.run(folder);
        assertThat(result.bytesAfter())
                .isEqualTo(Files.size(folder.resolve("state/data.mdb")))
                .isLessThan(result.bytesBefore() / 8);
        assertThat(result.seq()).isEqualTo(seq);
        assertThat(folder.resolve("state/compacting")).doesNotExist();
        assertThat(contents()).isEqualTo(expected);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            store.state().delete(BulkLoad.key(0));
            BulkLoad.checkpoint(store, callbacks);
        }
        assertThat(LmdbStateStore.inspect(folder).problems()).isEmpty();
    }

    @Test
    void failureAfterAnyTransactionLeavesTheOldFile() throws IOException {
        byte[] before = Files.readAllBytes(folder.resolve("state/data.mdb"));
        for (int parts = 1; parts <= 6; parts++) {
            AtomicInteger left = new AtomicInteger(parts);
            TransactionLimit failing = new TransactionLimit(64 << 10, () -> {
                if (left.decrementAndGet() == 0) {
                    throw new IllegalStateException("simulated failure");
                }
            });
            assertThatThrownBy(() -> StateCompaction.run(folder, failing)).hasMessage("simulated failure");
            assertThat(folder.resolve("state/data.mdb")).hasBinaryContent(before);
            assertThat(folder.resolve("state/compacting")).doesNotExist();
        }
    }

    @Test
    void remainsOfACrashAreDeletedByAStartAndByACompaction() throws IOException {
        Path remains = folder.resolve("state/compacting");
        Files.writeString(Files.createDirectory(remains).resolve("data.mdb"), "torn");
        assertThat(contents()).isEqualTo(expected);
        Files.writeString(Files.createDirectory(remains).resolve("data.mdb"), "torn");
        StateCompaction.run(folder);
        assertThat(contents()).isEqualTo(expected);
    }

    @Test
    void rejectsAStateThatIsInUse() {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            assertThatThrownBy(() -> StateCompaction.run(folder))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("Stop that process first");
            BulkLoad.checkpoint(store, callbacks);
        }
    }

    @Test
    void rejectsTheStateOfADifferentUser() throws IOException {
        assumeTrue(System.getProperty("user.name").equals("root"), "only root can change the owner");
        Files.setAttribute(folder.resolve("state/data.mdb"), "unix:uid", 12_345);
        assertThatThrownBy(() -> StateCompaction.run(folder)).hasMessageContaining("Run this as that user");
    }
}
