package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.lmdb.LmdbPage;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that intact nodes are salvaged from quarantined states. */
@Timeout(120)
class QuarantineReaderTest {
    private static final int PAGE_BYTES = 4096;
    private static final int ENTRIES = 2_000;

    @TempDir
    Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final Random random = new Random(7);
    private Digest root = Digest.ZERO;

    private static Bytes key(int i) {
        // Some keys are long enough to be stored under a hashed key.
        return Bytes.utf8(i % 50 == 0 ? "k".repeat(600) + i : "k" + i);
    }

    private static Bytes value(int i) {
        // Mix inline values, large values and values that need overflow pages.
        return Bytes.utf8(("v" + i + ";").repeat(i % 20 == 0 ? 2_000 : i % 10 == 0 ? 100 : 3));
    }

    private LmdbStateStore open(Path replica) {
        return LmdbStateStore.open(replica, callbacks::add, failure -> {
            throw failure;
        });
    }

    /** Creates a state whose certified checkpoint is not its latest. */
    private void fill(Path replica) throws InterruptedException {
        try (LmdbStateStore store = open(replica)) {
            for (int i = 0; i < ENTRIES; i++) {
                store.state().put(key(i), value(i));
            }
            store.takeCheckpoint(1, Map.of(Bytes.utf8("S"), Optional.of(Bytes.utf8("system"))), made -> root = made);
            callbacks.take().run();
            for (int i = 0; i < ENTRIES; i += 7) {
                store.state().put(key(i), Bytes.utf8("later"));
            }
            store.takeCheckpoint(2, Map.of(), made -> {});
            callbacks.take().run();
        }
    }

    /** Kinds of disk corruption. */
    enum CorruptionKind {
        FIRST_PAGES {
            @Override
            void apply(FileChannel file, Random random) throws IOException {
                file.write(ByteBuffer.allocate(2 * PAGE_BYTES), 0);
            }
        },
        PAGES_OF_ZEROS {
            @Override
            void apply(FileChannel file, Random random) throws IOException {
                for (int i = 0; i < 5; i++) {
                    file.write(ByteBuffer.allocate(PAGE_BYTES), randomPage(file, random) * PAGE_BYTES);
                }
            }
        },
        GARBAGE {
            @Override
            void apply(FileChannel file, Random random) throws IOException {
                for (int i = 0; i < 5; i++) {
                    byte[] garbage = new byte[PAGE_BYTES];
                    random.nextBytes(garbage);
                    // Half of them still look like leaves.
                    long page = randomPage(file, random);
                    file.write(ByteBuffer.wrap(garbage, 0, PAGE_BYTES - 16), page * PAGE_BYTES + (i % 2) * 16L);
                }
            }
        },
        BITS {
            @Override
            void apply(FileChannel file, Random random) throws IOException {
                for (int i = 0; i < 20; i++) {
                    long at = random.nextLong(file.size());
                    ByteBuffer one = ByteBuffer.allocate(1);
                    file.read(one, at);
                    one.put(0, (byte) (one.get(0) ^ 1 << random.nextInt(8)));
                    file.write(one.flip(), at);
                }
            }
        },
        END_CUT {
            @Override
            void apply(FileChannel file, Random random) throws IOException {
                file.truncate(file.size() - 10 * PAGE_BYTES - 100);
            }
        };

        abstract void apply(FileChannel file, Random random) throws IOException;

        static long randomPage(FileChannel file, Random random) throws IOException {
            return 2 + random.nextLong(file.size() / PAGE_BYTES - 2);
        }
    }

    private void damageAndPutAside(Path replica, CorruptionKind damage) throws IOException {
        try (FileChannel file = FileChannel.open(
                replica.resolve("state/data.mdb"), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            damage.apply(file, random);
        }
        LmdbStateStore.quarantine(replica);
    }

    private static void awaitCopies(LmdbStateStore store, int copies) throws InterruptedException {
        while (store.indexedQuarantineCount() < copies) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    private void commit(StateInstall install) throws InterruptedException {
        List<Boolean> ended = new ArrayList<>();
        install.commit(ended::add);
        while (ended.isEmpty()) {
            callbacks.take().run();
        }
        assertThat(ended).containsExactly(true);
    }

    private void assertWhole(LmdbStateStore store) {
        assertThat(store.durableRoot()).isEqualTo(root);
        for (int i = 0; i < ENTRIES; i++) {
            assertThat(store.state().get(key(i))).contains(value(i));
        }
        assertThat(store.systemEntries()).hasSize(1);
    }

    /** The target is older than the quarantined state's latest checkpoint. */
    @ParameterizedTest
    @EnumSource
    @Tag("slow")
    void salvagedNodesAreNotFetched(CorruptionKind damage) throws Exception {
        Path other = folder.resolve("other");
        fill(other);
        fill(folder);
        damageAndPutAside(folder, damage);
        try (LmdbStateStore source = open(other);
                LmdbStateStore store = open(folder)) {
            StateInstall install = store.install(1, root);
            awaitCopies(store, 1);
            int asked = 0;
            while (!install.isComplete()) {
                for (Bytes path : install.missingPaths(Set.of(), 100)) {
                    assertThat(install.offerNode(source.node(1, path).orElseThrow()))
                            .isTrue();
                    asked++;
                }
            }
            assertThat(asked).isLessThan(100);
            commit(install);
            assertWhole(store);
        }
    }

    /** No peer is needed, so this works even if all peers have lost their states. */
    @Test
    void differentlyCorruptCopiesCombineIntoOneState() throws Exception {
        for (CorruptionKind damage : CorruptionKind.values()) {
            fill(folder);
            damageAndPutAside(folder, damage);
        }
        try (LmdbStateStore store = open(folder)) {
            StateInstall install = store.install(1, root);
            awaitCopies(store, CorruptionKind.values().length);
            while (!install.isComplete()) {
                assertThat(install.missingPaths(Set.of(), 1)).isEmpty();
            }
            commit(install);
            assertWhole(store);
        }
        assertThat(Directories.quarantinedCopies(folder.resolve("state"))).hasSize(CorruptionKind.values().length);
    }

    /** A random file with plausible leaves must be read to the end without producing a false match. */
    @Test
    void garbageIsReadWithoutHarm() throws IOException {
        for (int round = 0; round < 50; round++) {
            ByteBuffer garbage = ByteBuffer.allocate(40 * PAGE_BYTES + random.nextInt(PAGE_BYTES))
                    .order(ByteOrder.nativeOrder());
            random.nextBytes(garbage.array());
            for (int page = 0; page < 40; page++) {
                int at = page * PAGE_BYTES;
                garbage.putLong(at, page)
                        .putShort(at + 10, (short) (page % 3 == 0 ? LmdbPage.OVERFLOW_FLAG : LmdbPage.LEAF_FLAG));
                for (int node = 16; node < 2_000; node += 8) {
                    // Use small offsets, sizes and page numbers, so that many are in bounds.
                    garbage.putShort(at + node, (short) random.nextInt(PAGE_BYTES));
                    garbage.putInt(at + PAGE_BYTES / 2 + node, random.nextInt(200));
                }
            }
            Path file = Files.write(folder.resolve("garbage"), garbage.array());
            try (SalvageIndex saved = new SalvageIndex(file, 1_000)) {
                assertThat(saved.indexFile(() -> false)).isZero();
                assertThat(saved.find(Digest.of(Bytes.utf8("" + round)))).isNull();
            }
        }
    }
}
