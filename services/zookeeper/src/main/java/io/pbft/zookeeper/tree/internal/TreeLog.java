package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;

/**
 * Stores recent events in the replicated state, so that front ends can read each other's writes.
 *
 * <p>A checkpoint's cost depends more on the number of changed entries than on their size. Events are therefore
 * length-prefixed and grouped into blocks of {@link #ZXIDS_PER_BLOCK}, and only a large block occupies several entries. The
 * oldest blocks are deleted when the log exceeds {@link #BYTES_MAX}. A front end that has missed them must reload the
 * tree.
 */
public final class TreeLog {
    static final int BYTES_MAX = 8 << 20;
    static final int PART_BYTES = 200 << 10;
    public static final int PARTS_MAX = 1 << 20;
    static final int ZXIDS_PER_BLOCK = 64;

    private TreeLog() {}

    /** Returns the block that contains the event with this zxid. */
    public static long blockOf(long zxid) {
        return zxid / ZXIDS_PER_BLOCK;
    }

    /**
     * @param events the encoded events since the previous append, the last of which has the zxid {@code counters.zxid}
     */
    static void append(State state, TreeCounters counters, List<Bytes> events) {
        long zxid = counters.lastZxid - events.size();
        WireWriter gathered = new WireWriter();
        for (Bytes event : events) {
            zxid++;
            if (zxid % ZXIDS_PER_BLOCK == 0) {
                write(state, counters, blockOf(zxid - 1), gathered.toBytes());
                gathered = new WireWriter();
                counters.newestBlockBytes = 0;
            }
            gathered.bytes(event);
        }
        write(state, counters, blockOf(zxid), gathered.toBytes());
        while (counters.logBytes > BYTES_MAX && blockOf(counters.oldestZxid) < blockOf(zxid)) {
            deleteOldest(state, counters);
        }
    }

    private static void write(State state, TreeCounters counters, long block, Bytes more) {
        int from = 0;
        while (from < more.size()) {
            int filled = (int) (counters.newestBlockBytes % PART_BYTES);
            int to = Math.min(more.size(), from + PART_BYTES - filled);
            Bytes key = Keys.log(block, (int) (counters.newestBlockBytes / PART_BYTES));
            Bytes before = filled == 0 ? Bytes.EMPTY : state.get(key).orElseThrow();
            state.put(key, before.concat(more.slice(from, to)));
            counters.newestBlockBytes += to - from;
            counters.logBytes += to - from;
            from = to;
        }
    }

    /** Deletes all events, so that the log continues after {@code counters.lastZxid}. */
    static void clear(State state, TreeCounters counters) {
        while (counters.logBytes > 0) {
            deleteOldest(state, counters);
        }
        counters.oldestZxid = counters.lastZxid + 1;
        counters.newestBlockBytes = 0;
    }

    private static void deleteOldest(State state, TreeCounters counters) {
        long block = blockOf(counters.oldestZxid);
        int part = 0;
        Optional<Bytes> content = state.get(Keys.log(block, part));
        while (content.isPresent()) {
            counters.logBytes -= content.get().size();
            state.delete(Keys.log(block, part));
            part++;
            content = state.get(Keys.log(block, part));
        }
        counters.oldestZxid = (block + 1) * ZXIDS_PER_BLOCK;
    }
}
