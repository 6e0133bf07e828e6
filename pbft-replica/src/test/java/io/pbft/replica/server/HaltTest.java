package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

@Timeout(120)
class HaltTest {
    private static final int ID = 3;

    @TempDir
    private Path directory;

    @Test
    void replicaThatFoundItsLostVotesRestartsOnlyToRejoin() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            assertThat(haltForLostVotes(cluster)).hasMessageContaining("missing votes");
            cluster.stop(ID);

            assertThatThrownBy(() -> cluster.start(ID))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("--rejoin");

            cluster.start(ID, true);
            cluster.stop(ID);
            assertThat(ReplicaFolder.of(directory, ID).journal().resolve("incomplete"))
                    .doesNotExist();
            cluster.start(ID);
            assertThat(cluster.servers.get(ID).status().state()).isEqualTo("REJOINING");
        }
    }

    @Test
    void haltHandlerRunsAlthoughTheLogRunsOutOfMemory() throws Exception {
        AtomicInteger attempts = new AtomicInteger();
        AppenderBase<ILoggingEvent> exhausted = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent event) {
                if (event.getLevel().equals(Level.ERROR)) {
                    attempts.incrementAndGet();
                    throw new OutOfMemoryError("simulated");
                }
            }
        };
        exhausted.start();
        Logger logger = (Logger) LoggerFactory.getLogger(ReplicaServer.class);
        logger.addAppender(exhausted);
        try (TestCluster cluster = new TestCluster(directory, true)) {
            assertThat(haltForLostVotes(cluster)).hasMessageContaining("missing votes");
            assertThat(attempts).hasValueGreaterThan(1);
        } finally {
            logger.detachAppender(exhausted);
        }
    }

    /** Stops replica 2, so that every certificate has a vote of the replica that is then rolled back to an empty journal. */
    private Throwable haltForLostVotes(TestCluster cluster) throws Exception {
        cluster.stop(2);
        for (int i = 0; i < cluster.config.parameters().window() + 1; i++) {
            cluster.run(new KvOperation.Increment(Bytes.utf8("key"), 1).encode());
        }
        cluster.stop(ID);
        ReplicaFolder folder = ReplicaFolder.of(directory, ID);
        Directories.delete(folder.journal());
        Directories.delete(folder.state());
        Files.delete(folder.path().resolve("journal.mark"));
        SegmentJournal.open(folder.path(), Runnable::run, _ -> {}).close();
        cluster.start(ID);
        return cluster.halts.get(ID).get(20, TimeUnit.SECONDS);
    }
}
