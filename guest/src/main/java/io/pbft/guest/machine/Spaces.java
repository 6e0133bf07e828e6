package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.Fields;
import java.util.List;

/** Allocates the spaces of {@link Keys}, and deletes discarded ones in portions that do not delay other operations. */
final class Spaces {
    private static final int SCAN_ENTRIES = 64;
    private static final int COLLECT_ENTRIES = 1_024;
    private static final int COLLECT_BYTES = 4 << 20;

    private Spaces() {}

    static long allocate(State state) {
        long space = state.get(Keys.NEXT_SPACE).map(value -> value.getLong(0)).orElse(0L);
        state.put(Keys.NEXT_SPACE, Fields.encode(out -> out.i64(space + 1)));
        return space;
    }

    static void discard(State state, long space) {
        state.put(Keys.garbage(space), Keys.space(space));
    }

    /** Deletes some entries of discarded spaces, and returns whether more may remain. */
    static boolean collect(State state) {
        long bytes = 0;
        for (int entries = 0; entries < COLLECT_ENTRIES && bytes < COLLECT_BYTES; entries += SCAN_ENTRIES) {
            List<StateView.Entry> garbage = state.scan(Keys.GARBAGE, Bytes.EMPTY, 1);
            if (garbage.isEmpty()) {
                return false;
            }
            List<StateView.Entry> found = state.scan(garbage.get(0).value(), Bytes.EMPTY, SCAN_ENTRIES);
            for (StateView.Entry entry : found) {
                state.delete(entry.key());
                bytes += entry.value().size();
            }
            if (found.size() < SCAN_ENTRIES) {
                state.delete(garbage.get(0).key());
            }
        }
        return true;
    }
}
