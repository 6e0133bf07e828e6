package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Nodes of a state that is being fetched, on their way to the disk. They are written in groups, and can be read
 * meanwhile. For the thread that calls the store; the writer's thread writes.
 */
final class StagingArea {
    /** Bytes of nodes that may wait for the disk: while there are more, no further ones are asked for. */
    static final long WAITING_BYTES_MAX = 16L << 20;

    /** A group is written when so many bytes have come together. */
    static final long GROUP_BYTES = 4L << 20;

    private final Consumer<Runnable> writer;
    private final Consumer<Map<Bytes, Bytes>> write;
    private final ConcurrentSkipListMap<Bytes, Bytes> waiting = new ConcurrentSkipListMap<>();
    private TreeMap<Bytes, Bytes> group = new TreeMap<>();
    private long groupBytes;

    /** Of groups that were handed to the writer. */
    private final AtomicLong handedOverBytes = new AtomicLong();

    /**
     * @param writer runs work on the writer's thread, in order
     * @param write makes nodes durable, on that thread
     */
    StagingArea(Consumer<Runnable> writer, Consumer<Map<Bytes, Bytes>> write) {
        this.writer = writer;
        this.write = write;
    }

    void add(Bytes path, Bytes content) {
        waiting.put(path, content);
        group.put(path, content);
        groupBytes += content.size();
        if (groupBytes >= GROUP_BYTES) {
            flush();
        }
    }

    /** A node that is not on the disk yet, or null. */
    @Nullable
    Bytes waiting(Bytes path) {
        return waiting.get(path);
    }

    /** Whether the disk keeps up with what comes. */
    boolean keepsUp() {
        return handedOverBytes.get() < WAITING_BYTES_MAX;
    }

    /** Hands over what has come together. */
    void flush() {
        if (group.isEmpty()) {
            return;
        }
        TreeMap<Bytes, Bytes> full = group;
        long bytes = groupBytes;
        group = new TreeMap<>();
        groupBytes = 0;
        handedOverBytes.addAndGet(bytes);
        writer.accept(() -> {
            write.accept(full);
            full.keySet().forEach(waiting::remove);
            handedOverBytes.addAndGet(-bytes);
        });
    }
}
