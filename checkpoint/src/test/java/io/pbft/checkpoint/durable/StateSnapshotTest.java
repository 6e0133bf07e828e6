package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a snapshot is consistent regardless of concurrent writes. */
class StateSnapshotTest {
    @TempDir
    private Path folder;

    private static Bytes key(int i) {
        return Bytes.utf8("key " + i);
    }

    /** Every seventh value is too large for its leaf. */
    private static Bytes value(long seq, int i) {
        return Bytes.utf8("of " + seq + "-".repeat(i % 7 == 0 ? 300 : 3));
    }

    private static Digest checkpoint(StateStore store, long seq, int entries) {
        for (int i = 0; i < entries; i++) {
            store.state().put(key(i), value(seq, i));
        }
        CompletableFuture<Digest> durable = new CompletableFuture<>();
        store.takeCheckpoint(seq, Map.of(Bytes.utf8("T"), Optional.of(value(seq, 1))), durable::complete);
        return durable.join();
    }

    private LmdbStateStore open() {
        return LmdbStateStore.open(folder, Runnable::run, failure -> {});
    }

    private static List<StateEntry> entries(StateSnapshot snapshot) {
        List<StateEntry> entries = new ArrayList<>();
        snapshot.entries().forEachRemaining(entries::add);
        return entries;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 15, 16, 17, 700})
    void snapshotEntriesProduceTheCheckpointRoot(int size) {
        Digest first;
        Digest last;
        try (LmdbStateStore store = open()) {
            first = checkpoint(store, 10, size);
            last = checkpoint(store, 20, size);
        }
        try (StateSnapshot snapshot =
                StateSnapshot.open(folder, false, 20, last).orElseThrow()) {
            List<StateEntry> all = entries(snapshot);
            assertThat(all).hasSize(size + 1).contains(new StateEntry(true, Bytes.utf8("T"), value(20, 1)));
            assertThat(snapshot.entryCount()).isEqualTo(size + 1);
            assertThat(RootCalculator.of(all.iterator())).isEqualTo(last);
            if (size > 0) {
                Collections.swap(all, 0, size);
                assertThatThrownBy(() -> RootCalculator.of(all.iterator())).hasMessageContaining("is out of order");
            }
        }
        try (StateSnapshot snapshot =
                StateSnapshot.open(folder, false, 10, first).orElseThrow()) {
            assertThat(entries(snapshot)).contains(new StateEntry(true, Bytes.utf8("T"), value(10, 1)));
            assertThat(RootCalculator.of(snapshot.entries())).isEqualTo(first);
            assertThat(snapshot.systemEntry(Bytes.utf8("T"))).contains(value(10, 1));
            assertThat(snapshot.systemEntry(key(0))).isEmpty();
        }
        assertThat(StateSnapshot.open(folder, false, 20, first)).isEmpty();
        assertThat(StateSnapshot.open(folder, false, 30, last)).isEmpty();
    }

    @Test
    @Timeout(120)
    @Tag("slow")
    void runningReplicaIsReadableAndDeadReaderIsCleared() throws Exception {
        try (LmdbStateStore store = open()) {
            Digest stable = checkpoint(store, 10, 500);
            store.markStable(10, Set.of());
            checkpoint(store, 20, 500);
            // 256 GiB: half of the address space that a process has on arm64 kernels with 39-bit addresses.
            String limit = "ulimit -v " + (256L << 20);
            ChildProcess.Output said = ChildProcess.run(limit, SnapshotChild.class, 1, folder, 10, stable.toHex());
            assertThat(said.otherLines()).containsExactly("the same");

            long[] bytes = new long[2];
            for (int seq = 21; seq <= 60; seq++) {
                checkpoint(store, seq, 500);
                store.markStable(seq, Set.of());
                bytes[seq > 35 ? 1 : 0] = store.fileBytes();
            }
            assertThat(bytes[1]).as("pages are used again").isEqualTo(bytes[0]);
        }
    }
}
