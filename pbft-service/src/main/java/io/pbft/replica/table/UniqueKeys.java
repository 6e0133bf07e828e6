package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.rules.JarBehavior;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Enforces the unique indexes of a table, and records the keys that several rows had before an activation. The entries are
 * those of any other index, so duplicates can be read. {@code spec/tables.md} has the arguments.
 */
record UniqueKeys<V>(Table<?, V> table, State state) {
    /**
     * Rejects a write that may give a row the unique key of a different row. It changes nothing.
     *
     * @param before the entries of the old row, as far as they are known
     * @param isIntact whether the table is known to have no failed row
     * @return the records of duplicates that the write resolves, and must therefore delete
     */
    List<Bytes> check(Bytes row, List<Bytes> before, List<Bytes> after, boolean isIntact) {
        List<Bytes> resolved = new ArrayList<>();
        for (Index<V> index : table.indexes) {
            if (!index.isUnique) {
                continue;
            }
            Optional<Bytes> old = entryIn(index, before);
            Optional<Bytes> next = entryIn(index, after);
            boolean isFailed = !isIntact
                    && state.get(table.layout.failure(index.name, row)).isPresent();
            if (next.isPresent() && (isFailed || !next.equals(old))) {
                // Otherwise two failed rows would each block the replacement of the other row.
                table.requireBuilt(state, index, isFailed);
                if (hasOtherRows(index, row, next.get(), 1, false)) {
                    throw new Rejection(
                            index.duplicateCode(),
                            "a different row of the table " + table.layout.table
                                    + " has the same key in the unique index " + index.name);
                }
            }
            if (old.isPresent() && !old.equals(next)) {
                Bytes record = recordOf(index, row, old.get());
                if (state.get(record).isPresent() && !hasOtherRows(index, row, old.get(), 2, false)) {
                    resolved.add(record);
                }
            }
        }
        return resolved;
    }

    /** Records a duplicate if a build has just indexed a row whose key has a second entry. */
    void onIndexed(Index<V> index, Bytes row, Bytes entry) {
        if (index.isUnique
                && JarBehavior.RECORDED_DUPLICATES.applies()
                && state.scan(keyOf(row, entry), Bytes.EMPTY, 2).size() > 1) {
            state.put(recordOf(index, row, entry), Bytes.EMPTY);
        }
    }

    /** Like {@link #onIndexed}, for an index that an activation has kept, and that can therefore have leftover entries. */
    void onChecked(Index<V> index, Bytes row, Bytes entry) {
        if (index.isUnique
                && state.get(recordOf(index, row, entry)).isEmpty()
                && hasOtherRows(index, row, entry, 1, true)) {
            state.put(recordOf(index, row, entry), Bytes.EMPTY);
        }
    }

    private Optional<Bytes> entryIn(Index<V> index, List<Bytes> entries) {
        Bytes prefix = table.layout.entriesOf(index.name);
        return entries.stream().filter(entry -> entry.startsWith(prefix)).findFirst();
    }

    /** Returns an entry without the parts of its row, which is the prefix of all entries with the same index key. */
    private Bytes keyOf(Bytes row, Bytes entry) {
        return entry.view(0, entry.size() - row.size() + table.layout.rows().size());
    }

    private Bytes recordOf(Index<V> index, Bytes row, Bytes entry) {
        Bytes key = keyOf(row, entry);
        return table.layout
                .duplicatesOf(index.name)
                .concat(key.view(table.layout.entriesOf(index.name).size(), key.size()));
    }

    /** Returns whether at least {@code count} other rows have the index key of this entry. */
    private boolean hasOtherRows(Index<V> index, Bytes row, Bytes entry, int count, boolean inBackground) {
        int found = 0;
        for (Scan scan = new Scan(state, keyOf(row, entry), Bytes.EMPTY); found < count && scan.hasNext(); ) {
            Entry other = scan.next();
            found += !other.key().equals(entry) && isCurrent(index, other.key(), inBackground) ? 1 : 0;
        }
        return found == count;
    }

    /** An entry may be left over from a replaced row. An unreadable row keeps its key, because it can become readable. */
    private boolean isCurrent(Index<V> index, Bytes entry, boolean inBackground) {
        Bytes key = table.layout.rowOf(index, entry);
        Optional<Bytes> stored = TableAccess.ofAllRows(state, table.layout).get(key);
        Supplier<Optional<Bytes>> code =
                () -> stored.flatMap(value -> table.entry(index, key, table.decode(key, value)));
        Attempt<Bytes> current = inBackground ? Attempt.inBackground(code) : Attempt.of(code);
        return current.failed() || current.value().equals(Optional.of(entry));
    }
}
