package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.pbft.replica.core.Concern;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class DiskWatchdogTest {
    private long pendingWrite;
    private final DiskWatchdog watchdog = new DiskWatchdog(3, Path.of("journal"), () -> pendingWrite);

    private void sample(long write, int count) {
        pendingWrite = write;
        for (int i = 0; i < count; i++) {
            watchdog.sample();
        }
    }

    @Test
    void writeIsReportedFromTheThresholdUntilItEnds() {
        sample(7, DiskWatchdog.STALLED_SAMPLES);
        assertThat(watchdog.concern()).isEmpty();
        sample(7, 1);
        assertThat(watchdog.concern()).contains(new Concern(Concern.Kind.DISK_STALLED, 3, 20));
        sample(8, 1);
        assertThat(watchdog.concern()).isEmpty();
    }

    @Test
    void stallIsReportedEvenIfTheLogBlocks() {
        List<Boolean> reportedWhileLogging = new ArrayList<>();
        AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent event) {
                reportedWhileLogging.add(watchdog.concern().isPresent());
            }
        };
        Logger logger = (Logger) LoggerFactory.getLogger(DiskWatchdog.class);
        appender.start();
        logger.addAppender(appender);
        try {
            sample(7, DiskWatchdog.STALLED_SAMPLES + 1);
        } finally {
            logger.detachAppender(appender);
        }
        assertThat(reportedWhileLogging).containsExactly(true);
    }

    @Test
    void idleJournalIsHealthy() {
        sample(0, 3 * DiskWatchdog.STALLED_SAMPLES);
        assertThat(watchdog.concern()).isEmpty();
    }

    @Test
    void slowWritesDoNotAddUp() {
        for (int write = 1; write <= 3; write++) {
            sample(write, DiskWatchdog.STALLED_SAMPLES);
            assertThat(watchdog.concern()).isEmpty();
        }
    }
}
