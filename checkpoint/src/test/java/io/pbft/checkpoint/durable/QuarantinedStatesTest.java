package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class QuarantinedStatesTest {
    @TempDir
    Path replica;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();

    /**
     * Creates a state with checkpoints up to {@code last}, marks {@code stable} as stable, and quarantines the state.
     */
    private void liveAndPutAside(long first, long last, long stable) throws InterruptedException {
        try (LmdbStateStore store = LmdbStateStore.open(replica, callbacks::add, failure -> {
            throw failure;
        })) {
            for (long seq = first; seq <= last; seq++) {
                store.state().put(Bytes.utf8("k"), Bytes.utf8("of " + seq));
                store.takeCheckpoint(seq, Map.of(), root -> {});
                callbacks.take().run();
                store.markStable(Math.min(seq, stable), Set.of());
            }
        }
        LmdbStateStore.quarantine(replica);
    }

    private boolean holds(String aside) {
        return Files.exists(replica.resolve(aside).resolve("data.mdb"));
    }

    /** A copy at checkpoint 9 survives any number of restarts while the stable checkpoint is at most 8. */
    @Test
    void copyIsRetainedUntilALaterCheckpointIsStable() throws IOException, InterruptedException {
        liveAndPutAside(7, 9, 7);
        liveAndPutAside(1, 2, 1);
        liveAndPutAside(1, 1, 1);
        assertThat(holds("state.aside")).isTrue();
        liveAndPutAside(7, 8, 8);
        assertThat(holds("state.aside")).isTrue();
        assertThat(holds("state.aside-2"))
                .as("the copy at checkpoint 2 is superseded")
                .isFalse();
        liveAndPutAside(9, 10, 10);
        assertThat(holds("state.aside")).isFalse();
        assertThat(Directories.quarantinedCopies(LmdbStateStore.directory(replica))
                        .keySet())
                .containsExactly(4, 5);
    }

    /** A copy with an unknown sequence number is retained until the stable checkpoint reaches its upper bound. */
    @Test
    void unreadableCopyIsRetainedForAFullWindow() throws IOException, InterruptedException {
        liveAndPutAside(1, 2, 1);
        Path data = replica.resolve("state.aside/data.mdb");
        byte[] bytes = Files.readAllBytes(data);
        bytes[0] ^= 1;
        Files.write(data, bytes);
        liveAndPutAside(1, 9, 9);
        liveAndPutAside(9, 10, 10);
        assertThat(holds("state.aside")).isTrue();
        try (LmdbStateStore store = LmdbStateStore.open(replica, callbacks::add, failure -> {
            throw failure;
        })) {
            store.markStable(100, Set.of());
            store.markStable(99 + Limits.WINDOW_MAX, Set.of());
            store.markStable(100 + Limits.WINDOW_MAX, Set.of());
        }
        assertThat(holds("state.aside")).as("the copy is certainly superseded").isFalse();
    }
}
