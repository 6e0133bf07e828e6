package io.pbft.checkpoint.durable;

import static io.pbft.checkpoint.store.RetainedCheckpointsContract.wholeTree;
import static io.pbft.checkpoint.store.StateStoreContract.fetch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.lmdbjava.Txn;

/** Interrupts a multi-transaction install after each transaction, and checks that the next start completes it. */
@Timeout(120)
class InstallCrashTest {

    /** Small enough that an install must grow the map first. */
    private static final long MAP_BYTES = 1 << 20;

    private static final long SEQ = 10;
    private static final long SEQ_BEFORE = 7;

    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final List<StorageFailure> failures = new ArrayList<>();
    private final MemoryStateStore source = new MemoryStateStore(new MemoryStateStore.Disk());
    private Digest target = Digest.ZERO;
    private Digest targetBefore = Digest.ZERO;
    private long partBytes = 128 << 10;
    private long localSeq = 5;
    private Digest localRoot = Digest.ZERO;

    /** The number of transactions until the simulated crash. */
    private int partsLeft = Integer.MAX_VALUE;

    private Runnable betweenParts = () -> {};

    private LmdbStateStore open() {
        return LmdbStateStore.open(
                folder, MAP_BYTES, new TransactionLimit(partBytes, this::committed), callbacks::add, failures::add);
    }

    private void committed() {
        betweenParts.run();
        partsLeft--;
        if (partsLeft == 0) {
            throw new IllegalStateException("simulated crash");
        }
    }

    private static void put(State state, int from, int to, int version) {
        for (int i = from; i < to; i++) {
            int bytes = i % 20 == 0 ? 3_000 : 40 + version;
            state.put(Bytes.utf8("key " + i), Bytes.utf8(("v" + version + " ").repeat(bytes / 4)));
        }
    }

    /** Fills the source with {@code entries} entries, and then changes every third and deletes every seventh. */
    private void sourceWith(int entries) {
        put(source.state(), 0, entries, 1);
        for (int i = 0; i < entries; i += 3) {
            put(source.state(), i, i + 1, 2);
        }
        for (int i = 0; i < entries; i += 7) {
            source.state().delete(Bytes.utf8("key " + i));
        }
        source.takeCheckpoint(SEQ, Map.of(Bytes.utf8("t"), Optional.of(Bytes.utf8("now"))), root -> target = root);
    }

    private void localWith(int entries) throws Exception {
        Directories.delete(folder.resolve("state"));
        try (LmdbStateStore store = open()) {
            put(store.state(), 0, entries, 1);
            store.takeCheckpoint(localSeq, Map.of(), root -> localRoot = root);
            callbacks.take().run();
        }
    }

    /** Stages half of an earlier target. */
    private void stageHalf(LmdbStateStore store) {
        if (targetBefore.equals(Digest.ZERO)) {
            return;
        }
        StateInstall install = store.install(SEQ_BEFORE, targetBefore);
        StateInstall.Progress progress = install.progress();
        while (progress.entries() == 0 || 2 * progress.entriesMissing() > progress.entries()) {
            for (Bytes path : install.missingPaths(Set.of(), 7)) {
                assertThat(install.offerNode(source.node(SEQ_BEFORE, path).orElseThrow()))
                        .isTrue();
            }
            progress = install.progress();
        }
        assertThat(progress.entriesMissing()).isPositive();
    }

    /** Returns whether the install completed before the simulated crash. */
    private boolean installUntil(int parts) throws Exception {
        try (LmdbStateStore store = open()) {
            stageHalf(store);
            StateInstall install = store.install(SEQ, target, Map.of(2 * SEQ, localRoot));
            fetch(source, install);
            partsLeft = parts;
            install.commit(installed -> {});
            callbacks.take().run();
            partsLeft = Integer.MAX_VALUE;
            boolean whole = failures.isEmpty();
            failures.clear();
            assertThat(store.durableSeq()).isEqualTo(whole ? SEQ : localSeq);
            return whole;
        }
    }

