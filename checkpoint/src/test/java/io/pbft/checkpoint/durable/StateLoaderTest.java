package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StateLoaderTest {
    private static final long SEQ = 64;

    @TempDir
    Path written;

    @TempDir
    Path loaded;

    private final List<StateEntry> entries = new ArrayList<>();

    /** Writes short and long keys, small and large values, and system entries as a replica does. */
    private CheckpointId writeByCheckpoint(int count) {
        Random random = new Random(count);
        Digest root;
        LmdbStateStore.open(written, Runnable::run, failure -> {}).close();
        try (TemporaryState state = new TemporaryState(written)) {
            Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
            for (int i = 0; i < count; i++) {
                Bytes key = Bytes.utf8((i % 50 == 7 ? "long".repeat(250) : "key") + i);
                byte[] value = new byte[i % 500 == 3 ? 100_000 : random.nextInt(300)];
                random.nextBytes(value);
                if (i % 10 == 5) {
                    system.put(key, Optional.of(Bytes.wrap(value)));
                } else {
                    state.store().state().put(key, Bytes.wrap(value));
                }
            }
            root = state.checkpoint(SEQ, system);
        }
        try (StateSnapshot snapshot =
                StateSnapshot.open(written, false, SEQ, root).orElseThrow()) {
            snapshot.entries().forEachRemaining(entries::add);
        }
        return new CheckpointId(SEQ, root);
    }

    /** Opens the state as a replica does, which checks every page, node and key. */
    private static List<Object> content(Path directory) {
        try (LmdbStateStore store = LmdbStateStore.open(directory, Runnable::run, failure -> {})) {
            List<StateView.Entry> application = store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE);
            return List.of(store.durableSeq(), store.durableRoot(), store.systemEntries(), application);
        }
    }

    private static long liveBytes(Path directory) {
        try (LmdbEnvironment env = LmdbEnvironment.openWithoutLock(
                LmdbStateStore.directory(directory), "the state", StateTables.TABLES_MAX)) {
            StateTables tables = new StateTables(StateTables.Databases.open(env));
            return env.read(tables::checkpoints).current().liveBytes();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 16, 17, 300, 5_000})
    void loadedStateEqualsTheOneThatAReplicaWrites(int count) {
        CheckpointId id = writeByCheckpoint(count);

        assertThat(StateLoader.load(loaded, id, entries.iterator())).isEqualTo(id.root());

        assertThat(content(loaded)).isEqualTo(content(written));
        assertThat(liveBytes(loaded)).isEqualTo(liveBytes(written));
        assertThat(RootCalculator.of(entries.iterator())).isEqualTo(id.root());
    }

    @Test
    void stateMayBeLargerThanTheInitialMap() throws IOException {
        CheckpointId id = writeByCheckpoint(10_000);

        StateLoader.load(loaded, 1 << 20, 128 << 10, id, entries.iterator());

        assertThat(Files.size(loaded.resolve("state/data.mdb"))).isGreaterThan(3 << 20);
        assertThat(content(loaded)).isEqualTo(content(written));
    }

    @Test
    void filesArePrivate() throws IOException {
        StateLoader.load(loaded, writeByCheckpoint(20), entries.iterator());

        try (Stream<Path> files = Files.list(loaded.resolve("state"))) {
            assertThat(files.filter(file -> file.toFile().length() > 0))
                    .isNotEmpty()
                    .allSatisfy(file -> assertThat(Files.getPosixFilePermissions(file))
                            .isEqualTo(PosixFilePermissions.fromString("rw-------")));
        }
    }

    @Test
    void temporaryStateReservesNoDiskSpace() {
        StateLoader.load(loaded, writeByCheckpoint(0), entries.iterator());
        try (TemporaryState state = new TemporaryState(loaded)) {
            for (int i = 0; i < 100; i++) {
                state.store().state().put(Bytes.utf8("key" + i), Bytes.wrap(new byte[100_000]));
            }
            state.checkpoint(SEQ + 1, Map.of());
        }

        assertThat(loaded.resolve("state")).isDirectoryNotContaining("glob:**/reserve-*");
    }

    @Test
    void entriesWithADifferentRootLeaveNoCheckpoint() {
        CheckpointId id = writeByCheckpoint(300);
        entries.remove(100);

        assertThat(StateLoader.load(loaded, id, entries.iterator())).isNotEqualTo(id.root());

        assertThat(StateSnapshot.open(loaded, false, SEQ, id.root())).isEmpty();
        assertThat(LmdbStateStore.inspect(loaded).seq()).isNegative();
    }

    @Test
    void entriesOutOfOrderAreRejected() {
        CheckpointId id = writeByCheckpoint(300);
        Collections.swap(entries, 100, 101);

        assertThatThrownBy(() -> StateLoader.load(loaded, id, entries.iterator()))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("out of order");
    }

    @Test
    void entriesThatNoReplicaCouldStoreAreRejectedDespiteTheirRoot() {
        Bytes key = Bytes.utf8("key");
        for (StateEntry entry : List.of(
                new StateEntry(false, Bytes.wrap(new byte[Limits.KEY_BYTES_MAX + 1]), Bytes.EMPTY),
                new StateEntry(false, key, Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX + 1])),
                new StateEntry(true, key, Bytes.wrap(new byte[2 * Limits.VALUE_BYTES_MAX])))) {
            CheckpointId id =
                    new CheckpointId(SEQ, RootCalculator.of(List.of(entry).iterator()));

            assertThatThrownBy(() -> StateLoader.load(loaded, id, List.of(entry).iterator()))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("bytes, not");
        }
    }
}
