package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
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
    private final ConcurrentSkipListMap<Bytes, Bytes> bufferedNodes = new ConcurrentSkipListMap<>();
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
        bufferedNodes.put(path, content);
        openGroup.put(path, content);
        openGroupBytes += content.size();
        if (openGroupBytes >= FLUSH_THRESHOLD_BYTES) {
            flush();
        }
    }

    /** Returns a node that is not on disk yet, or null. */
    @Nullable
    Bytes bufferedNode(Bytes path) {
        return bufferedNodes.get(path);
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
        writerExecutor.accept(() -> {
            writeNodes.accept(full);
            full.keySet().forEach(bufferedNodes::remove);
            queuedBytes.addAndGet(-bytes);
        });
    }
}
