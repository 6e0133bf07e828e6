package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests appending, recovery and rollbacks in one copy. */
class LedgerDirectoryTest {
    private final SignedHistory history = new SignedHistory().execute(5, "a").checkpoint();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();

    @Test
    void failedSyncIsNotFollowedByASuccessfulOne() {
        AtomicInteger operations = new AtomicInteger(Integer.MAX_VALUE);
        LedgerDirectory directory = new LedgerDirectory(new FailingFiles(files, operations));
        history.append(directory, 0, 5);
        operations.set(0);
        assertThatThrownBy(directory::sync).isInstanceOf(StorageFailure.class);
        operations.set(Integer.MAX_VALUE);
        assertThatThrownBy(directory::sync).hasMessageContaining("an earlier sync");
    }

    @Test
    void entriesOnDiskSurviveAReopenAcrossSegments(@TempDir Path dir) {
        history.execute(LedgerLayout.SEGMENT_ENTRIES, "b").checkpoint();
        history.write(new DiskLedgerFiles(dir.resolve("ledger"))).close();

        try (LedgerDirectory reopened = new LedgerDirectory(new DiskLedgerFiles(dir.resolve("ledger")))) {
            assertThat(reopened.head()).contains(history.head());
            assertThat(reopened.gaps().isEmpty()).isTrue();
            assertThat(history.read(reopened.source())).isEqualTo(history.bodies);
        }
    }

    @Test
    @Tag("slow")
    void powerLossAtAnyStorageOperationLosesNoSyncedEntry() {
        history.execute(6, "b").checkpoint().execute(3, "c").checkpoint();
        Random random = new Random(1);
        for (int operations = 0; operations < 150; operations++) {
            MemoryLedgerFiles disk = new MemoryLedgerFiles();
            // The second failure interrupts the repeated execution.
            runVoter(disk, operations % 75);
            disk.crash(random);
            runVoter(disk, random.nextInt(60));
            disk.crash(random);

            assertThat(runVoter(disk, Integer.MAX_VALUE)).isTrue();
            assertThat(history.read(LedgerSource.of(disk))).isEqualTo(history.bodies);
            assertThat(new LedgerReader(LedgerSource.of(disk)).heads(0).join()).isEqualTo(history.heads);
        }
    }

    /** Continues from the published head until the files fail. Returns whether it finished without a gap. */
    private boolean runVoter(MemoryLedgerFiles disk, int operations) {
        try {
            LedgerDirectory directory = new LedgerDirectory(new FailingFiles(disk, new AtomicInteger(operations)));
            int size = (int) HeadFrames.tree(directory.head().orElse(CheckpointCertificate.GENESIS))
                    .size();
            for (CheckpointCertificate head : history.heads) {
                int next = (int) HeadFrames.tree(head).size();
                if (next > size) {
                    history.append(directory, size, next);
                    directory.sync();
                    directory.certify(head);
                    size = next;
                }
            }
            return directory.gaps().isEmpty();
        } catch (StorageFailure e) {
            return false;
        }
    }

    private record FailingFiles(LedgerFiles files, AtomicInteger left) implements LedgerFiles {
        private void count() {
            if (left.getAndDecrement() <= 0) {
                throw new StorageFailure("power loss");
            }
        }

        @Override
        public Bytes read(String file, long offset, int length) {
            return files.read(file, offset, length);
        }

        @Override
        public long size(String file) {
            return files.size(file);
        }

        @Override
        public void write(String file, long offset, Bytes content) {
            count();
            files.write(file, offset, content);
        }

        @Override
        public void sync(String file) {
            count();
            files.sync(file);
        }

        @Override
        public void replace(String file, Bytes content) {
            count();
            files.replace(file, content);
        }

        @Override
        public void close() {}
    }

    @Test
    void repeatedExecutionTakesNoSpace() {
        history.append(history.open(files), 0, 5);
        long bytes = files.size("bodies/0/0");

        history.write(files);

        assertThat(files.size("bodies/0/0")).isEqualTo(bytes);
    }

    @Test
    void divergedTailIsNotPublishedAndIsReplacedAfterARollback() {
        LedgerDirectory directory = history.open(files);
        new SignedHistory().execute(5, "diverged").append(directory, 0, 5);
        directory.certify(history.head());
        assertThat(directory.head()).isEmpty();
        assertThat(directory.gaps().count()).isEqualTo(5);

        history.append(directory, 0, 5);
        directory.sync();

        assertThat(directory.head()).contains(history.head());
        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
    }

    @Test
    void confirmedEntriesAreNeverOverwritten() {
        LedgerDirectory directory = history.write(files);
        SignedHistory diverged = new SignedHistory().execute(5, "diverged");

        diverged.append(directory, 2, 5);
        directory.sync();

        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
    }

    @Test
    void headMayArriveAfterLaterEntries() {
        history.execute(3, "b").checkpoint();
        LedgerDirectory directory = history.open(files);
        history.append(directory, 0, 5);
        history.append(directory, 5, 8);

        directory.certify(history.heads.get(0));

        assertThat(directory.head()).contains(history.heads.get(0));
    }
}
