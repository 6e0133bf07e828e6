package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.SegmentJournal;
import java.nio.file.Path;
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
    void journalWriterReportsItsFailureDespiteASecondOutOfMemoryError(@TempDir Path directory) {
        try (SegmentJournal journal = SegmentJournal.open(directory, exhaustedOnce, reported::complete)) {
            assertThat(journal.load()).isEmpty();
            journal.append(
                    () -> {
                        throw firstError;
                    },
                    () -> {});
        }
        assertThat(reported.getNow(null)).hasCause(firstError);
    }
}
