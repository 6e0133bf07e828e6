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
 * A replica's journal and state, which stay open where one era follows another: to open them is to read them wholly. They report
 * to the core that is at work.
 *
 * <p>Thread-safe.
 */
public final class OpenDisk implements Executor, AutoCloseable {
    @GuardedBy("this")
    private Inbox core;

    @GuardedBy("this")
    private Consumer<Throwable> failed;

    /** The first failure: whoever was told of it may have ended before it did anything about it. */
    @GuardedBy("this")
    private @Nullable Throwable failure;

    private volatile Storage.@Nullable Opened disk;
    private volatile DiskWatch watch = DiskWatch.NONE;

    /** Nothing is open yet. */
    public OpenDisk(Inbox core, Consumer<Throwable> failed) {
        this.core = core;
        this.failed = failed;
    }

    /** What journal and state report, on the core's thread. */
    @Override
    public synchronized void execute(Runnable completion) {
        core.execute(completion);
    }

    /** A write failed, or there is damage that cannot be repaired. */
    public void failed(Throwable cause) {
        Consumer<Throwable> now;
        synchronized (this) {
            failure = failure == null ? cause : failure;
            now = failed;
        }
        now.accept(cause);
    }

    /** From now on another core is at work. What the one before did not come to is the other's: a write may wait in it. */
    public synchronized void turnTo(Inbox next, Consumer<Throwable> nextFailed) {
        List<Runnable> left = new ArrayList<>();
        core.drain(left, 0);
        core = next;
        failed = nextFailed;
        left.forEach(next::execute);
        if (failure != null) {
            nextFailed.accept(failure);
        }
    }

    public void opened(Storage.Opened now, DiskWatch over) {
        disk = now;
        watch = over;
    }

    public Storage.Opened disk() {
        Storage.Opened open = disk;
        if (open == null) {
            throw new IllegalStateException("nothing is open");
        }
        return open;
    }

    public DiskWatch watch() {
        return watch;
    }

    /**
     * Whether all is well with it, and the state is that of {@code checkpoint}, with nothing written since: to be asked when no
     * core is at work.
     */
    public synchronized boolean isAt(CheckpointCertificate checkpoint, long executed) {
        return failure == null
                && executed == checkpoint.seq()
                && disk().store().seq() == checkpoint.seq()
                && disk().store().root().equals(checkpoint.state());
    }

    /** May be called twice. */
    @Override
    public void close() {
        watch.close();
        watch = DiskWatch.NONE;
        Storage.Opened open = disk;
        disk = null;
        if (open != null) {
            open.close();
        }
    }
}
