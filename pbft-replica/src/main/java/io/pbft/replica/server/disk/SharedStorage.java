package io.pbft.replica.server.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a replica's journal and state open across eras, because opening them requires reading them completely. Their
 * callbacks are routed to the current era's core.
 *
 * <p>Thread-safe.
 */
public final class SharedStorage implements Executor, AutoCloseable {
    @GuardedBy("this")
    private Inbox coreInbox;

    @GuardedBy("this")
    private Consumer<Throwable> onFailure;

    /** The first failure. It is retained because the era that was notified may have ended before handling it. */
    @GuardedBy("this")
    private @Nullable Throwable failure;

    private volatile Storage.@Nullable OpenStores openStores;
    private volatile DiskScrubber scrubber = DiskScrubber.NONE;

    /** Creates an instance with nothing open yet. */
    public SharedStorage(Inbox coreInbox, Consumer<Throwable> onFailure) {
        this.coreInbox = coreInbox;
        this.onFailure = onFailure;
    }

    /** Runs a callback of the journal or the state store on the core's thread. */
    @Override
    public synchronized void execute(Runnable completion) {
        coreInbox.execute(completion);
    }

    /** Reports a failed write or corruption that cannot be refetched. */
    public void reportFailure(Throwable cause) {
        Consumer<Throwable> now;
        synchronized (this) {
            failure = failure == null ? cause : failure;
            now = onFailure;
        }
        now.accept(cause);
    }

    /** Switches to the next era's core. Pending callbacks move with it, because a write may depend on them. */
    public synchronized void switchCore(Inbox next, Consumer<Throwable> nextFailed) {
        List<Runnable> left = new ArrayList<>();
        coreInbox.drainCompletions(left, 0);
        coreInbox = next;
        onFailure = nextFailed;
        left.forEach(next::execute);
        if (failure != null) {
            nextFailed.accept(failure);
        }
    }

    public void setOpenStores(Storage.OpenStores now, DiskScrubber over) {
        openStores = now;
        scrubber = over;
    }

    public Storage.OpenStores openStores() {
        Storage.OpenStores open = openStores;
        if (open == null) {
            throw new IllegalStateException("the storage is not open");
        }
        return open;
    }

    public DiskScrubber scrubber() {
        return scrubber;
    }

    /**
     * Returns whether there was no failure, the state is exactly that of {@code checkpoint}, and no transfer or
     * rollback can still replace it. Must be called while no core is running.
     */
    public synchronized boolean isAtCheckpoint(CheckpointCertificate checkpoint, long executed) {
        return failure == null
                && !openStores().store().hasUnfinishedInstall()
                && executed == checkpoint.seq()
                && openStores().store().durableSeq() == checkpoint.seq()
                && openStores().store().durableRoot().equals(checkpoint.state());
    }

    /** Idempotent. */
    @Override
    public void close() {
        scrubber.close();
        scrubber = DiskScrubber.NONE;
        Storage.OpenStores open = openStores;
        openStores = null;
        if (open != null) {
            open.close();
        }
    }
}
