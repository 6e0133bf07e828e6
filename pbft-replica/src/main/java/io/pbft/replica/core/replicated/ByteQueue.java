package io.pbft.replica.core.replicated;

import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.TreeMap;

/**
 * A FIFO queue of bytes in which each byte has a fixed position. The bytes are stored in reusable chunks, because a
 * steady stream of data that lives for a few seconds would otherwise keep filling the garbage collector's old
 * generation. Not thread-safe.
 */
public final class ByteQueue {
    static final int CHUNK_BYTES = 16 << 10;

    /** The chunks by index. Chunk i starts at position i * {@link #CHUNK_BYTES}. */
    private final TreeMap<Long, byte[]> chunks = new TreeMap<>();

    /**
     * Free chunks for reuse. Their number is limited to the chunks in use or the chunks added between the last two
     * removals, whichever is greater, because a similar number is likely to be needed again.
     */
    private final ArrayDeque<byte[]> spareChunks = new ArrayDeque<>();

    private long endPosition;
    private long endAtLastRemoval;

    /** Returns the position of the next byte to be added. */
    public long endPosition() {
        return endPosition;
    }

    public void add(ByteBuffer more) {
        while (more.hasRemaining()) {
            int offset = (int) (endPosition % CHUNK_BYTES);
            byte[] chunk = chunks.computeIfAbsent(
                    endPosition / CHUNK_BYTES,
                    number -> spareChunks.isEmpty() ? new byte[CHUNK_BYTES] : spareChunks.pop());
            int count = Math.min(more.remaining(), CHUNK_BYTES - offset);
            more.get(chunk, offset, count);
            endPosition += count;
        }
    }

    /** Copies {@code count} bytes starting at position {@code from}. The bytes must still be in the queue. */
    public byte[] copy(long from, int count) {
        byte[] copy = new byte[count];
        int copied = 0;
        while (copied < count) {
            long at = from + copied;
            int offset = (int) (at % CHUNK_BYTES);
            int next = Math.min(count - copied, CHUNK_BYTES - offset);
            byte[] chunk = InvariantViolation.checkNotNull(
                    chunks.get(at / CHUNK_BYTES), "a read from a byte queue refers to discarded bytes");
            System.arraycopy(chunk, offset, copy, copied, next);
            copied += next;
        }
        return copy;
    }

    /** Releases the bytes before {@code position}. */
    public void removeBefore(long position) {
        Map<Long, byte[]> removed = chunks.headMap(position / CHUNK_BYTES);
        removed.values().forEach(spareChunks::push);
        removed.clear();
        long addedChunks = (endPosition - endAtLastRemoval) / CHUNK_BYTES;
        endAtLastRemoval = endPosition;
        while (spareChunks.size() > Math.max(chunks.size(), addedChunks)) {
            spareChunks.pop();
        }
    }

    long allocatedBytes() {
        return (long) CHUNK_BYTES * (chunks.size() + spareChunks.size());
    }
}
