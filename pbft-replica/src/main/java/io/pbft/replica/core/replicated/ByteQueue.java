package io.pbft.replica.core.replicated;

import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.TreeMap;

/**
 * Bytes one behind the other, which go in the order in which they came. Each has a position, which it keeps. They stand in
 * arrays that are used again: what lives for some seconds and comes all the time would otherwise fill the collector's old
 * generation over and over. NOT thread-safe.
 */
public final class ByteQueue {
    static final int CHUNK_BYTES = 16 << 10;

    /** By their number: the first byte of a chunk stands at this times {@link #CHUNK_BYTES}. */
    private final TreeMap<Long, byte[]> chunks = new TreeMap<>();

    /** Not more than are in use, or than came between the last two removals: as many are likely to come again. */
    private final ArrayDeque<byte[]> spares = new ArrayDeque<>();

    private long end;
    private long endAtRemoval;

    /** The position of what is added next. */
    public long end() {
        return end;
    }

    public void add(ByteBuffer more) {
        while (more.hasRemaining()) {
            int offset = (int) (end % CHUNK_BYTES);
            byte[] chunk = chunks.computeIfAbsent(
                    end / CHUNK_BYTES, number -> spares.isEmpty() ? new byte[CHUNK_BYTES] : spares.pop());
            int count = Math.min(more.remaining(), CHUNK_BYTES - offset);
            more.get(chunk, offset, count);
            end += count;
        }
    }

    /** A copy of {@code count} bytes from {@code from} on, which must be there. */
    public byte[] copy(long from, int count) {
        byte[] copy = new byte[count];
        int copied = 0;
        while (copied < count) {
            long at = from + copied;
            int offset = (int) (at % CHUNK_BYTES);
            int next = Math.min(count - copied, CHUNK_BYTES - offset);
            byte[] chunk = InvariantViolation.present(chunks.get(at / CHUNK_BYTES), "what is read has not gone");
            System.arraycopy(chunk, offset, copy, copied, next);
            copied += next;
        }
        return copy;
    }

    /** What stands before {@code position} is not needed any more. */
    public void removeBefore(long position) {
        Map<Long, byte[]> gone = chunks.headMap(position / CHUNK_BYTES);
        gone.values().forEach(spares::push);
        gone.clear();
        long came = (end - endAtRemoval) / CHUNK_BYTES;
        endAtRemoval = end;
        while (spares.size() > Math.max(chunks.size(), came)) {
            spares.pop();
        }
    }

    /** What it takes in memory. */
    long allocated() {
        return (long) CHUNK_BYTES * (chunks.size() + spares.size());
    }
}
