package io.pbft.checkpoint.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class SegmentJournalTest {
    @TempDir
    Path folder;

    private final LinkedBlockingQueue<StorageFailure> failures = new LinkedBlockingQueue<>();

    private SegmentJournal open() {
        return SegmentJournal.open(folder, Runnable::run, failures::add);
    }

    private static JournalEntry entry(Kind kind, long seq, long view, String content) {
        return new JournalEntry(kind, seq, view, Bytes.utf8(content));
    }

    private static void appendAndWait(Journal journal, JournalEntry... entries) {
        CompletableFuture<Boolean> durable = new CompletableFuture<>();
        journal.append(() -> List.of(entries), () -> durable.complete(true));
        assertThat(durable.join()).isTrue();
    }

    @Test
    void durableEntriesAreLoadedInOrderAfterReopen() {
        JournalEntry big = new JournalEntry(Kind.PROPOSAL, 7, 2, StateStoreContract.large(1, 4 << 20));
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).isEmpty();
            appendAndWait(journal, entry(Kind.COMMIT, 300, 0, "c"), entry(Kind.COMMIT, 2, 0, "b"), big);
            appendAndWait(journal, entry(Kind.COMMIT, 2, 1, "b1"), entry(Kind.STABLE, 0, 0, ""));
            appendAndWait(journal, entry(Kind.COMMIT, 2, 1, "b2"));
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .containsExactly(
                            big,
                            entry(Kind.COMMIT, 2, 0, "b"),
                            entry(Kind.COMMIT, 2, 1, "b2"),
                            entry(Kind.COMMIT, 300, 0, "c"),
                            entry(Kind.STABLE, 0, 0, ""));
        }
    }

    @Test
    void queuedAppendsShareOneFsyncAndCompleteInOrder() throws InterruptedException {
        CountDownLatch started = new CountDownLatch(1);
        CountDownLatch go = new CountDownLatch(1);
        List<Integer> order = new ArrayList<>();
        try (SegmentJournal journal = open()) {
            journal.append(
                    () -> {
                        started.countDown();
                        await(go);
                        return List.of(entry(Kind.PREPARE, 1, 0, "first"));
                    },
                    () -> order.add(0));
            started.await();
            assertThat(journal.pendingWrite())
                    .as("signing does not wait for the disk")
                    .isZero();
            for (int i = 1; i <= 100; i++) {
                int number = i;
                journal.append(() -> List.of(entry(Kind.PREPARE, 1 + number, 0, "x")), () -> order.add(number));
            }
            go.countDown();
            appendAndWait(journal, entry(Kind.PREPARE, 500, 0, "last"));
            assertThat(journal.pendingWrite()).isZero();
            assertThat(journal.counters().entries()).isEqualTo(102);
            assertThat(journal.counters().writes()).isLessThanOrEqualTo(2);
            assertThat(journal.counters().bytes()).isEqualTo(5 + 100 + 4);
        }
        assertThat(order).hasSize(101).isSorted();
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void reservedEntriesAreWrittenWithTheNextAppend() {
        ArrayDeque<Runnable> tasks = new ArrayDeque<>();
        List<String> order = new ArrayList<>();
        try (SegmentJournal journal = SegmentJournal.openWithoutThread(folder, tasks::add, failures::add)) {
            journal.appendWithoutSync(List.of(entry(Kind.PREPARE, 1, 0, "one")));
            drain(tasks);
            journal.appendWithoutSync(List.of(entry(Kind.PREPARE, 2, 0, "two")));
            drain(tasks);
            assertThat(journal.counters().writes()).isZero();
            assertThat(written()).isEmpty();

            journal.append(() -> List.of(entry(Kind.COMMIT, 1, 0, "three")), () -> order.add("three"));
            drain(tasks);
            assertThat(order).containsExactly("three");
            assertThat(journal.counters()).isEqualTo(new SegmentJournal.Counters(1, 3, 11));
            assertThat(written()).hasSize(3);

            journal.appendWithoutSync(List.of(entry(Kind.PREPARE, 3, 0, "four")));
            drain(tasks);
            assertThat(written()).hasSize(3);
        }
        try (SegmentJournal again = open()) {
            assertThat(again.load()).hasSize(4);
        }
    }

    private static void drain(ArrayDeque<Runnable> tasks) {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
    }

    /** Returns the entries that a restart would find if the writer crashed now. */
    private List<JournalEntry> written() {
        return JournalScan.read(SegmentJournal.directory(folder), java.util.Optional.empty())
                .entries();
    }

    @Test
    void closeWritesQueuedEntries() {
        SegmentJournal journal = open();
        for (int i = 0; i < 50; i++) {
            JournalEntry entry = entry(Kind.PREPARE, i, 0, "x");
            journal.append(() -> List.of(entry), () -> {});
        }
        journal.close();
        journal.close();
        assertThatThrownBy(() -> journal.truncate(1)).isInstanceOf(IllegalStateException.class);
        try (SegmentJournal again = open()) {
            assertThat(again.load()).hasSize(50);
        }
    }

    @Test
    void withoutAThreadTheExecutorWritesGroups() {
        ArrayDeque<Runnable> tasks = new ArrayDeque<>();
        List<Integer> order = new ArrayList<>();
        int appends = JournalWriter.QUEUE_CAPACITY + 10;
        try (SegmentJournal journal = SegmentJournal.openWithoutThread(folder, tasks::add, failures::add)) {
            for (int i = 0; i < 3; i++) {
                int number = i;
                journal.append(() -> List.of(entry(Kind.PREPARE, number, 0, "x")), () -> order.add(number));
            }
            assertThat(journal.counters().writes()).isZero();
            tasks.remove().run();
            assertThat(journal.counters().writes()).isEqualTo(1);
            assertThat(order).isEmpty();
            tasks.remove().run();
            assertThat(order).containsExactly(0, 1, 2);
            assertThat(tasks).isEmpty();
            // Overflow the queue while no task runs, so that the appending thread has to write.
            for (int i = 3; i < appends; i++) {
                int number = i;
                journal.append(() -> List.of(entry(Kind.PREPARE, number, 0, "x")), () -> order.add(number));
            }
            assertThat(journal.counters().writes()).isEqualTo(2);
            while (!tasks.isEmpty()) {
                tasks.remove().run();
            }
            assertThat(order).hasSize(appends).isSorted();
            journal.append(() -> List.of(entry(Kind.PREPARE, appends, 0, "last")), () -> order.add(appends));
        }
        assertThat(order).hasSize(appends);
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).hasSize(appends + 1);
        }
        assertThat(failures).isEmpty();
    }

    @Test
    void withoutAThreadAFailedWriteIsPermanent() {
        ArrayDeque<Runnable> tasks = new ArrayDeque<>();
        List<Integer> order = new ArrayList<>();
        try (SegmentJournal journal = SegmentJournal.openWithoutThread(folder, tasks::add, failures::add)) {
            journal.append(
                    () -> {
                        throw new IllegalStateException("cannot sign");
                    },
                    () -> order.add(1));
            journal.append(() -> List.of(entry(Kind.PREPARE, 1, 0, "x")), () -> order.add(2));
            while (!tasks.isEmpty()) {
                tasks.remove().run();
            }
            journal.append(() -> List.of(entry(Kind.PREPARE, 2, 0, "x")), () -> order.add(3));
            assertThat(tasks).isEmpty();
        }
        assertThat(failures).hasSize(1);
        assertThat(order).isEmpty();
    }

    @Test
    void truncationIsPersistedWithTheNextAppend() {
        try (SegmentJournal journal = open()) {
            for (Kind kind : Kind.values()) {
                for (long seq = 1; seq <= 3; seq++) {
                    appendAndWait(journal, entry(kind, seq, 1, kind + "" + seq), entry(kind, seq, 5, kind + "" + seq));
                }
            }
            journal.truncate(1);
            journal.truncate(2);
            appendAndWait(journal, entry(Kind.PREPARE, 2, 9, "next"));
        }
        List<String> left = new ArrayList<>();
        for (String entry : List.of(
                "PROPOSAL3",
                "PREPARED3",
                "next",
                "PREPARE3",
                "COMMIT3",
                "CHECKPOINT2",
                "CHECKPOINT3",
                "STABLE1",
                "STABLE2",
                "STABLE3",
                "VIEW_CHANGE1",
                "VIEW_CHANGE2",
                "VIEW_CHANGE3",
                "NEW_VIEW1",
                "NEW_VIEW2",
                "NEW_VIEW3",
                "RESERVED1",
                "RESERVED2",
                "RESERVED3",
                "OUTCOME3",
                "CONFIRMED3")) {
            left.addAll(Collections.nCopies(entry.equals("next") ? 1 : 2, entry));
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .extracting(entry -> entry.content().toUtf8())
                    .isEqualTo(left);
        }
    }

    @Test
    void directoryCannotBeOpenedTwice() {
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).isEmpty();
            assertThatThrownBy(this::open)
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining(folder.resolve("journal").toString())
                    .hasMessageContaining("in use");
        }
        open().close();
    }

    /** Deleting the lock file as a presumed leftover must not admit a second process. */
    @Test
    void secondProcessIsRejectedAfterLockFileIsDeleted() throws IOException, InterruptedException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
            for (int i = 0; i < 2; i++) {
                Files.delete(folder.resolve("journal").resolve(DirectoryLock.FILE_NAME));
                assertThat(journal.scrub()).isEmpty();
                ChildProcess.Output second = ChildProcess.run("ulimit -t 20", JournalChild.class, 1, folder, 1);
                assertThat(second.last()).isZero();
                assertThat(second.otherLines())
                        .singleElement()
                        .asString()
                        .contains("journal.mark", "in use by another");
            }
            appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"));
        }
        try (SegmentJournal again = open()) {
            assertThat(again.load()).hasSize(2);
        }
    }

    @Test
    void aFileInTheWayIsNamed() throws IOException {
        Files.writeString(folder.resolve("journal"), "not a folder");
        assertThatThrownBy(this::open)
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("not a folder")
                .hasMessageContaining(folder.resolve("journal").toString());
    }

    @Test
    void readOnlyDirectoryIsNamed() throws IOException {
        Path journal = Files.createDirectory(folder.resolve("journal"));
        Files.setPosixFilePermissions(journal, PosixFilePermissions.fromString("r-xr-xr-x"));
        // The superuser ignores permissions.
        Assumptions.assumeFalse(Files.isWritable(journal));
        assertThatThrownBy(this::open)
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("cannot be written")
                .hasMessageContaining(journal.toString());
    }

    private static JournalEntry large(long seq) {
        return new JournalEntry(Kind.PROPOSAL, seq, 0, StateStoreContract.large((int) seq, 100_000));
    }

    private static void fill(Journal journal, long first, long last) {
        for (long seq = first; seq <= last; seq++) {
            appendAndWait(journal, large(seq));
        }
    }

    private List<Path> segments() throws IOException {
        return List.copyOf(SegmentFiles.listSegments(folder.resolve("journal")).values());
    }

    @Test
    void segmentsRollAndAreRetiredAfterTruncation() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.VIEW_CHANGE, 0, 0, "left"), entry(Kind.STABLE, 0, 0, "none"));
            fill(journal, 1, 400);
            assertThat(segments()).hasSize(3);
            journal.truncate(300);
            appendAndWait(journal, entry(Kind.STABLE, 0, 0, "at 300"));
            assertThat(segments()).hasSize(2);
            assertThat(SegmentFiles.listSpares(folder.resolve("journal"))).hasSize(1);
            fill(journal, 401, 600);
            // The spare was reused and still contains its old data.
            assertThat(SegmentFiles.listSpares(folder.resolve("journal"))).isEmpty();
        }
        List<JournalEntry> expected = new ArrayList<>();
        for (long seq = 301; seq <= 600; seq++) {
            expected.add(large(seq));
        }
        expected.add(entry(Kind.STABLE, 0, 0, "at 300"));
        expected.add(entry(Kind.VIEW_CHANGE, 0, 0, "left"));
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).isEqualTo(expected);
            journal.truncate(600);
            appendAndWait(journal, large(601));
            assertThat(segments()).hasSize(1);
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .containsExactly(
                            large(601), entry(Kind.STABLE, 0, 0, "at 300"), entry(Kind.VIEW_CHANGE, 0, 0, "left"));
        }
    }

    @Test
    void shortSegmentIsReusedAndGrows() throws IOException {
        Path own = folder.resolve("journal");
        try (SegmentJournal journal = open()) {
            for (int seq = 1; seq <= 4; seq++) {
                appendAndWait(journal, new JournalEntry(Kind.PROPOSAL, seq, 0, StateStoreContract.large(seq, 4 << 20)));
            }
            journal.truncate(4);
            fill(journal, 5, 5);
            assertThat(SegmentFiles.listSpares(own)).hasSize(1);
            assertThat(Files.size(SegmentFiles.listSpares(own).get(0))).isLessThan(JournalFormat.SEGMENT_BYTES);
            fill(journal, 6, 150);
            assertThat(SegmentFiles.listSpares(own)).isEmpty();
        }
        // The file's old data follows the last group.
        try (SegmentJournal journal = open()) {
            fill(journal, 151, 300);
            assertThat(segments().get(1)).hasSize(JournalFormat.SEGMENT_BYTES);
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .isEqualTo(LongStream.rangeClosed(5, 300)
                            .mapToObj(SegmentJournalTest::large)
                            .toList());
        }
    }

    @Test
    void oversizedGroupGetsItsOwnSegment() {
        JournalEntry huge = new JournalEntry(Kind.NEW_VIEW, 0, 0, StateStoreContract.large(1, 40 << 20));
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
            appendAndWait(journal, huge);
            appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"));
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .containsExactly(entry(Kind.COMMIT, 1, 0, "a"), entry(Kind.COMMIT, 2, 0, "b"), huge);
        }
    }

    /** Tears the last write at many offsets. Earlier entries must survive, and appends must continue. */
    @Test
    void aTornTailIsDropped() throws IOException {
        long before;
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
        }
        byte[] mark = Files.readAllBytes(JournalMarkFile.file(folder));
        before = 2 * JournalFormat.BLOCK_BYTES;
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"), large(3));
        }
        byte[] whole = Files.readAllBytes(segments().get(0));
        int end = (int) before + 26 * JournalFormat.BLOCK_BYTES;
        for (int cut = (int) before; cut < end; cut += 1_000 + (cut * 7) % 2_999) {
            byte[] torn = Arrays.copyOf(whole, whole.length);
            Arrays.fill(torn, cut, end, (byte) 0);
            Files.write(segments().get(0), torn);
            Files.write(JournalMarkFile.file(folder), mark);
            try (SegmentJournal journal = open()) {
                List<JournalEntry> found = journal.load();
                assertThat(found.get(found.size() - 1))
                        .isEqualTo(entry(Kind.COMMIT, found.size() == 1 ? 1 : 2, 0, found.size() == 1 ? "a" : "b"));
                appendAndWait(journal, entry(Kind.COMMIT, 9, 0, "after " + cut));
            }
            try (SegmentJournal journal = open()) {
                assertThat(journal.load()).contains(entry(Kind.COMMIT, 9, 0, "after " + cut));
            }
        }
    }

    /** One crash occurs while a segment is created, and a later one during a write to the previous segment. */
    @Test
    void tornTailIsDroppedAfterCrashLeftAnEmptySegment() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
        }
        byte[] used = Files.readAllBytes(segments().get(0));
        List<byte[]> beginnings = List.of(
                new byte[0],
                new byte[17],
                new byte[SegmentWriter.PREALLOCATION_BYTES],
                // A reused segment that was renamed but has no new header yet.
                used);
        long view = 1;
        for (byte[] beginning : beginnings) {
            Files.write(SegmentFiles.segmentPath(folder.resolve("journal"), 2), beginning);
            try (SegmentJournal journal = open()) {
                appendAndWait(journal, entry(Kind.COMMIT, 1, view, "a"));
            }
            byte[] mark = Files.readAllBytes(JournalMarkFile.file(folder));
            byte[] durable = Files.readAllBytes(segments().get(0));
            try (SegmentJournal journal = open()) {
                appendAndWait(journal, large(3));
            }
            byte[] torn = Files.readAllBytes(segments().get(0));
            int begin = Arrays.mismatch(durable, torn);
            Arrays.fill(torn, begin + 9 * JournalFormat.BLOCK_BYTES + 5, torn.length, (byte) 0);
            Files.write(segments().get(0), torn);
            Files.write(JournalMarkFile.file(folder), mark);
            try (SegmentJournal journal = open()) {
                assertThat(journal.load()).hasSize((int) view + 1).contains(entry(Kind.COMMIT, 1, view, "a"));
            }
            assertThat(segments()).hasSize(1);
            view++;
        }
    }

    /** The next group does not fit in the segment, so it does not overwrite the torn tail. */
    @Test
    void tornTailInClosedSegmentIsNotReportedAsCorruption() throws IOException {
        JournalEntry half = new JournalEntry(Kind.PROPOSAL, 1, 0, StateStoreContract.large(1, 9 << 20));
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, half);
        }
        byte[] mark = Files.readAllBytes(JournalMarkFile.file(folder));
        byte[] durable = Files.readAllBytes(segments().get(0));
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, large(2));
        }
        byte[] torn = Files.readAllBytes(segments().get(0));
        int begin = Arrays.mismatch(durable, torn);
        Arrays.fill(torn, begin + 9 * JournalFormat.BLOCK_BYTES + 5, torn.length, (byte) 0);
        Files.write(segments().get(0), torn);
        Files.write(JournalMarkFile.file(folder), mark);
        JournalEntry next = new JournalEntry(Kind.PROPOSAL, 3, 0, StateStoreContract.large(3, 9 << 20));
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, next);
        }
        assertThat(segments()).hasSize(2);
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).containsExactly(half, next);
        }
    }

    /** Replaces each segment in turn with an older copy. */
    @Test
    void anOlderCopyOfOneSegmentIsNoticed() throws IOException {
        for (int old = 0; old < 2; old++) {
            try (SegmentJournal journal = open()) {
                fill(journal, 1, 100 + 200L * old);
            }
            byte[] copy = Files.readAllBytes(segments().get(old));
            try (SegmentJournal journal = open()) {
                fill(journal, 101 + 200L * old, 450);
            }
            assertThat(segments().size()).isGreaterThan(2);
            Files.write(segments().get(old), copy);
            assertRefused("missing or damaged");
            SegmentJournal.quarantine(folder);
        }
    }

    /** This resembles a torn tail, but the mark shows that the write was durable. */
    @Test
    void lossOfDurableLastGroupIsDetected() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
            appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"));
        }
        flip(segments().get(0), 2 * JournalFormat.BLOCK_BYTES + 9);
        assertRefused("group 2 had been durable");
    }

    @Test
    void corruptRecordIsDetectedAndNamed() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 17, 2, "a promise that must not be forgotten"));
            appendAndWait(journal, entry(Kind.COMMIT, 18, 2, "b"));
        }
        flip(segments().get(0), JournalFormat.BLOCK_BYTES + 32 + 29 + 5);
        assertRefused("COMMIT of sequence number 17 in view 2 is damaged");
    }

    @Test
    void corruptionOfSupersededEntriesIsHarmless() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.VIEW_CHANGE, 0, 0, "an old one"));
            appendAndWait(journal, entry(Kind.COMMIT, 17, 2, "an old one"));
            appendAndWait(journal, entry(Kind.VIEW_CHANGE, 0, 0, "a newer one"));
            journal.truncate(17);
            appendAndWait(journal, entry(Kind.COMMIT, 18, 2, "b"));
        }
        flip(segments().get(0), JournalFormat.BLOCK_BYTES + 32 + 29 + 5);
        flip(segments().get(0), 2 * JournalFormat.BLOCK_BYTES + 32 + 29 + 5);
        try (SegmentJournal journal = open()) {
            assertThat(journal.load())
                    .containsExactly(entry(Kind.COMMIT, 18, 2, "b"), entry(Kind.VIEW_CHANGE, 0, 0, "a newer one"));
        }
    }

    @Test
    void corruptGroupIsDetected() throws IOException {
        try (SegmentJournal journal = open()) {
            for (int i = 1; i <= 3; i++) {
                appendAndWait(journal, entry(Kind.COMMIT, i, 0, "a"));
            }
        }
        byte[] whole = Files.readAllBytes(segments().get(0));
        for (int group = 1; group <= 3; group++) {
            Files.write(segments().get(0), whole);
            flip(segments().get(0), group * JournalFormat.BLOCK_BYTES + 9);
            assertRefused("group");
        }
    }

    /** A scan of a live journal must not report an in-flight write as corrupt. */
    @Test
    void scanIgnoresGroupsAfterItsMark() throws IOException {
        try (SegmentJournal journal = open()) {
            for (int i = 1; i <= 3; i++) {
                appendAndWait(journal, entry(Kind.COMMIT, i, 0, "content " + i));
            }
        }
        long id = JournalMarkFile.readWithoutLock(folder).orElseThrow().journalId();
        // The segment header and each group occupy one block.
        flip(segments().get(0), 2 * JournalFormat.BLOCK_BYTES + JournalFormat.GROUP_HEADER_BYTES + 3);
        Path journal = folder.resolve("journal");
        assertThat(JournalScan.readUncached(journal, new JournalMarkFile.Mark(id, 1))
                        .problems())
                .isEmpty();
        assertThat(JournalScan.readUncached(journal, new JournalMarkFile.Mark(id, 3))
                        .problems())
                .isNotEmpty();
    }

    @Test
    void missingSegmentIsDetected() throws IOException {
        try (SegmentJournal journal = open()) {
            fill(journal, 1, 450);
        }
        List<Path> segments = segments();
        assertThat(segments).hasSize(3);
        for (Path segment : segments) {
            Path away = folder.resolve("away");
            Files.move(segment, away);
            assertThatThrownBy(this::open)
                    .isInstanceOfSatisfying(
                            StorageFailure.class,
                            failure -> assertThat(failure.isDamageOf(StorageFailure.Part.JOURNAL))
                                    .isTrue())
                    .hasMessageContaining("--rejoin");
            Files.move(away, segment);
        }
        open().close();
    }

    @Test
    void swappedSegmentsAreDetected() throws IOException {
        try (SegmentJournal journal = open()) {
            fill(journal, 1, 450);
        }
        Path away = folder.resolve("away");
        Files.move(segments().get(0), away);
        Files.move(segments().get(0), SegmentFiles.segmentPath(folder.resolve("journal"), 1));
        Files.move(away, SegmentFiles.segmentPath(folder.resolve("journal"), 2));
        assertRefused("--rejoin");
    }

    /** The segment header is redundant. */
    @Test
    void aDamagedFirstBlockIsRewritten() throws IOException {
        try (SegmentJournal journal = open()) {
            fill(journal, 1, 300);
        }
        List<Path> segments = segments();
        assertThat(segments).hasSize(2);
        for (Path segment : segments) {
            byte[] whole = Files.readAllBytes(segment);
            flip(segment, 13);
            try (SegmentJournal journal = open()) {
                assertThat(journal.load()).hasSize(300);
            }
            assertThat(Files.readAllBytes(segment)).isEqualTo(whole);
        }
    }

    @Test
    void anOlderCopyIsNoticed() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
        }
        byte[] copy = Files.readAllBytes(segments().get(0));
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"));
        }
        Files.write(segments().get(0), copy);
        assertRefused("older copy");
    }

    @Test
    void missingJournalIsDetectedAndRecreatedAfterQuarantine() throws IOException {
        assertThat(SegmentJournal.exists(folder)).isFalse();
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
        }
        for (Path segment : segments()) {
            Files.delete(segment);
        }
        assertRefused("is gone");
        for (int i = 0; i < 2; i++) {
            SegmentJournal.quarantine(folder);
            assertThat(SegmentJournal.exists(folder)).isFalse();
            try (SegmentJournal journal = open()) {
                assertThat(journal.load()).isEmpty();
                appendAndWait(journal, entry(Kind.COMMIT, 2, 0, "b"));
            }
        }
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).containsExactly(entry(Kind.COMMIT, 2, 0, "b"));
        }
    }

    /** The mark is only a lower bound, so losing it loses no data. */
    @Test
    void corruptMarkIsRewritten() throws IOException {
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.COMMIT, 1, 0, "a"));
        }
        byte[] whole = Files.readAllBytes(JournalMarkFile.file(folder));
        for (int i = 0; i < whole.length; i++) {
            flip(JournalMarkFile.file(folder), i);
            try (SegmentJournal journal = open()) {
                assertThat(journal.load()).containsExactly(entry(Kind.COMMIT, 1, 0, "a"));
            }
            assertThat(Files.readAllBytes(JournalMarkFile.file(folder))).isEqualTo(whole);
        }
    }

    @Test
    void unsupportedFormatIsRejected() throws IOException {
        open().close();
        Path segment = segments().get(0);
        ByteBuffer block = ByteBuffer.wrap(Files.readAllBytes(segment));
        block.putInt(8, 9);
        CRC32C crc = new CRC32C();
        crc.update(block.array(), 0, 36);
        Files.write(segment, block.putInt(36, (int) crc.getValue()).array());
        assertThatThrownBy(this::open).isInstanceOf(StorageFailure.class).hasMessageContaining("format 9");
    }

    private static void flip(Path file, int offset) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[offset] ^= 4;
        Files.write(file, bytes);
    }

    private void assertRefused(String message) {
        assertThatThrownBy(this::open)
                .isInstanceOfSatisfying(
                        StorageFailure.class,
                        failure -> assertThat(failure.isDamageOf(StorageFailure.Part.JOURNAL))
                                .isTrue())
                .hasMessageContaining(folder.resolve("journal").toString())
                .hasMessageContaining("--rejoin")
                .hasMessageContaining(message);
    }

    @Test
    void afterAFailureNothingIsReportedDurable() throws InterruptedException {
        List<String> durable = new ArrayList<>();
        try (SegmentJournal journal = open()) {
            appendAndWait(journal, entry(Kind.PREPARE, 1, 0, "a"));
            journal.append(
                    () -> {
                        throw new StorageFailure("the key cannot be used");
                    },
                    () -> durable.add("failed"));
            journal.append(() -> List.of(entry(Kind.PREPARE, 2, 0, "b")), () -> durable.add("b"));
            assertThat(failures.take()).hasMessageContaining("the key cannot be used");
            journal.append(() -> List.of(entry(Kind.PREPARE, 3, 0, "c")), () -> durable.add("c"));
        }
        assertThat(durable).isEmpty();
        assertThat(failures).isEmpty();
        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).containsExactly(entry(Kind.PREPARE, 1, 0, "a"));
        }
    }

    /** Kills the process while it appends, truncates and grows segments. */
    @Test
    @Tag("slow")
    void aKilledProcessLosesNothingItReportedDurable() throws IOException, InterruptedException {
        long first = 1;
        for (int round = 0; round < 3; round++) {
            long killAt = first + 3_000L + 777L * round;
            ChildProcess.Output said = ChildProcess.run("true", JournalChild.class, killAt, folder, first);
            assertThat(said.last()).isGreaterThanOrEqualTo(killAt);
            first = checkJournal(said.last());
        }
    }

    /** Durable entries survive a failed write, and the journal continues once space is available. */
    @Test
    void fullDiskIsReportedAndDurableEntriesSurvive() throws IOException, InterruptedException {
        ChildProcess.Output said = ChildProcess.run("ulimit -f 3000", JournalChild.class, Long.MAX_VALUE, folder, 1);
        assertThat(said.last()).isPositive();
        assertThat(said.otherLines()).hasSize(1);
        assertThat(said.otherLines().get(0))
                .contains("StorageFailure")
                .contains(folder.resolve("journal").toString())
                .contains("(File too large): its disk is full");
        long next = checkJournal(said.last());
        long killAt = next + 3_000;
        assertThat(ChildProcess.run("true", JournalChild.class, killAt, folder, next)
                        .last())
                .isGreaterThanOrEqualTo(killAt);
    }

    /** Checks the entries from the last truncation through {@code reported}, and returns the next sequence number. */
    private long checkJournal(long reported) {
        try (SegmentJournal journal = open()) {
            List<JournalEntry> entries = journal.load();
            long expected = entries.get(0).seq();
            // Truncations stay 5,000 behind the appends.
            long last = entries.get(entries.size() - 1).seq();
            assertThat(expected).isLessThanOrEqualTo(Math.max(1, last - 4_999));
            for (JournalEntry entry : entries) {
                assertThat(entry).isEqualTo(JournalChild.entry(expected++));
            }
            assertThat(expected).isGreaterThan(reported);
            return expected;
        }
    }
}
