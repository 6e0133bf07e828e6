package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A replica whose writer thread ends without a report would stop voting, but never halt. */
class WriterFailureTest {
    private final OutOfMemoryError firstError = new OutOfMemoryError("first");
    private final CompletableFuture<StorageFailure> reported = new CompletableFuture<>();
    private final AtomicBoolean hasMemory = new AtomicBoolean();
    private final Executor exhaustedOnce = task -> {
        if (!hasMemory.getAndSet(true)) {
            throw new OutOfMemoryError("second");
        }
        task.run();
    };

    @Test
    void stateWriterReportsItsFailureDespiteASecondOutOfMemoryError() {
        StateWriterThread writer = new StateWriterThread(exhaustedOnce, reported::complete);
        writer.start();
        writer.submit(() -> {
            throw firstError;
        });
        writer.stop();
        assertThat(reported.getNow(null)).hasCause(firstError);
    }

    @Test
    void journalWriterReportsItsFailureAfterTheHeapWasFull(@TempDir Path directory) throws Exception {
        assertThat(ChildProcess.run("true", Child.class, Long.MAX_VALUE, directory)
                        .otherLines())
                .anyMatch(line -> line.contains("journal writer thread failed: java.lang.OutOfMemoryError"));
    }

    /** Fills the heap on the journal's thread, and frees it once that thread has paused or ended. */
    static final class Child {
        private static volatile Object[] ballast;

        private Child() {}

        public static void main(String[] args) {
            CompletableFuture<StorageFailure> failure = new CompletableFuture<>();
            try (SegmentJournal journal = SegmentJournal.open(Path.of(args[0]), Runnable::run, failure::complete)) {
                assertThat(journal.load()).isEmpty();
                Thread writer = Thread.getAllStackTraces().keySet().stream()
                        .filter(thread -> thread.getName().equals("pbft-journal"))
                        .findAny()
                        .orElseThrow();
                // This first call links the check while there is still memory.
                assertThat(hasPausedOrEnded(writer)).isFalse();
                journal.append(Child::fillHeap, () -> {});
                while (!hasPausedOrEnded(writer)) {
                    // The wait must not allocate.
                }
                ballast = null;
            }
            ChildProcess.reports().println(failure.getNow(null));
        }

        private static boolean hasPausedOrEnded(Thread thread) {
            return thread.getState() == Thread.State.TIMED_WAITING || !thread.isAlive();
        }

        private static List<JournalEntry> fillHeap() {
            int length = 1 << 20;
            while (true) {
                try {
                    Object[] more = new Object[length];
                    more[0] = ballast;
                    ballast = more;
                } catch (OutOfMemoryError e) {
                    if (length == 1) {
                        throw e;
                    }
                    length /= 2;
                }
            }
        }
    }
}