    private long unreferencedBlocks() {
        try (LmdbEnvironment env = LmdbEnvironment.openWithoutLock(folder.resolve("state"), "the state", 4)) {
            StateTables tables = new StateTables(StateTables.Databases.open(env));
            try (Txn<ByteBuffer> txn = env.read()) {
                return tables.nodeLog().nextBlock(txn)
                        - 1
                        - (tables.checkpoints(txn).lastAddress() >>> 16);
            }
        }
    }

    private void crashDuringSwitch() throws Exception {
        for (int parts = 1; LmdbStateStore.inspect(folder).seq() != SEQ; parts++) {
            assertThat(installUntil(parts)).isFalse();
        }
    }

    private void assertWhole() {
        try (LmdbStateStore store = open()) {
            assertThat(store.durableSeq()).isEqualTo(SEQ);
            assertThat(store.durableRoot()).isEqualTo(target);
            assertThat(store.systemEntries()).isEqualTo(source.systemEntries());
            assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000))
                    .isEqualTo(source.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000));
            if (localSeq > SEQ) {
                assertThat(wholeTree(store, localSeq)).isEqualTo(localRoot);
            }
        }
        LmdbStateStore.StateSummary found = LmdbStateStore.inspect(folder);
        assertThat(found.problems()).isEmpty();
        assertThat(found.root()).isEqualTo(target);
    }

    /** Crashes after each transaction in turn, and returns the number of attempts. */
    private int cutEverywhere(int before, int after) throws Exception {
        sourceWith(after);
        int parts = 1;
        int wholeAtOnce = 0;
        localWith(before);
        while (!installUntil(parts)) {
            LmdbStateStore.StateSummary found = LmdbStateStore.inspect(folder);
            assertThat(found.problems()).isEmpty();
            if (found.seq() == SEQ) {
                wholeAtOnce += isWholeAfterNoOrOnePart() ? 1 : 0;
            } else {
                // The import has no effect, and the staged nodes remain.
                assertThat(found.seq()).isEqualTo(localSeq);
                open().close();
                assertThat(unreferencedBlocks()).isZero();
                assertThat(installUntil(Integer.MAX_VALUE)).isTrue();
            }
            assertWhole();
            localWith(before);
            parts++;
        }
        assertWhole();
        assertThat(wholeAtOnce).as("crashes after the last transaction").isEqualTo(1);
        return parts;
    }

    /** Also interrupts the recovery at the next start. */
    private boolean isWholeAfterNoOrOnePart() {
        partsLeft = 1;
        try {
            open().close();
            return true;
        } catch (IllegalStateException cut) {
            return false;
        } finally {
            partsLeft = Integer.MAX_VALUE;
        }
    }

    @Test
    void laterCheckpointSurvivesEveryCrash() throws Exception {
        localSeq = 2 * SEQ;
        assertThat(cutEverywhere(1_000, 1_050)).isGreaterThan(4);
    }

    @Test
    void resumesIfMostEntriesAreUnchanged() throws Exception {
        assertThat(cutEverywhere(1_000, 1_050)).isGreaterThan(4);
    }

    @Test
    @Tag("slow")
    void resumesIfAllEntriesAreNew() throws Exception {
        // Appended keys share their pages, so they need small transactions to span several.
        partBytes = 2 << 10;
        assertThat(cutEverywhere(0, 600)).isGreaterThan(4);
    }

    /** Nodes staged for an earlier target occupy the paths of unchanged, added and removed nodes. */
    @Test
    @Tag("slow")
    void resumesIfTheTargetChanged() throws Exception {
        put(source.state(), 0, 1_600, 3);
        for (int i = 0; i < 1_600; i += 5) {
            source.state().delete(Bytes.utf8("key " + i));
        }
        source.takeCheckpoint(SEQ_BEFORE, Map.of(), root -> targetBefore = root);
        for (int i = 1_050; i < 1_600; i++) {
            source.state().delete(Bytes.utf8("key " + i));
        }
        assertThat(cutEverywhere(1_000, 1_050)).isGreaterThan(4);
    }

    @Test
    @Tag("slow")
    void resumesIfMostEntriesAreDeleted() throws Exception {
        assertThat(cutEverywhere(900, 6)).isGreaterThan(4);
    }

    @Test
    void smallInstallUsesOneTransactionForImportAndOneForSwitch() throws Exception {
        assertThat(cutEverywhere(3, 5)).isEqualTo(3);
    }

    /** A checkpoint that changes many keys switches the index like an install. */
    @Test
    void checkpointWithManyKeysResumesAfterEachTransaction() throws Exception {
        put(source.state(), 50, 150, 1);
        source.takeCheckpoint(SEQ, Map.of(), root -> target = root);
        int parts = 0;
        do {
            localWith(100);
            try (LmdbStateStore store = open()) {
                put(store.state(), 100, 150, 1);
                for (int i = 0; i < 50; i++) {
                    store.state().delete(Bytes.utf8("key " + i));
                }
                failures.clear();
                partsLeft = ++parts;
                store.takeCheckpoint(SEQ, Map.of(), root -> {});
                callbacks.take().run();
                partsLeft = Integer.MAX_VALUE;
            }
            assertWhole();
        } while (!failures.isEmpty());
        assertThat(parts).isGreaterThan(3);
    }

    /** The key index matches neither tree between two transactions, which the scrub must not report as corruption. */
    @Test
    void scrubDuringInstallFindsNoCorruption() throws Exception {
        sourceWith(1_000);
        localWith(1_000);
        try (LmdbStateStore store = open()) {
            StateInstall install = store.install(SEQ, target);
            fetch(source, install);
            betweenParts = () -> {
                for (int i = 0; i < 8; i++) {
                    store.scrub();
                }
            };
            install.commit(installed -> {});
            callbacks.take().run();
            betweenParts = () -> {};
            assertThat(store.refetchCounts()).isEqualTo(new LmdbStateStore.RefetchCounts(0, 0));
        }
        assertThat(failures).isEmpty();
        assertWhole();
    }

    /** The progress of the install that startup completed must not carry over. */
    @Test
    void nextInstallStartsWithZeroProgress() throws Exception {
        sourceWith(1_000);
        localWith(1_000);
        crashDuringSwitch();
        put(source.state(), 0, 1_000, 3);
        source.takeCheckpoint(SEQ + 1, Map.of(), root -> target = root);
        try (LmdbStateStore store = open()) {
            Semaphore mayBegin = new Semaphore(0);
            store.setPauseHook(() -> {
                mayBegin.acquireUninterruptibly();
                mayBegin.release();
            });
            StateInstall install = store.install(SEQ + 1, target);
            fetch(source, install);
            install.commit(installed -> {});
            double committed = install.commitProgress();
            mayBegin.release();
            callbacks.take().run();
            assertThat(committed).isZero();
            assertThat(store.durableSeq()).isEqualTo(SEQ + 1);
        }
    }

    /** Neither the old nor the new state is complete, so the store must report corruption to trigger a new fetch. */
    @Test
    void corruptTargetAfterCrashIsStateCorruption() throws Exception {
        sourceWith(1_000);
        localWith(1_000);
        crashDuringSwitch();
        damage("v2 v2 v2 ");
        assertThatThrownBy(this::open)
                .isInstanceOfSatisfying(
                        StorageFailure.class,
                        failure -> assertThat(failure.isDamageOf(StorageFailure.Part.STATE))
                                .as("%s", failure.getMessage())
                                .isTrue());
    }

    /** Corrupts every occurrence of the text in the file. */
    private void damage(String text) throws IOException {
        Path data = folder.resolve("state/data.mdb");
        String bytes = Files.readString(data, StandardCharsets.ISO_8859_1);
        Files.writeString(data, bytes.replace(text, "v2 x2 v2 "), StandardCharsets.ISO_8859_1);
    }
}
