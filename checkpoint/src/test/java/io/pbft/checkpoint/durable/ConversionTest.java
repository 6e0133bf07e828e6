package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests state files that release 0.2.0 wrote with the operations of {@link #change}. The file "checkpoints" has
 * checkpoints 1 to 3. The other two were at checkpoint 1, and crashed while they wrote the entries or the nodes of the
 * transferred checkpoint 3.
 */
class ConversionTest {
    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());
    private final List<Digest> roots = new ArrayList<>();

    private static void change(State state, int seq) {
        for (int i = 0; i < 300; i += seq) {
            Bytes key = Bytes.utf8(i % 30 == 0 ? "k".repeat(600) + i : "k" + i);
            if (seq > 1 && i % 7 == seq) {
                state.delete(key);
            } else {
                state.put(key, Bytes.utf8(("v" + seq + "/" + i + ";").repeat(i % 10 == 0 ? 700 : 3)));
            }
        }
    }

    @BeforeEach
    void createModel() {
        for (int seq = 1; seq <= 3; seq++) {
            change(model.state(), seq);
            model.takeCheckpoint(seq, Map.of(Bytes.utf8("T"), Optional.of(Bytes.utf8("" + seq))), roots::add);
        }
    }

    private Path data() {
        return folder.resolve("state/data.mdb");
    }

    private void unpack(String name) throws IOException {
        Directories.delete(folder.resolve("state"));
        Files.createDirectories(data().getParent());
        try (InputStream in = new GZIPInputStream(getClass().getResourceAsStream("/format1/" + name + ".mdb.gz"))) {
            Files.copy(in, data());
        }
    }

    private void assertConverted(long firstHeld) {
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            assertThat(store.durableSeq()).isEqualTo(3);
            assertThat(store.systemEntries()).isEqualTo(model.systemEntries());
            assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1_000))
                    .isEqualTo(model.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1_000));
            assertThat(store.hasCheckpoint(firstHeld - 1)).isFalse();
            for (long seq = Math.max(1, firstHeld); seq <= 3; seq++) {
                assertThat(Trees.contents(store, seq)).isEqualTo(Trees.contents(model, seq));
            }
        }
        LmdbStateStore.StateSummary found = LmdbStateStore.inspect(folder);
        assertThat(found.problems()).isEmpty();
        assertThat(found.root()).isEqualTo(model.durableRoot());
    }

    /** Interrupts the conversion after each transaction in turn. */
    @ParameterizedTest
    @ValueSource(strings = {"checkpoints", "installing-entries", "installing-nodes"})
    @Tag("slow")
    void conversionKeepsAllCheckpointsAcrossCrashes(String name) throws IOException {
        // An interrupted install ends by appending keys, which share their pages.
        int partBytes = name.equals("checkpoints") ? 256 << 10 : 1 << 10;
        int crashes = 0;
        for (boolean crashed = true; crashed; ) {
            unpack(name);
            int[] left = {crashes + 1};
            TransactionLimit part = new TransactionLimit(partBytes, () -> {
                if (--left[0] == 0) {
                    throw new IllegalStateException("simulated crash");
                }
            });
            try {
                LmdbStateStore.open(folder, 1 << 20, part, callbacks::add, failure -> {})
                        .close();
                crashed = false;
            } catch (IllegalStateException e) {
                assertThat(e).hasMessage("simulated crash");
                assertThat(LmdbStateStore.inspect(folder).problems()).isEmpty();
                crashes++;
            }
            assertConverted(name.equals("checkpoints") ? 0 : 3);
        }
        assertThat(crashes).isGreaterThan(3);
    }

    @Test
    void inspectionAndBackupReadTheOldFormatUnchanged() throws IOException {
        unpack("checkpoints");
        byte[] before = Files.readAllBytes(data());
        assertThat(LmdbStateStore.inspect(folder).root()).isEqualTo(model.durableRoot());
        try (StateSnapshot snapshot =
                StateSnapshot.open(folder, false, 2, roots.get(1)).orElseThrow()) {
            assertThat(snapshot.systemEntry(Bytes.utf8("T"))).contains(Bytes.utf8("2"));
            assertThat(RootCalculator.of(snapshot.entries())).isEqualTo(roots.get(1));
        }
        assertThat(Files.readAllBytes(data())).isEqualTo(before);
    }

    private void corrupt(String text) throws IOException {
        String bytes = Files.readString(data(), StandardCharsets.ISO_8859_1);
        assertThat(bytes).contains(text);
        Files.writeString(data(), bytes.replace(text, "x" + text.substring(1)), StandardCharsets.ISO_8859_1);
    }

    @Test
    void corruptEarlierCheckpointIsLeftOut() throws IOException {
        unpack("checkpoints");
        corrupt("v1/4;");
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            assertThat(store.hasCheckpoint(1)).isFalse();
        }
        assertConverted(2);
    }

    /** The quarantined file has the old format, and only the corrupt leaf is missing from it. */
    @Test
    void corruptFileIsSalvagedInsteadOfConverted() throws IOException {
        unpack("checkpoints");
        corrupt("v3/6;");
        assertThatThrownBy(() -> BulkLoad.open(folder, callbacks))
                .isInstanceOfSatisfying(
                        StorageFailure.class,
                        failure -> assertThat(failure.isDamageOf(StorageFailure.Part.STATE))
                                .isTrue());
        LmdbStateStore.quarantine(folder);
        try (LmdbStateStore store = BulkLoad.open(folder, callbacks)) {
            StateInstall install = store.install(3, model.durableRoot());
            while (store.indexedQuarantineCount() == 0) {
                LockSupport.parkNanos(1_000_000);
            }
            int fetched = 0;
            while (!install.isComplete()) {
                for (Bytes path : install.missingPaths(Set.of(), 10)) {
                    assertThat(install.offerNode(model.node(3, path).orElseThrow()))
                            .isTrue();
                    fetched++;
                }
            }
            assertThat(fetched).isEqualTo(1);
        }
    }
}
