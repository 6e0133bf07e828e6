package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * The last part of a {@link Pass}, which deletes the surplus entries of each kept index that omits rows. The visit of the
 * rows cannot find them, because an omitted row has no index key to look up.
 */
record IndexSweep<V>(Table<?, V> table, State state) {
    /** Continues the first unfinished sweep, and returns the number of entries that it has checked. */
    int step(int entriesMax) {
        for (Index<V> index : table.indexes) {
            Optional<Bytes> from = state.get(table.layout.sweepOf(index.name));
            if (from.isPresent()) {
                return step(index, from.get(), entriesMax);
            }
        }
        return 0;
    }

    private int step(Index<V> index, Bytes from, int entriesMax) {
        Layout layout = table.layout;
        List<Entry> chunk = BuildStep.read(state, layout.entriesOf(index.name), from, entriesMax);
        Bytes next = from;
        int checked = 0;
        for (long bytes = 0; checked < chunk.size() && bytes < BuildStep.BYTES_MAX; checked++) {
            Bytes entry = chunk.get(checked).key();
            Bytes key = layout.rowOf(index, entry);
            Optional<Bytes> row = state.get(key);
            Attempt<Bytes> current =
                    Attempt.inBackground(() -> row.flatMap(value -> table.entry(index, key, table.decode(key, value))));
            if (!current.failed() && !current.value().equals(Optional.of(entry))) {
                state.delete(entry);
                // Without a statement, the likely cause is the replacement of an unreadable row.
                if (state.get(layout.statementOf(index.name)).isPresent()
                        && row.isPresent()
                        && current.value().isEmpty()) {
                    layout.recordMismatch(state, index.name, key);
                }
            }
            bytes += current.exceededLimit()
                    ? BuildStep.BYTES_MAX
                    : row.orElse(key).size();
            next = Scan.after(entry);
        }
        if (state.scan(layout.entriesOf(index.name), next, 1).isEmpty()) {
            state.delete(layout.sweepOf(index.name));
        } else {
            state.put(layout.sweepOf(index.name), next);
        }
        return checked;
    }
}
