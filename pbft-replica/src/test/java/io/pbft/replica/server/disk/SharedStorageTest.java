package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.net.Inbox;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SharedStorageTest {
    private final Inbox before = new Inbox();
    private final Inbox after = new Inbox();
    private final List<String> done = new ArrayList<>();

    private void run(Inbox core) {
        List<Runnable> completions = new ArrayList<>();
        core.drainCompletions(completions, 0);
        completions.forEach(Runnable::run);
    }

    @Test
    void pendingCallbacksMoveToTheNextEraInOrder() {
        SharedStorage disk = new SharedStorage(before, cause -> {});
        disk.execute(() -> done.add("first"));
        disk.execute(() -> done.add("second"));
        disk.switchCore(after, cause -> {});
        disk.execute(() -> done.add("third"));
        run(before);
        assertThat(done).isEmpty();
        run(after);
        assertThat(done).containsExactly("first", "second", "third");
    }

    /** Otherwise the rollback would finish in the next era, and replace the state without the new core's knowledge. */
    @Test
    void storeIsNotAtBoundaryWhileItRollsBack(@TempDir Path directory) throws InterruptedException {
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        SharedStorage disk = new SharedStorage(before, cause -> {});
        try (StateStore store = LmdbStateStore.open(directory, callbacks::add, disk::reportFailure)) {
            disk.setOpenStores(new Storage.OpenStores(null, store), DiskScrubber.NONE);
            CheckpointCertificate earlier = takeCheckpoint(store, 12, callbacks);
            CheckpointCertificate boundary = takeCheckpoint(store, 16, callbacks);
            assertThat(disk.isAtCheckpoint(boundary, 16)).isTrue();

            store.install(12, earlier.state()).commit(installed -> done.add("installed " + installed));
            assertThat(disk.isAtCheckpoint(boundary, 16)).isFalse();

            while (done.isEmpty()) {
                callbacks.take().run();
            }
            assertThat(done).containsExactly("installed true");
            takeCheckpoint(store, 16, callbacks);
            assertThat(disk.isAtCheckpoint(boundary, 16)).isTrue();
        }
    }

    private static CheckpointCertificate takeCheckpoint(StateStore store, long seq, BlockingQueue<Runnable> callbacks)
            throws InterruptedException {
        store.takeCheckpoint(seq, Map.of(Bytes.utf8("seq"), Optional.of(Bytes.utf8("at " + seq))), root -> {});
        while (store.durableSeq() != seq) {
            callbacks.take().run();
        }
        return new CheckpointCertificate(seq, store.durableRoot(), List.of());
    }

    /** Otherwise the next era would use a failed journal and stall without reporting why. */
    @Test
    void failureAtAnEraBoundaryHaltsTheNextEra() {
        SharedStorage disk = new SharedStorage(before, cause -> done.add("a core that has ended does nothing"));
        disk.execute(() -> disk.reportFailure(new StorageFailure("the disk is gone", new java.io.IOException())));
        run(before);
        disk.switchCore(after, cause -> done.add(cause.getMessage()));
        assertThat(done).containsExactly("a core that has ended does nothing", "the disk is gone");
    }
}
