package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.replica.server.ReplicaServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

class HaltCauseTest {
    @TempDir
    Path directory;

    /** Logs on a new thread, because the test's thread may remember an exhausted service call of a different test. */
    private static String logged(Throwable cause) {
        Logger logger = (Logger) LoggerFactory.getLogger(ReplicaServer.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        try {
            CompletableFuture.runAsync(() -> HaltCause.log(3, cause), task -> new Thread(task).start())
                    .join();
        } finally {
            logger.detachAppender(lines);
        }
        assertThat(lines.list).hasSize(1);
        return lines.list.get(0).getFormattedMessage();
    }

    private StorageFailure failureOfJournalThread(Error error) {
        CompletableFuture<StorageFailure> failure = new CompletableFuture<>();
        try (SegmentJournal journal = SegmentJournal.open(directory, Runnable::run, failure::complete)) {
            assertThat(journal.load()).isEmpty();
            journal.append(
                    () -> {
                        throw error;
                    },
                    () -> {});
            return failure.join();
        }
    }

    @Test
    void lackOfMemoryIsNamedOnEveryThread() {
        OutOfMemoryError error = new OutOfMemoryError("Java heap space");
        assertThat(logged(failureOfJournalThread(error)))
                .contains("ran out of memory", "journal writer", "Java heap space", "-Xmx")
                .doesNotContain("disk");
        // The ledger's thread reports the error without a wrapper.
        assertThat(logged(error)).contains("ran out of memory", "-Xmx").doesNotContain("bug report");
    }

    @Test
    void defectOnTheJournalThreadIsAnInternalError() {
        assertThat(logged(failureOfJournalThread(new AssertionError("defect"))))
                .contains("internal error", "defect", "bug report")
                .doesNotContain("disk");
    }

    @Test
    void assertionOfAServiceIsReportedWithoutItsMessage() {
        AssertionError error = new AssertionError("card 4111");
        assertThat(logged(error)).contains("AssertionError").doesNotContain("card");
        assertThat(HaltCause.text(error)).isEqualTo("java.lang.AssertionError");
    }

    @Test
    void missingVotesDoNotBlameTheDisk() {
        assertThat(logged(StorageFailure.damaged(StorageFailure.Part.JOURNAL, "another process uses its key")))
                .isEqualTo("replica 3 halted: another process uses its key");
    }

    @Test
    void failedWriteBlamesTheDisk() {
        assertThat(logged(new StorageFailure("cannot write", new IOException())))
                .isEqualTo("replica 3 halted, its disk failed: cannot write");
    }
}
