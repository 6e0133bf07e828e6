package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.JournalFormat;
import io.pbft.checkpoint.journal.SegmentFiles;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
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
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.lmdbjava.Txn;

/** Tests that the scrub detects and refetches corruption while the replica is running. */
@Timeout(120)
class BackgroundScrubberTest {
    private static final int ENTRIES = 3_000;

    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<Throwable> failures = new LinkedBlockingQueue<>();
    private long seq;

    private LmdbStateStore open(String name) {
        return LmdbStateStore.open(folder.resolve(name), callbacks::add, failures::add);
    }

    private Path data() {
        return folder.resolve("one/state/data.mdb");
    }

    /** Takes a checkpoint, which also waits for all earlier tasks of the writer thread. */
    private void checkpoint(StateStore store) throws InterruptedException {
        store.takeCheckpoint(++seq, Map.of(), root -> {});
        callbacks.take().run();
    }

    private static String text(int i) {
        // Every tenth value is too large to be stored in a leaf.
        return ("value " + i + ";").repeat(i % 10 == 0 ? 100 : 5);
    }

    private static void fill(StateStore store) {
        for (int i = 0; i < ENTRIES; i++) {
            store.state().put(Bytes.utf8("key " + i), Bytes.utf8(text(i)));
            if (i % 100 == 0) {
                store.state().put(Bytes.utf8("long ".repeat(150) + i), Bytes.utf8(text(i)));
            }
        }
    }

    private static void pass(LmdbStateStore store) {
        while (!store.scrub()) {
            // Run one full pass.
        }
    }

    /** Corrupts a key's value in place, in every page of the open file including stale ones. */
    private void flip(int key) throws IOException {
        flipAll(Bytes.utf8(text(key)), 5);
    }

    private void restoreFrom(StateStore other, LmdbStateStore store) throws InterruptedException {
        for (Bytes path : store.lostNodes().nodes().keySet()) {
            store.restoreNode(other.node(other.durableSeq(), path).orElseThrow());
        }
        checkpoint(store);
    }

    private void assertWhole(LmdbStateStore store) throws Exception {
        pass(store);
        checkpoint(store);
        assertThat(store.lostNodes().nodes()).isEmpty();
        assertThat(store.refetchCounts().refetched())
                .isEqualTo(store.refetchCounts().found());
        assertThat(failures).isEmpty();
        Digest root = store.durableRoot();
        store.close();
        LmdbStateStore.StateSummary found = LmdbStateStore.inspect(folder.resolve("one"));
        assertThat(found.problems()).isEmpty();
        assertThat(found.root()).isEqualTo(root);
        try (LmdbStateStore again = open("one")) {
            for (int i = 0; i < ENTRIES; i++) {
                assertThat(again.state().get(Bytes.utf8("key " + i))).contains(Bytes.utf8(text(i)));
            }
        }
    }

    /** A pass visits every record once, regardless of the writes between its steps. */
    @Test
    void everyRecordIsSeenWhileOthersAreWritten() throws Exception {
        try (LmdbStateStore store = open("one")) {
            fill(store);
            checkpoint(store);
            Random random = new Random(7);
            int steps = 0;
            do {
                for (int i = 0; i < 20; i++) {
                    store.state().put(Bytes.utf8("other " + random.nextInt(1_000)), Bytes.utf8(text(i)));
                }
                checkpoint(store);
                steps++;
            } while (!store.scrub());
            assertThat(steps).isGreaterThan(5);
            assertThat(store.refetchCounts()).isEqualTo(new LmdbStateStore.RefetchCounts(0, 0));
            assertThat(failures).isEmpty();
        }
    }

