package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentFiles;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the journal and the ledger sync their directories. A power cut cannot reveal a missing call, because the
 * supported file systems persist a file's name together with its data (spec/storage.md).
 */
class DirectoryFsyncTest {
    private final Queue<Runnable> journalTasks = new ArrayDeque<>();

    @TempDir
    Path replica;

    private SegmentJournal openJournal() {
        return SegmentJournal.openWithoutThread(replica, journalTasks::add, Assertions::fail);
    }

    /** Appends an entry that is too large to share a segment with a second one. */
    private void appendLargeEntry(SegmentJournal journal, long seq) {
        JournalEntry entry = new JournalEntry(JournalEntry.Kind.PREPARE, seq, 0, Bytes.wrap(new byte[9 << 20]));
        journal.append(() -> List.of(entry), () -> {});
        while (!journalTasks.isEmpty()) {
            journalTasks.remove().run();
        }
    }

    private Path segment(long number) {
        return SegmentFiles.segmentPath(SegmentJournal.directory(replica), number);
    }

    @Test
    void newJournalSyncsTheNamesOfItsSegmentAndMark() throws Exception {
        assertThat(Fsyncs.during(() -> openJournal().close()))
                .containsSequence(
                        segment(1), SegmentJournal.directory(replica), replica.resolve("journal.mark"), replica);
    }

    @Test
    void journalSyncsTheNameOfANewOrReusedSegmentBeforeItsFirstGroup() throws Exception {
        Path directory = SegmentJournal.directory(replica);
        try (SegmentJournal journal = openJournal()) {
            appendLargeEntry(journal, 1);
            journal.truncate(1);
            assertThat(Fsyncs.during(() -> appendLargeEntry(journal, 2))).containsExactly(directory, segment(2));

            Path spare = directory.resolve("spare-000000000001");
            assertThat(spare).exists();
            assertThat(Fsyncs.during(() -> appendLargeEntry(journal, 3))).containsExactly(directory, segment(3));
            assertThat(spare).doesNotExist();
        }
    }

    @Test
    void journalSyncsTheDeletionOfAnUnusedSegment() throws Exception {
        try (SegmentJournal journal = openJournal()) {
            appendLargeEntry(journal, 1);
        }
        Files.createFile(segment(2));

        assertThat(Fsyncs.during(() -> openJournal().close()))
                .containsSubsequence(SegmentJournal.directory(replica), segment(1));
        assertThat(segment(2)).doesNotExist();
    }

    @Test
    void ledgerSyncsTheNamesOfANewFileAndItsParents() throws Exception {
        Path ledger = replica.resolve("ledger");
        Path bodies = ledger.resolve("bodies");
        try (DiskLedgerFiles files = new DiskLedgerFiles(ledger)) {
            files.write("bodies/0", 0, Bytes.utf8("entry"));
            assertThat(Fsyncs.during(() -> files.sync("bodies/0")))
                    .containsExactly(bodies.resolve("0"), bodies, ledger, replica);

            files.write("bodies/1", 0, Bytes.utf8("entry"));
            assertThat(Fsyncs.during(() -> files.sync("bodies/1"))).containsExactly(bodies.resolve("1"), bodies);
        }
    }
}
