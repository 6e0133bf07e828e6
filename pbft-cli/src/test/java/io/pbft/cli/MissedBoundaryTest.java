package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaServer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Tests a replica that was offline during its key rotation and restarts with an outdated cluster.json. */
class MissedBoundaryTest {
    @TempDir
    private Path dir;

    @AutoClose
    private final Replicas replicas = new Replicas();

    @Test
    @Tag("slow")
    void replicaStartsWithItsOldKeyAndSwitchesToTheNewKey() {
        replicas.startWith(rotateKeyOfStoppedReplica(), dir, 1);
        replicas.awaitVoting(1, 1);
    }

    @Test
    @Tag("slow")
    void replicaEntersAnEraThatBeginsBeforeItsStartHasReturned() {
        ClusterConfig before = rotateKeyOfStoppedReplica();
        List<String> errors = new CopyOnWriteArrayList<>();
        CompletableFuture<Boolean> overtaken = new CompletableFuture<>();
        Appender<ILoggingEvent> slowStart = new UnsynchronizedAppenderBase<>() {
            @Override
            protected void append(ILoggingEvent event) {
                if (event.getLevel().equals(Level.ERROR)) {
                    errors.add(event.getFormattedMessage());
                } else if (event.getFormattedMessage().startsWith("replica 1 serves on") && !overtaken.isDone()) {
                    Eventually.holds("the switch waits for the start", MissedBoundaryTest::isSwitchBlocked);
                    overtaken.complete(true);
                }
            }
        };
        Logger logger = (Logger) LoggerFactory.getLogger(ReplicaServer.class);
        slowStart.start();
        logger.addAppender(slowStart);
        logger.setLevel(Level.INFO);
        try {
            replicas.startWith(before, dir, 1);
        } finally {
            logger.setLevel(null);
            logger.detachAppender(slowStart);
        }
        assertThat(overtaken).isCompleted();
        assertThat(errors).isEmpty();
        replicas.awaitVoting(1, 1);
    }

    private static boolean isSwitchBlocked() {
        return Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals("pbft-1-era") && thread.getState() == Thread.State.BLOCKED);
    }

    /** Returns the configuration from before the rotation. */
    private ClusterConfig rotateKeyOfStoppedReplica() {
        ClusterConfig before = ClusterFixture.create(dir, 1);
        for (int id = 0; id < 4; id++) {
            replicas.startWith(before, dir, id);
        }
        assertThat(CommandRun.of("put", "--dir", dir, "k", "v").exit()).isZero();
        replicas.stop(1);
        CommandRun rotated = CommandRun.of("key", "rotate", "--dir", dir, "replica-1");
        assertThat(rotated.exit()).as(rotated.err()).isZero();
        return before;
    }
}
