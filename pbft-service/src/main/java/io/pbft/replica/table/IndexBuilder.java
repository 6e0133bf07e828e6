package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.JarBehavior;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Brings the stored indexes of a table in line with its declaration. A build first deletes the old entries of its index, and
 * then adds an entry for each row. It can pause at any key, because writes already maintain the declared indexes: every entry
 * that a write adds is correct, and the second phase restores any that the first has deleted.
 *
 * <p>It serves embedded services and jars below feature level 5. Later jars use {@link TableChanges}.
 */
final class IndexBuilder<V> {
    /** The rows that an activation checks in a table that has no index or defers its builds. */
    static final int SAMPLE_ROWS = 256;

    private final Table<?, V> table;
    private final Layout layout;
    private final State state;

    IndexBuilder(Table<?, V> table, State state) {
        this.table = table;
        this.layout = table.layout;
        this.state = state;
    }

    /** Functions cannot be compared, so a changed one is detected by applying it to the stored rows. */
    void activate() {
        if (state.scan(layout.rows(), Bytes.EMPTY, 1).isEmpty()) {
            layout.drop(state);
        }
        layout.store(state, layout.check(state));
        // An index stays in this map, with its number of entries, while it has the entry of every row so far.
        Map<Index<V>, Integer> matching = new HashMap<>();
        table.indexes.forEach(index -> matching.put(index, 0));
        boolean samples = table.defersBuilds || table.indexes.isEmpty();
        Scan rows = new Scan(state, layout.rows(), Bytes.EMPTY);
        for (int read = 0; (!samples || read < SAMPLE_ROWS) && rows.hasNext(); read++) {
            Entry stored = rows.next();
            V row = table.decode(stored.key(), stored.value());
            for (Index<V> index : table.indexes) {
                table.entry(index, stored.key(), row)
                        .ifPresent(entry -> matching.computeIfPresent(
                                index, (same, count) -> state.get(entry).isPresent() ? count + 1 : null));
            }
        }
        for (Index<V> index : table.indexes) {
            Integer count = matching.get(index);
            if (count == null || (!rows.hasNext() && hasMoreEntries(index, count))) {
                layout.startBuild(state, index.name);
            }
        }
        if (!table.defersBuilds) {
            build(Integer.MAX_VALUE);
        }
    }

    private boolean hasMoreEntries(Index<V> index, int count) {
        return state.scan(layout.entriesOf(index.name), Bytes.EMPTY, count + 1).size() > count;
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
                // A jar can still call this code, and must then report the same duplicates as after a background build.
                if (JarBehavior.RECORDED_DUPLICATES.applies()) {
                    for (Entry old : state.scan(layout.duplicatesOf(name), Bytes.EMPTY, left)) {
                        state.delete(old.key());
                        left--;
                    }
                    if (left == 0) {
                        return false;
                    }
                }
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
                V row = table.decode(stored.key(), stored.value());
                table.entry(declared.get(), stored.key(), row).ifPresent(entry -> {
                    state.put(entry, Bytes.EMPTY);
                    new UniqueKeys<>(table, state).onIndexed(declared.get(), stored.key(), entry);
                });
            }
            state.delete(build.key());
        }
        return true;
    }
}
