package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import java.util.List;

/** Allocates the spaces of {@link Keys}, and deletes discarded ones in portions that do not delay other operations. */
final class KeySpaces {
    private static final int SCAN_ENTRIES = 64;
    private static final int COLLECT_ENTRIES = 1_024;
    private static final int COLLECT_BYTES = 4 << 20;

    private KeySpaces() {}

    static long allocate(State state) {
        long space =
                state.get(Keys.NEXT_KEY_SPACE_ID).map(value -> value.getLong(0)).orElse(0L);
        state.put(Keys.NEXT_KEY_SPACE_ID, FieldCodec.encode(out -> out.i64(space + 1)));
        return space;
    }

    static void discard(State state, long space) {
        GarbageQueue queue = GarbageQueue.of(state);
        state.put(Keys.garbageQueueEntry(queue.end), Keys.keySpacePrefix(space));
        queue.end++;
        queue.save(state);
    }

    /** Deletes some entries of discarded spaces, and returns whether more may remain. */
    static boolean collectGarbage(State state) {
        GarbageQueue queue = GarbageQueue.of(state);
        long bytes = 0;
        for (int entries = 0;
                queue.first < queue.end && entries < COLLECT_ENTRIES && bytes < COLLECT_BYTES;
                entries += SCAN_ENTRIES) {
            Bytes space = state.get(Keys.garbageQueueEntry(queue.first)).orElseThrow();
            List<StateView.Entry> found = state.scan(space, queue.cursor, SCAN_ENTRIES);
            for (StateView.Entry entry : found) {
                state.delete(entry.key());
                bytes += entry.value().size();
                queue.cursor = entry.key().concat(Bytes.wrap(new byte[1]));
            }
            if (found.size() < SCAN_ENTRIES) {
                state.delete(Keys.garbageQueueEntry(queue.first++));
                queue.cursor = Bytes.EMPTY;
            }
        }
        queue.save(state);
        return queue.first < queue.end;
    }

    /**
     * The discarded spaces. A scan reads deleted entries again until their checkpoint is on disk, so the collection
     * continues at a cursor and never searches from the start.
     */
    private static final class GarbageQueue {
        long first;
        long end;
        Bytes cursor = Bytes.EMPTY;

        static GarbageQueue of(State state) {
            GarbageQueue queue = new GarbageQueue();
            state.get(Keys.GARBAGE_QUEUE).map(WireReader::ofViews).ifPresent(in -> {
                queue.first = in.i64("first");
                queue.end = in.i64("end");
                queue.cursor = in.bytes("cursor", Limits.KEY_BYTES_MAX);
            });
            return queue;
        }

        void save(State state) {
            if (first == end) {
                state.delete(Keys.GARBAGE_QUEUE);
                return;
            }
            state.put(Keys.GARBAGE_QUEUE, FieldCodec.encode(out -> {
                out.i64(first);
                out.i64(end);
                out.bytes(cursor);
            }));
        }
    }
}
