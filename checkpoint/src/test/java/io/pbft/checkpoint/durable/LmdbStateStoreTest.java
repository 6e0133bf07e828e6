package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbBufferProxy;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.lmdbjava.Env;

/** Tests the behavior specific to LMDB. {@link StateStoreContract} covers the behavior of all stores. */
@Timeout(120)
public class LmdbStateStoreTest extends StateStoreContract {
    @TempDir
    Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<StorageFailure> failures = new LinkedBlockingQueue<>();
    private long mapBytes = LmdbStateStore.INITIAL_MAP_BYTES;
    private final TransactionLimit part = new TransactionLimit(LmdbStateStore.TRANSACTION_BYTES, () -> {});

    private LmdbStateStore open(String name) {
        return LmdbStateStore.open(folder.resolve(name), mapBytes, part, callbacks::add, failures::add);
    }

    @Override
    public LmdbStateStore open() {
        return open("one");
    }

    @Override
    public StateStore openOther() {
        return open("other");
    }

    @Override
    public StateStore openThird() {
        return open("third");
    }

    @Override
    public void settle() {
        try {
            callbacks.take().run();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void awaitDiskWrites() {
        try {
            callbacks.put(callbacks.take());
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void oldCheckpointIsAffordableUntilTheLogHasOutgrownIt() {
        try (LmdbStateStore store = open()) {
            List<Boolean> affordable = new ArrayList<>();
            for (long seq = 1; seq <= 4; seq++) {
                // Each checkpoint after the first replaces three quarters of the state.
                for (int i = 0; i < (seq == 1 ? 4_000 : 3_000); i++) {
                    store.state()
                            .put(utf8("k" + i), utf8((seq + " " + i).repeat(300).substring(0, 900)));
                }
                store.takeCheckpoint(seq, Map.of(), root -> {});
                settle();
                affordable.add(store.canAffordToRetain(1));
            }
            assertThat(affordable).startsWith(true, true).endsWith(false);
            assertThat(store.canAffordToRetain(4)).isTrue();
            assertThat(store.canAffordToRetain(5)).isFalse();
        }
    }

    /** A faulty peer can fetch one checkpoint for hours, and each write and lookup reads the list of checkpoints. */
    @Test
    void checkpointsBetweenAServedOneAndTheStableOneAreDeleted() {
        try (LmdbStateStore store = open()) {
            for (long seq = 1; seq <= 12; seq++) {
                store.state().put(utf8("k"), utf8("v" + seq));
                store.takeCheckpoint(seq, Map.of(), root -> {});
                settle();
                store.markStable(Math.min(seq, 9), Set.of(1L, 4L));
            }
        }
        try (LmdbStateStore store = open()) {
            assertThat(LongStream.rangeClosed(1, 12).filter(store::hasCheckpoint))
                    .containsExactly(1L, 4L, 9L, 10L, 11L, 12L);
            assertThat(store.node(1, Bytes.EMPTY)).isPresent();
        }
    }

    @Test
    void severalCheckpointsMayBeInFlight() {
        List<Long> durable = new ArrayList<>();
        Bytes key = utf8("k");
        try (LmdbStateStore store = open()) {
            for (long seq = 1; seq <= 5; seq++) {
                long reported = seq;
                store.state().put(key, utf8("v" + seq));
                store.state().put(utf8("only" + seq), utf8("x"));
                store.takeCheckpoint(seq, Map.of(), root -> durable.add(reported));
                assertThat(store.state().get(key)).contains(utf8("v" + seq));
            }
            store.state().put(key, utf8("after"));
            for (int i = 0; i < 5; i++) {
                settle();
                assertThat(store.state().get(key)).contains(utf8("after"));
                assertThat(store.state().scan(utf8("only"), Bytes.EMPTY, 9)).hasSize(5);
            }
            assertThat(durable).containsExactly(1L, 2L, 3L, 4L, 5L);
            assertThat(store.durableSeq()).isEqualTo(5);
        }
        try (LmdbStateStore store = open()) {
            assertThat(store.state().get(key)).contains(utf8("v5"));
        }
    }

    /** Some failed operations overwrite keys of a checkpoint that is in flight or that completes between operations. */
    @Test
    void rollbackDuringInFlightCheckpointsLeavesNoTrace() {
        Random random = new Random(7);
        MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());
        List<Digest> expected = new ArrayList<>();
        List<Digest> found = new ArrayList<>();
        try (LmdbStateStore store = open()) {
            for (long seq = 1; seq <= 100; seq++) {
                for (int i = random.nextInt(6); i > 0; i--) {
                    runOnBoth(store, model, random);
                    if (found.size() < expected.size() && random.nextInt(4) == 0) {
                        settle();
                    }
                }
                if (random.nextInt(3) == 0) {
                    assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 100))
                            .isEqualTo(model.state().scan(Bytes.EMPTY, Bytes.EMPTY, 100));
                }
                model.takeCheckpoint(seq, Map.of(), expected::add);
                store.takeCheckpoint(seq, Map.of(), found::add);
            }
            while (found.size() < expected.size()) {
                settle();
            }
            assertThat(found).isEqualTo(expected);
        }
    }

    /** Runs an operation that writes and deletes a few keys, often repeatedly, and sometimes fails. */
    private static void runOnBoth(StateStore one, StateStore other, Random random) {
        boolean fails = random.nextInt(3) == 0;
        long writes = random.nextLong();
        for (StateStore store : List.of(one, other)) {
            Random same = new Random(writes);
            store.setUndoMark();
            for (int i = same.nextInt(6); i > 0; i--) {
                Bytes key = utf8("k" + same.nextInt(12));
                if (same.nextBoolean()) {
                    store.state().put(key, utf8("v" + same.nextInt(3)));
                } else {
                    store.state().delete(key);
                }
            }
            if (fails) {
                store.undoToMark();
            }
        }
    }

    @Test
    void theMapGrowsByItselfAndTheLastCheckpointIsStillServed() {
        mapBytes = 1 << 20;
        MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());
        try (LmdbStateStore store = open()) {
            for (long seq = 1; seq <= 10; seq++) {
                for (int i = 0; i < 20; i++) {
                    Bytes value = large((int) seq * 100 + i, 40_000);
                    store.state().put(utf8("k" + seq + "/" + i), value);
                    model.state().put(utf8("k" + seq + "/" + i), value);
                }
                Digest[] roots = new Digest[2];
                store.takeCheckpoint(seq, Map.of(), root -> roots[0] = root);
                model.takeCheckpoint(seq, Map.of(), root -> roots[1] = root);
                settle();
                assertThat(roots[0]).isEqualTo(roots[1]);
                assertThat(store.node(seq, Bytes.EMPTY)).isEqualTo(model.node(seq, Bytes.EMPTY));
            }
            assertThat(store.mapBytes()).isGreaterThan(8_000_000);
        }
        assertThat(failures).isEmpty();
        try (LmdbStateStore store = open()) {
            assertThat(store.durableRoot()).isEqualTo(model.durableRoot());
            assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1000)).hasSize(200);
        }
    }

    @Test
    void retainedCheckpointsKeepFileSizeBounded() throws IOException {
        Path data = folder.resolve("one/state/data.mdb");
        try (LmdbStateStore store = open()) {
            long early = 0;
            for (long seq = 1; seq <= 120; seq++) {
                for (int i = 0; i < 50; i++) {
                    store.state().put(utf8("k" + (seq * 7 + i * 13L) % 500), large((int) seq * 100 + i, 1_000));
                }
                store.takeCheckpoint(seq, Map.of(), root -> {});
                settle();
                store.markStable(seq, Set.of());
                if (seq == 40) {
                    early = Files.size(data);
                }
            }
            assertThat(Files.size(data)).isLessThan(early * 2);
        }
    }

    @Test
    void aTransferResumesAfterARestart() {
        try (StateStore source = openOther()) {
            for (int i = 0; i < 400; i++) {
                source.state().put(utf8("k" + i), large(i, i % 7 == 0 ? 50_000 : 20));
            }
            Digest[] root = new Digest[1];
            source.takeCheckpoint(10, Map.of(), digest -> root[0] = digest);
            settle();
            long received;
            try (StateStore target = open()) {
                StateInstall install = target.install(10, root[0]);
                for (int i = 0; i < 100; i++) {
                    Bytes path = install.missingPaths(Set.of(), 1).get(0);
                    assertThat(install.offerNode(source.node(10, path).orElseThrow()))
                            .isTrue();
                }
                received = install.progress().bytesReceived();
            }
            try (StateStore target = open()) {
                assertThat(target.durableSeq()).isZero();
                long rest = transfer(source, target, 10, root[0]);
                assertThat(target.durableRoot()).isEqualTo(root[0]);
                try (StateStore fresh = openThird()) {
                    assertThat(rest + received).isEqualTo(transfer(source, fresh, 10, root[0]));
                }
            }
        }
    }

    @Test
    void theMapGrowsDuringATransferToo() {
        try (StateStore source = openOther()) {
            for (int i = 0; i < 3_000; i++) {
                source.state().put(utf8("k" + i), large(i, i % 9 == 0 ? 20_000 : 100));
            }
            Digest[] root = new Digest[1];
            source.takeCheckpoint(10, Map.of(), digest -> root[0] = digest);
            settle();
            mapBytes = 1 << 20;
            try (LmdbStateStore target = open()) {
                transfer(source, target, 10, root[0]);
                assertThat(target.mapBytes()).isGreaterThan(10_000_000);
                assertThat(target.state().scan(Bytes.EMPTY, Bytes.EMPTY, 4_000))
                        .isEqualTo(source.state().scan(Bytes.EMPTY, Bytes.EMPTY, 4_000));
            }
        }
        assertThat(failures).isEmpty();
    }

    /** Each target replaces all nodes staged for the previous target, whose pages must be reused. */
    @Test
    @Tag("slow")
    void changingTargetKeepsFileSizeBounded() throws IOException {
        try (StateStore source = openOther();
                LmdbStateStore target = open()) {
            target.state().put(utf8("k"), utf8("v"));
            target.takeCheckpoint(1, Map.of(), digest -> {});
            settle();
            for (long seq = 2; seq <= 14; seq++) {
                for (int i = 0; i < 120; i++) {
                    source.state().put(utf8("k" + i), large((int) seq * 1_000 + i, 50_000));
                }
                Digest[] root = new Digest[1];
                source.takeCheckpoint(seq, Map.of(), digest -> root[0] = digest);
                settle();
                source.markStable(seq, Set.of());
                fetch(source, target.install(seq, root[0]));
            }
            assertThat(Files.size(folder.resolve("one/state/data.mdb"))).isLessThan(30_000_000);
        }
    }

    @Test
    void corruptStagedNodeIsFetchedAgain() throws IOException {
        String text = "a value whose staged copy is going to be damaged";
        try (StateStore source = openOther()) {
            for (int i = 0; i < 100; i++) {
                source.state().put(utf8("k" + i), i == 50 ? utf8(text) : large(i, 20));
            }
            Digest[] root = new Digest[1];
            source.takeCheckpoint(10, Map.of(), digest -> root[0] = digest);
            settle();
            // Fetch all but one of the root's sixteen leaves, including the leaf that contains the text.
            Bytes held = Bytes.fromHex("00");
            StateNodes.Node last = source.node(10, held).orElseThrow();
            if (last.content().toUtf8().contains(text)) {
                held = Bytes.fromHex("01");
                last = source.node(10, held).orElseThrow();
            }
            try (StateStore target = open()) {
                StateInstall install = target.install(10, root[0]);
                List<Bytes> missing = install.missingPaths(Set.of(held), 100);
                while (!missing.isEmpty()) {
                    for (Bytes path : missing) {
                        assertThat(install.offerNode(source.node(10, path).orElseThrow()))
                                .isTrue();
                    }
                    missing = install.missingPaths(Set.of(held), 100);
                }
            }
            try (StateStore target = open()) {
                StateInstall install = target.install(10, root[0]);
                assertThat(install.missingPaths(Set.of(), 9)).containsExactly(last.path());
                flip(folder.resolve("one/state/data.mdb"), text);
                install.offerNode(last);
                List<Boolean> ends = new ArrayList<>();
                install.commit(ends::add);
                settle();
                assertThat(ends).containsExactly(false);
                assertThat(target.durableSeq()).isZero();
                long before = install.progress().bytesReceived();
                fetch(source, install);
                assertThat(install.progress().bytesReceived()).isGreaterThan(before);
                commit(install);
                assertThat(target.durableRoot()).isEqualTo(root[0]);
                assertThat(target.state().get(utf8("k50"))).contains(utf8(text));
            }
        }
    }

    @Test
    void installReportsProgress() throws IOException {
        try (StateStore source = openOther();
                LmdbStateStore target = open()) {
            for (int i = 0; i < 3_000; i++) {
                // Every fourth value is large and is staged as a separate node.
                source.state().put(utf8("k" + i), large(i, i % 4 == 0 ? 5_000 : 50));
            }
            Digest[] root = new Digest[1];
            source.takeCheckpoint(10, Map.of(), digest -> root[0] = digest);
            settle();
            StateInstall install = target.install(10, root[0]);
            fetch(source, install);
            assertThat(install.commitProgress()).isZero();
            List<Double> parts = new ArrayList<>();
            target.setPauseHook(() -> parts.add(install.commitProgress()));
            commit(install);
            assertThat(parts).isSorted().hasSizeGreaterThan(3_000).allMatch(part -> part >= 0 && part <= 1);
            for (int tenth = 0; tenth < 10; tenth++) {
                double from = tenth / 10.0;
                assertThat(parts).as("from %s on", from).anyMatch(part -> part >= from && part < from + 0.1);
            }
            assertThat(install.commitProgress()).isZero();
        }
    }

    /** After a kill, the store must contain one complete state that is no older than the last one reported. */
    @Test
    @Tag("slow")
    void killedInstallLeavesOldOrNewState() throws IOException, InterruptedException {
        for (int round = 1; round <= 3; round++) {
            ChildProcess.Output said = ChildProcess.run("true", InstallChild.class, 12L * round, folder.resolve("one"));
            assertThat(said.otherLines()).isEmpty();
            try (LmdbStateStore store = open()) {
                assertThat(store.durableSeq()).isGreaterThanOrEqualTo(said.last());
                MemoryStateStore model = InstallChild.source();
                InstallChild.change(
                        model, store.durableSeq(), digest -> assertThat(digest).isEqualTo(store.durableRoot()));
                assertThat(store.systemEntries()).isEqualTo(model.systemEntries());
                assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000))
                        .isEqualTo(model.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000));
            }
        }
    }

    @Test
    void aDamagedValueIsFoundWhenItIsRead() throws IOException {
        String value = "a value that shall not be believed once it has changed";
        Path data = folder.resolve("one/state/data.mdb");
        try (StateStore store = open()) {
            store.state().put(utf8("k"), utf8(value.repeat(10)));
            store.takeCheckpoint(10, Map.of(), root -> {});
            settle();
            flip(data, value);
            assertThatThrownBy(() -> store.state().get(utf8("k")))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining(data.toString());
            assertThat(store.node(10, Bytes.fromHex("1000"))).isEmpty();
        }
        assertThatThrownBy(this::open)
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining(data.toString())
                .hasMessageContaining("checksum");
    }

    /** {@link BackgroundScrubberTest} checks that the node is then fetched from peers. */
    @Test
    void aDamagedNodeIsNotServed() throws IOException {
        String value = "a short value in a leaf";
        try (StateStore store = open()) {
            store.state().put(utf8("k"), utf8(value));
            store.takeCheckpoint(10, Map.of(), root -> {});
            settle();
            flip(folder.resolve("one/state/data.mdb"), value);
            assertThat(store.node(10, Bytes.EMPTY)).isEmpty();
        }
    }

    @Test
    void requestsForACorruptNodeDoNotAccumulateBehindAStalledWrite() throws IOException {
        String value = "a short value in a leaf";
        try (LmdbStateStore store = open()) {
            store.state().put(utf8("k"), utf8(value));
            store.takeCheckpoint(10, Map.of(), root -> {});
            settle();
            flip(folder.resolve("one/state/data.mdb"), value);
            CompletableFuture<Boolean> disk = new CompletableFuture<>();
            store.writeBeforeNextCheckpoint(disk::join);
            try {
                for (int i = 0; i < 2 * StateWriterThread.BUSY_JOB_COUNT; i++) {
                    assertThat(store.node(10, Bytes.EMPTY)).isEmpty();
                }
                assertThat(store.queuedJobCount()).isBetween(1, StateWriterThread.BUSY_JOB_COUNT);
            } finally {
                disk.complete(true);
            }
        }
    }

    /** Corrupts the file in place, because it may be open. */
    private static void flip(Path file, String text) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        byte[] wanted = text.getBytes(StandardCharsets.UTF_8);
        int flipped = 0;
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            for (int i = 0; i + wanted.length <= bytes.length; i++) {
                if (ByteBuffer.wrap(bytes, i, wanted.length).equals(ByteBuffer.wrap(wanted))) {
                    channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[i + 5] ^ 4)}), i + 5L);
                    flipped++;
                }
            }
        }
        assertThat(flipped).isPositive();
    }

    @Test
    void unsupportedFormatIsRejected() {
        open().close();
        try (Env<ByteBuffer> env = Env.create(new LmdbBufferProxy())
                .setMaxDbs(StateTables.TABLES_MAX)
                .open(folder.resolve("one/state").toFile())) {
            java.util.zip.CRC32C crc = new java.util.zip.CRC32C();
            byte[] key = "format".getBytes(StandardCharsets.UTF_8);
            crc.update(key);
            crc.update(new byte[] {0, 0, 0, 9});
            ByteBuffer record =
                    ByteBuffer.allocateDirect(8).putInt((int) crc.getValue()).putInt(9);
            env.openDbi("meta").put(ByteBuffer.allocateDirect(6).put(key).flip(), record.flip());
        }
        assertThatThrownBy(this::open).isInstanceOf(StorageFailure.class).hasMessageContaining("format 9");
    }

    @Test
    void directoryCannotBeOpenedTwice() {
        try (StateStore store = open()) {
            assertThat(store.durableSeq()).isZero();
            assertThatThrownBy(this::open).isInstanceOf(StorageFailure.class).hasMessageContaining("in use");
        }
    }

    @Test
    void closedStoreRunsNoCallbacks() {
        List<Digest> durable = new ArrayList<>();
        StateStore store = open();
        store.state().put(utf8("k"), utf8("v"));
        store.takeCheckpoint(10, Map.of(utf8("t"), Optional.of(utf8("1"))), durable::add);
        store.close();
        store.close();
        settle();
        assertThat(durable).isEmpty();
        try (StateStore again = open()) {
            assertThat(again.durableSeq()).isEqualTo(10);
            assertThat(again.systemEntries()).containsExactly(new StateView.Entry(utf8("t"), utf8("1")));
        }
    }

    /** After a kill, the store must contain one complete checkpoint that is no older than the last one reported. */
    @Test
    @Tag("slow")
    void killedProcessRecoversReportedCheckpoint() throws IOException, InterruptedException {
        MemoryStateStore model = new MemoryStateStore(new MemoryStateStore.Disk());
        for (int round = 1; round <= 3; round++) {
            long killAt = 60L * round + 7;
            ChildProcess.Output said = ChildProcess.run("true", StateChild.class, killAt, folder.resolve("one"));
            assertThat(said.last()).isGreaterThanOrEqualTo(killAt);
            try (LmdbStateStore store = open()) {
                assertThat(store.durableSeq()).isGreaterThanOrEqualTo(said.last());
                while (model.durableSeq() < store.durableSeq()) {
                    StateChild.change(model, model.durableSeq() + 1, root -> {});
                }
                assertThat(store.durableRoot()).isEqualTo(model.durableRoot());
                assertThat(store.systemEntries()).isEqualTo(model.systemEntries());
                assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1000))
                        .isEqualTo(model.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1000));
            }
        }
    }
}
