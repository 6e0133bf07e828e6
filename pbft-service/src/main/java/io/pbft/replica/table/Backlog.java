package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Counts the work that writes add to a running {@link Pass}, in bytes. The timer runs extra steps for that work, so the
 * pass ends even if clients append more rows than one step visits.
 */
record Backlog(State state, String table) {
    void open() {
        store(0);
    }

    void close() {
        state.delete(key());
    }

    /** Does nothing unless a pass is running. A small row still counts as its share of a step. */
    void addRow(long bytes) {
        read().ifPresent(total -> store(total + Math.max(bytes, BuildStep.BYTES_MAX / BuildStep.ROWS_MAX)));
    }

    /** Subtracts the work of one step, or returns false if less is left. */
    boolean takeStep() {
        long rest = read().orElse(0L) - BuildStep.BYTES_MAX;
        if (rest >= 0) {
            store(rest);
        }
        return rest >= 0;
    }

    private Optional<Long> read() {
        return state.get(key()).map(value -> value.asReadOnlyBuffer().getLong());
    }

    private void store(long bytes) {
        state.put(
                key(), Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(bytes).array()));
    }

    private Bytes key() {
        return Layout.path(Layout.CHECKS, table, "backlog");
    }
}
