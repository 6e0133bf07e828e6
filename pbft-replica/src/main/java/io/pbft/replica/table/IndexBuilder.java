package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.replica.table.Table.SizedRow;
import java.util.Optional;
import java.util.function.ToIntFunction;

/**
 * Brings the stored indexes of a table in line with its declaration. A build first deletes the old entries of its index, and
 * then adds an entry for each row. It can pause at any key, because writes already maintain the declared indexes: every entry
 * that a write adds is correct, and the second phase restores any that the first has deleted.
 */
final class IndexBuilder<V> {
    /** An activation checks only the first rows of a table and of each index, so that its cost does not grow with them. */
    private static final int SAMPLE_ROWS = 256;

    private static final int SAMPLE_BYTES = 256 << 10;

    private final Table<?, V> table;
    private final Layout layout;
    private final State state;

    IndexBuilder(Table<?, V> table, State state) {
        this.table = table;
        this.layout = table.layout;
        this.state = state;
    }

    /** Functions cannot be compared, so a changed one is detected by applying it to stored rows. */
    void activate() {
        if (state.scan(layout.rows(), Bytes.EMPTY, 1).isEmpty()) {
            layout.drop(state);
        }
        layout.store(state, layout.check(state));
        sample(layout.rows(), stored -> {
            V row = table.decode(stored.key(), stored.value()).row();
            for (Index<V> index : table.indexes) {
                table.entry(index, stored.key(), row)
                        .filter(entry -> state.get(entry).isEmpty())
                        .ifPresent(missing -> layout.startBuild(state, index.name));
            }
            return stored.value().size();
        });
        for (Index<V> index : table.indexes) {
            sample(layout.entriesOf(index.name), entry -> {
                Optional<SizedRow<V>> row = table.follow(state, index, entry.key());
                if (row.isEmpty()) {
                    layout.startBuild(state, index.name);
                }
                return row.map(SizedRow::bytes).orElse(SAMPLE_BYTES);
            });
        }
        if (!table.defersBuilds) {
            build(Integer.MAX_VALUE);
        }
    }

    /** Checks the first entries with a prefix. The check returns the size of the row that it has read. */
    private void sample(Bytes prefix, ToIntFunction<Entry> check) {
        Scan scan = new Scan(state, prefix, prefix);
        for (int rows = 0, bytes = 0; rows < SAMPLE_ROWS && bytes < SAMPLE_BYTES && scan.hasNext(); rows++) {
            bytes += check.applyAsInt(scan.next());
        }
    }

    boolean build(int entriesMax) {
        if (entriesMax < 1) {
            throw new IllegalArgumentException("a step of a build needs at least 1 entry, not " + entriesMax);
        }
        layout.store(state, layout.check(state));
        int left = entriesMax;
        for (Entry build : state.scan(layout.builds(), Bytes.EMPTY, Integer.MAX_VALUE)) {
            String name = Layout.lastName(build.key());
            Optional<Index<V>> declared = table.indexes.stream()
                    .filter(index -> index.name.equals(name))
                    .findFirst();
            Bytes position = build.value();
            if (position.startsWith(layout.entriesOf(name))) {
                for (Scan old = new Scan(state, layout.entriesOf(name), position); old.hasNext(); left--) {
                    Bytes key = old.next().key();
                    if (left == 0) {
                        state.put(build.key(), key);
                        return false;
                    }
                    state.delete(key);
                }
                position = layout.rows();
            }
            for (Scan rows = new Scan(state, layout.rows(), position); declared.isPresent() && rows.hasNext(); left--) {
                Entry stored = rows.next();
                if (left == 0) {
                    state.put(build.key(), stored.key());
                    return false;
                }
                V row = table.decode(stored.key(), stored.value()).row();
                table.entry(declared.get(), stored.key(), row).ifPresent(entry -> state.put(entry, Bytes.EMPTY));
            }
            state.delete(build.key());
        }
        return true;
    }
}
