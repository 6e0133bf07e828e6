package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Threads;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that interrupting the calling thread loses no journal or state data and leaves no directory locked. */
@Timeout(120)
class InterruptionTest {
    @TempDir
    private Path folder;

    private final LinkedBlockingQueue<StorageFailure> failures = new LinkedBlockingQueue<>();

    @AfterEach
    void noFailure() {
        assertThat(Thread.interrupted()).isTrue();
        assertThat(failures).isEmpty();
    }

    private SegmentJournal open(boolean ownThread) {
        return ownThread
                ? SegmentJournal.open(folder, Runnable::run, failures::add)
                : SegmentJournal.openWithoutThread(folder, Runnable::run, failures::add);
    }

    private static JournalEntry entry(int number) {
        return new JournalEntry(Kind.COMMIT, number, 1, Bytes.utf8("promised"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void journalWorksOnInterruptedThread(boolean ownThread) {
        Thread.currentThread().interrupt();
        for (int start = 0; start < 3; start++) {
            try (SegmentJournal journal = open(ownThread)) {
                assertThat(journal.load()).hasSize(start);
                List<JournalEntry> entries = List.of(entry(start));
                journal.append(() -> entries, () -> {});
                assertThat(journal.scrub()).isEmpty();
            }
        }
    }

    /** Interrupts arrive during writes, during syncs and between them. */
    @Test
    void interruptsDuringWritesLoseNothing() throws InterruptedException {
        Thread writer = Thread.currentThread();
        CompletableFuture<Boolean> end = new CompletableFuture<>();
        Thread interrupter = new Thread(() -> {
            while (!end.isDone()) {
                writer.interrupt();
                LockSupport.parkNanos(50_000);
            }
        });
        int entries = 100;
        try (SegmentJournal journal = open(false)) {
            interrupter.start();
            for (int i = 0; i < entries; i++) {
                int number = i;
                journal.append(() -> List.of(entry(number)), () -> {});
            }
        } finally {
            end.complete(true);
            Threads.joinUninterruptibly(interrupter);
        }
        try (SegmentJournal journal = open(false)) {
            assertThat(journal.load()).hasSize(entries);
        }
        Thread.currentThread().interrupt();
    }

    @Test
    void stateWorksOnInterruptedThread() {
        Thread.currentThread().interrupt();
        for (int start = 0; start < 3; start++) {
            try (LmdbStateStore store = LmdbStateStore.open(folder, Runnable::run, failures::add)) {
                assertThat(store.durableSeq()).isEqualTo(start);
                store.state().put(Bytes.utf8("key"), Bytes.utf8("value " + start));
                CompletableFuture<Boolean> durable = new CompletableFuture<>();
                store.takeCheckpoint(start + 1, Map.of(), root -> durable.complete(true));
                assertThat(durable.join()).isTrue();
                while (!store.scrub()) {
                    // Run one full pass.
                }
            }
        }
    }
}
