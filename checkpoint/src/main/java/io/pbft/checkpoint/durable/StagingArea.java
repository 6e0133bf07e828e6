package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.util.Deque;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Buffers the nodes of a state transfer and writes them to disk in groups. Buffered nodes remain readable. The thread
 * that calls the store uses this class, and the writer thread performs the writes.
 */
final class StagingArea {
    /** The backpressure threshold. No further nodes are requested while this many bytes are waiting for the disk. */
    static final long QUEUED_BYTES_MAX = 16L << 20;

    /** The size at which a group is written. */
    static final long FLUSH_THRESHOLD_BYTES = 4L << 20;

    private final Consumer<Runnable> writerExecutor;
    private final Consumer<Map<Bytes, Bytes>> writeNodes;

    /** The groups that are waiting for the writer, newest first. Several can contain a node for the same path. */
    private final Deque<Map<Bytes, Bytes>> queuedGroups = new ConcurrentLinkedDeque<>();

    private TreeMap<Bytes, Bytes> openGroup = new TreeMap<>();
    private long openGroupBytes;

    /** The size of the groups that are queued for the writer. */
    private final AtomicLong queuedBytes = new AtomicLong();

    /**
     * Creates the buffer.
     *
     * @param writerExecutor runs tasks on the writer thread, in order
     * @param writeNodes persists nodes, on the writer thread
     */
    StagingArea(Consumer<Runnable> writerExecutor, Consumer<Map<Bytes, Bytes>> writeNodes) {
        this.writerExecutor = writerExecutor;
        this.writeNodes = writeNodes;
    }

    void add(Bytes path, Bytes content) {
        openGroup.put(path, content);
        openGroupBytes += content.size();
        if (openGroupBytes >= FLUSH_THRESHOLD_BYTES) {
            flush();
        }
    }

    /** Returns the latest node for this path, or null if none is waiting for the disk. */
    @Nullable
    Bytes bufferedNode(Bytes path) {
        Bytes content = openGroup.get(path);
        for (Map<Bytes, Bytes> group : queuedGroups) {
            if (content == null) {
                content = group.get(path);
            }
        }
        return content;
    }

    /** Returns whether the disk keeps up with the incoming nodes. */
    boolean hasCapacity() {
        return queuedBytes.get() < QUEUED_BYTES_MAX;
    }

    /** Queues the current group for writing. */
    void flush() {
        if (openGroup.isEmpty()) {
            return;
        }
        TreeMap<Bytes, Bytes> full = openGroup;
        long bytes = openGroupBytes;
        openGroup = new TreeMap<>();
        openGroupBytes = 0;
        queuedBytes.addAndGet(bytes);
        queuedGroups.addFirst(full);
        writerExecutor.accept(() -> {
            writeNodes.accept(full);
            queuedGroups.removeLast();
            queuedBytes.addAndGet(-bytes);
        });
    }
}