    @Test
    void passVisitsEveryEntryOnce() throws Exception {
        try (LmdbStateStore store = open("one")) {
            fill(store);
            checkpoint(store);
        }
        TreeMap<Bytes, Integer> seen = new TreeMap<>();
        LmdbFileCheck.RecordCheck values = new LmdbFileCheck.RecordCheck() {
            @Override
            public void check(String tree, ByteBuffer key, ByteBuffer value) {
                seen.merge(LmdbEnvironment.copyToBytes(key), 1, Integer::sum);
            }

            @Override
            public void end() {
                throw new IllegalStateException("a partial check must not call end()");
            }
        };
        try (LmdbEnvironment env = LmdbEnvironment.open(
                        folder.resolve("one/state"),
                        "the state",
                        1 << 30,
                        StateTables.TABLES_MAX,
                        new StateFileCheck());
                Txn<ByteBuffer> txn = env.read();
                IntegrityCheckReader file = IntegrityCheckReader.openUncached(env.dataFile())) {
            Optional<Bytes> next = Optional.of(Bytes.EMPTY);
            while (next.isPresent()) {
                next = LmdbFileCheck.checkPartially(file, txn.getId(), StateTables.KEYS_TABLE, next.get(), 2, values)
                        .resumeKey();
            }
        }
        // The long keys share one link.
        assertThat(seen).hasSize(ENTRIES + ENTRIES / 100 + 1);
        assertThat(seen.values()).allMatch(times -> times == 1);
    }

