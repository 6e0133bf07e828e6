package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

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
