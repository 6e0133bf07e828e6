package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.guest.wire.Fields;

/**
 * Delays starts and restarts until the recent snapshots of all guests have been paid for. A start writes a snapshot and
 * resets the guest's own rate limit, so repeated starts could otherwise fill the replicas' heap.
 */
final class LaunchGate {
    private LaunchGate() {}

    static boolean isOpen(State state, long seq) {
        return remaining(state, seq) == 0;
    }

    /** Keeps the gate closed for at least this many batches, including the current one. */
    static void close(State state, long seq, long batches) {
        if (batches > remaining(state, seq)) {
            state.put(Keys.LAUNCH_GATE, Fields.encode(out -> {
                out.i64(seq);
                out.i64(batches);
            }));
        }
    }

    private static long remaining(State state, long seq) {
        return state.get(Keys.LAUNCH_GATE)
                .filter(value -> value.getLong(0) <= seq)
                .map(value -> Math.max(0, value.getLong(Long.BYTES) - (seq - value.getLong(0))))
                .orElse(0L);
    }
}