    /** Execution cannot wait for a refetch, so it must fail instead of returning a wrong value. */
    @ParameterizedTest
    @ValueSource(ints = {17, 40})
    void readOfCorruptValueFails(int key) throws Exception {
        try (LmdbStateStore store = open("one")) {
            fill(store);
            checkpoint(store);
            flip(key);
            assertThatThrownBy(() -> store.state().get(Bytes.utf8("key " + key)))
                    .isInstanceOf(StorageFailure.class);
            assertThatThrownBy(() -> store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 2 * ENTRIES))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("restart this replica to fetch the state from its peers");
        }
        assertThat(LmdbStateStore.inspect(folder.resolve("one")).problems()).hasSize(1);
    }

    /** Peers cannot supply links, so the children of a node that lost them are fetched too. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void corruptInnerNodeIsRefetchedWithOrWithoutItsLinks(boolean linksLost) throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            seq--;
            checkpoint(other);
            Bytes content = other.node(seq, Bytes.fromHex("03")).orElseThrow().content();
            // The links follow the content, and each starts with an address.
            flipAll(content, linksLost ? content.size() + 4 : 20);
            pass(store);
            checkpoint(store);
            assertThat(store.lostNodes().nodes().keySet()).containsExactly(Bytes.fromHex("03"));
            restoreFrom(other, store);
            assertThat(store.lostNodes().nodes().isEmpty()).isEqualTo(!linksLost);
            while (!store.lostNodes().nodes().isEmpty()) {
                restoreFrom(other, store);
            }
            assertThat(Trees.contents(store, 1)).as("an earlier checkpoint").isEqualTo(Trees.contents(other, 1));
        }
        assertWhole(store);
    }

    /** The links are at the end of the remains, so the large values of the leaf need not be fetched. */
    @Test
    void leafKeepsItsLinksIfACorruptPatchChangesItsSize() throws Exception {
        Bytes key = Bytes.utf8("small");
        Bytes longer = Bytes.utf8("a longer value that occurs only once");
        try (LmdbStateStore store = open("one");
                LmdbStateStore other = open("other")) {
            for (LmdbStateStore each : List.of(store, other)) {
                seq = 0;
                for (int i = 0; i < 12; i++) {
                    each.state().put(Bytes.utf8("key " + i), Bytes.utf8(text(10 * i)));
                }
                each.state().put(key, Bytes.utf8("old"));
                checkpoint(each);
                each.state().put(key, longer);
                checkpoint(each);
            }
            // Corrupt the number of bytes that the patch replaces.
            flipAll(longer, -(Integer.BYTES + key.size() + 1 + Short.BYTES + 1));
            pass(store);
            checkpoint(store);
            assertThat(store.lostNodes().nodes()).hasSize(1);
            restoreFrom(other, store);
            assertThat(store.lostNodes().nodes()).isEmpty();
            assertThat(Trees.contents(store, 2)).isEqualTo(Trees.contents(other, 2));
        }
    }

    /** Cleaning leaves a corrupt record in place, reports it, and continues after the refetch. */
    @Test
    void cleaningReportsCorruptRecordsInsteadOfFailing() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            seq--;
            checkpoint(other);
            flip(17);
            flip(40);
            for (int round = 0; round < 12; round++) {
                store.state().put(Bytes.utf8("key 0"), StateStoreContract.large(round, 200_000));
                checkpoint(store);
                store.markStable(seq, Set.of());
            }
            assertThat(store.lostNodes().nodes().keySet())
                    .containsExactlyInAnyOrder(leafOf(other, 17), valueOf(other, 40));
            restoreFrom(other, store);
            store.state().put(Bytes.utf8("key 0"), Bytes.utf8(text(0)));
        }
        assertWhole(store);
    }

    /** A corrupt node that a peer requests is refetched instead of served, and the replica does not halt. */
    @Test
    void corruptNodeRequestedByPeerIsRefetched() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            seq--;
            checkpoint(other);
            Bytes leaf = leafOf(other, 17);
            Bytes value = valueOf(other, 40);
            flip(17);
            flip(40);
            for (Bytes path : List.of(leaf, value)) {
                assertThat(store.node(store.durableSeq(), path)).isEmpty();
                assertThat(other.node(other.durableSeq(), path)).isPresent();
            }
            checkpoint(store);
            assertThat(store.lostNodes().nodes().keySet()).containsExactlyInAnyOrder(leaf, value);
            restoreFrom(other, store);
        }
        assertWhole(store);
    }

    private static Bytes leafOf(StateStore store, int key) throws MalformedNode {
        Bytes hash = Digest.of(StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, Bytes.utf8("key " + key)))
                .toBytes();
        Bytes path = Bytes.EMPTY;
        while (nodeAt(store, path) instanceof Inner) {
            path = StateTree.childPath(path, StateTree.childIndex(hash, path.size()));
        }
        return path;
    }

    private static Bytes valueOf(StateStore store, int key) throws MalformedNode {
        Bytes path = leafOf(store, key);
        Bytes place = StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, Bytes.utf8("key " + key));
        List<Bytes> keys = ((Leaf) nodeAt(store, path))
                .entries().stream().map(LeafEntry::key).toList();
        return StateTree.valuePath(path, keys.indexOf(place));
    }

    private static TreeNode nodeAt(StateStore store, Bytes path) throws MalformedNode {
        return TreeNode.decode(
                store.node(store.durableSeq(), path).orElseThrow().content());
    }

    @Test
    void refetchAcceptsOnlyMatchingNodesFromPeers() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            seq--;
            checkpoint(other);
            assertThat(other.durableRoot()).isEqualTo(store.durableRoot());
            flip(17);
            flip(18);
            flip(40);
            pass(store);
            checkpoint(store);
            assertThat(store.refetchCounts()).isEqualTo(new LmdbStateStore.RefetchCounts(3, 0));
            assertThat(store.lostNodes().nodes()).hasSize(3);

            // A forged node and an unrequested node.
            Bytes path = store.lostNodes().nodes().keySet().iterator().next();
            store.restoreNode(new StateNodes.Node(path, Bytes.utf8("something else")));
            store.restoreNode(new StateNodes.Node(Bytes.fromHex("0f0f0f0f"), Bytes.utf8("x")));
            checkpoint(store);
            assertThat(store.lostNodes().nodes()).hasSize(3);
            assertThat(Files.readString(data(), StandardCharsets.ISO_8859_1)).doesNotContain("something else");
            restoreFrom(other, store);
            assertThat(store.lostNodes().nodes()).isEmpty();
        }
        assertWhole(store);
    }

    /** The requested path must follow the tree as later writes move the record. */
    @Test
    void lostPathsFollowTreeChanges() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            flip(40);
            pass(store);
            checkpoint(store);
            Map<Bytes, Digest> before = store.lostNodes().nodes();
            for (int i = 0; i < 5 * ENTRIES; i++) {
                store.state().put(Bytes.utf8("other " + i), Bytes.EMPTY);
                other.state().put(Bytes.utf8("other " + i), Bytes.EMPTY);
            }
            checkpoint(store);
            checkpoint(store);
            seq--;
            checkpoint(other);
            assertThat(store.lostNodes().nodes()).hasSize(1).isNotEqualTo(before);
            restoreFrom(other, store);
            assertThat(store.lostNodes().nodes()).isEmpty();
        }
        assertWhole(store);
    }

    @Test
    void transferClearsLostRecords() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        flip(40);
        pass(store);
        checkpoint(store);
        assertThat(store.lostNodes().nodes()).hasSize(1);
        MemoryStateStore source = new MemoryStateStore(new MemoryStateStore.Disk());
        source.state().put(Bytes.utf8("key"), Bytes.utf8("value"));
        seq = 20;
        Digest[] root = new Digest[1];
        source.takeCheckpoint(seq, Map.of(), taken -> root[0] = taken);
        StateInstall install = store.install(seq, root[0]);
        StateStoreContract.fetch(source, install);
        install.commit(installed -> assertThat(installed).isTrue());
        callbacks.take().run();
        checkpoint(store);
        assertThat(store.lostNodes().nodes()).isEmpty();
        assertThat(failures).isEmpty();
        store.close();
    }

    /** The leaf of a large value is also corrupt, so the value's path is unknown until the leaf is refetched. */
    @Test
    void corruptLeafIsRefetchedBeforeItsValue() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        try (LmdbStateStore other = open("other")) {
            fill(other);
            seq--;
            checkpoint(other);
            Bytes value = store.state().get(Bytes.utf8("key 40")).orElseThrow();
            flipDigestOf(value);
            flip(40);
            pass(store);
            checkpoint(store);
            assertThat(store.lostNodes().nodes()).hasSize(1);
            restoreFrom(other, store);
            assertThat(store.refetchCounts().found()).isEqualTo(2);
            assertThat(store.lostNodes().nodes()).hasSize(1);
            restoreFrom(other, store);
        }
        assertWhole(store);
    }

    private void flipDigestOf(Bytes value) throws IOException {
        flipAll(TreeNode.digestOfValue(value).toBytes(), 0);
    }

    /** Corrupts one byte in every occurrence of {@code wanted} in the file. */
    private void flipAll(Bytes wanted, int at) throws IOException {
        byte[] sought = wanted.toByteArray();
        byte[] bytes = Files.readAllBytes(data());
        int flipped = 0;
        try (FileChannel channel = FileChannel.open(data(), StandardOpenOption.WRITE)) {
            for (int i = 0; i + sought.length <= bytes.length; i++) {
                if (Arrays.equals(bytes, i, i + sought.length, sought, 0, sought.length)) {
                    channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[i + at] ^ 4)}), i + (long) at);
                    flipped++;
                }
            }
        }
        assertThat(flipped).isPositive();
    }

    /** A corrupt page header cannot be refetched safely by writing through LMDB. */
    @Test
    void damagedPagesAreReportedAsDamageOfTheWholeState() throws Exception {
        try (LmdbStateStore store = open("one")) {
            fill(store);
            checkpoint(store);
            // Corrupt the page number of every page except the meta pages.
            try (FileChannel channel = FileChannel.open(data(), StandardOpenOption.WRITE)) {
                for (long page = 2; page < channel.size() / 4096; page++) {
                    channel.write(ByteBuffer.wrap(new byte[] {1}), page * 4096 + 6);
                }
            }
            assertThatThrownBy(() -> pass(store))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining(data().toString())
                    .hasMessageContaining("its page number is wrong")
                    .matches(failure -> ((StorageFailure) failure).isDamageOf(StorageFailure.Part.STATE));
        }
    }

    private static void append(SegmentJournal journal, JournalEntry... entries) {
        CompletableFuture<Boolean> durable = new CompletableFuture<>();
        journal.append(() -> List.of(entries), () -> durable.complete(true));
        assertThat(durable.join()).isTrue();
    }

    private static JournalEntry entry(Kind kind, long seq, String content) {
        return new JournalEntry(kind, seq, 1, Bytes.utf8(content));
    }

    /** Once its entries are superseded, the corrupt segment is removed and the journal reopens cleanly. */
    @Test
    void corruptVoteIsReportedUntilNextStableCheckpoint() throws Exception {
        try (SegmentJournal journal = SegmentJournal.open(folder, Runnable::run, failures::add)) {
            append(journal, entry(Kind.VIEW_CHANGE, 0, "lasting"));
            append(journal, entry(Kind.COMMIT, 17, "promised"));
            append(journal, entry(Kind.COMMIT, 18, "promised too"));
            assertThat(journal.scrub()).isEmpty();
            Path segment = SegmentFiles.segmentPath(SegmentJournal.directory(folder), 1);
            try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                channel.write(ByteBuffer.wrap(new byte[] {1}), 2 * JournalFormat.BLOCK_BYTES + 32 + 29 + 3);
            }
            assertThat(journal.scrub()).singleElement().asString().contains("COMMIT of sequence number 17", "damaged");
            append(journal, entry(Kind.COMMIT, 19, "after"));
            assertThat(segment).exists();
            journal.truncate(20);
            append(journal, entry(Kind.CHECKPOINT, 20, "c"));
            append(journal, entry(Kind.CHECKPOINT, 21, "c"));
            assertThat(segment).doesNotExist();
            assertThat(journal.scrub()).isEmpty();
        }
        try (SegmentJournal journal = SegmentJournal.open(folder, Runnable::run, failures::add)) {
            assertThat(journal.load()).contains(entry(Kind.VIEW_CHANGE, 0, "lasting"), entry(Kind.CHECKPOINT, 20, "c"));
        }
    }

    /** Segments are created, filled, retired and reused during the scan. */
    @Test
    void concurrentJournalWritesAreNotReportedAsCorruption() {
        // Use groups that are slow to write and segments that are retired quickly.
        Bytes content = StateStoreContract.large(3, 3 << 20);
        try (SegmentJournal journal = SegmentJournal.open(folder, Runnable::run, failures::add)) {
            CompletableFuture<Integer> writing = CompletableFuture.supplyAsync(() -> {
                for (int i = 1; i <= 80; i++) {
                    append(journal, new JournalEntry(Kind.PROPOSAL, i, 0, content));
                    journal.truncate(i - 3);
                }
                return 80;
            });
            int looks = 0;
            while (!writing.isDone()) {
                assertThat(journal.scrub()).isEmpty();
                looks++;
            }
            assertThat(writing.join()).isEqualTo(80);
            assertThat(looks).isPositive();
        }
        assertThat(failures).isEmpty();
    }

    @Test
    void scrubRepeatsPassesUntilClosed() throws Exception {
        LmdbStateStore store = open("one");
        fill(store);
        checkpoint(store);
        SegmentJournal journal = SegmentJournal.open(folder.resolve("one"), Runnable::run, failures::add);
        try (BackgroundScrubber scrub =
                BackgroundScrubber.start(journal, store, Duration.ofMillis(20), failures::add)) {
            StateNodes.Node leaf = store.node(seq, leafOf(store, 17)).orElseThrow();
            flip(17);
            long passes = scrub.report().passes();
            while (store.lostNodes().nodes().isEmpty() || scrub.report().passes() < passes + 2) {
                Throwable failure = failures.poll(10, TimeUnit.MILLISECONDS);
                assertThat(failure).isNull();
            }
            assertThat(scrub.report().journalProblems()).isEmpty();
            store.restoreNode(leaf);
            checkpoint(store);
        }
        journal.close();
        assertWhole(store);
    }

    @Test
    void scrubReportsThatItRanOutOfMemory() throws IOException {
        OutOfMemoryError error = new OutOfMemoryError("injected");
        LmdbStateStore store = mock(LmdbStateStore.class);
        when(store.fileBytes()).thenThrow(error);
        BackgroundScrubber scrub =
                BackgroundScrubber.start(mock(SegmentJournal.class), store, Duration.ZERO, failures::add);
        verify(store, timeout(30_000)).fileBytes();
        scrub.close();
        assertThat(failures).containsExactly(error);
    }
}
