package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive rows of a {@link Table} or an {@link Index}, in its order. Bounds apply to the parts that follow the
 * leading ones, as in {@code PAYMENTS.rows("west").from(monday).until(friday)}. Immutable.
 *
 * @param <V> the type of the rows
 */
public final class Range<V> {
    /** Greater than every byte of UTF-8 text. */
    static final Bytes HIGHEST = Bytes.fromHex("ff");

    /** Ends a page early, so that one client's costly rows cannot make it fail for all readers. */
    private static final long PAGE_STEPS_MAX = 600_000;

    /** A page decodes for this fraction of a lowered limit, because reading and returning small rows costs several times more. */
    private static final int LOWERED_LIMIT_DIVISOR = 10;

    /** Counts towards a page for each index entry that no longer belongs to a row. */
    private static final long LEFTOVER_STEPS = 1_000;

    private final Table<?, V> table;
    private final @Nullable Index<V> index;
    private final Bytes prefix;
    private final KeyType remaining;

    /** The inclusive start and the exclusive end. Like a cursor, they omit the prefix. */
    private final Bytes start;

    private final Bytes end;

    private Range(
            Table<?, V> table, @Nullable Index<V> index, Bytes prefix, KeyType remaining, Bytes start, Bytes end) {
        this.table = table;
        this.index = index;
        this.prefix = prefix;
        this.remaining = remaining;
        this.start = start;
        this.end = end;
    }

    static <V> Range<V> of(Table<?, V> table, @Nullable Index<V> index, Bytes base, KeyType type, Object[] leading) {
        return new Range<>(table, index, base.concat(type.encode(leading)), type.after(leading), Bytes.EMPTY, HIGHEST);
    }

    /** Starts at the first row with these parts or later ones, which are lower in a descending index. */
    public Range<V> from(Object... parts) {
        return new Range<>(table, index, prefix, remaining, remaining.encode(parts), end);
    }

    /** Ends before the rows with these parts. */
    public Range<V> until(Object... parts) {
        return new Range<>(table, index, prefix, remaining, start, remaining.encode(parts));
    }

    /** Ends after the rows with these parts. */
    public Range<V> through(Object... parts) {
        return new Range<>(
                table, index, prefix, remaining, start, remaining.encode(parts).concat(HIGHEST));
    }

    /** Returns the prefix of the stored keys with the leading parts, for a client's permissions or a subscription. */
    public Bytes prefix() {
        return prefix;
    }

    /** Returns all rows of a range that is known to be small. The caller may change the table while it uses the list. */
    public List<V> list(StateView view) {
        return read(view, Bytes.EMPTY, Integer.MAX_VALUE, Long.MAX_VALUE, Long.MAX_VALUE)
                .rows();
    }

    /**
     * Returns up to {@code limit} rows, or fewer if they would exceed {@link Table#ROW_BYTES_MAX} or are costly to decode. Both
     * arguments may come from a client, because no cursor leads outside this range. A cursor stays valid when rows change.
     *
     * @param cursor the {@link Page#next} of the previous page, or empty for the first page
     * @throws IllegalArgumentException if the cursor is invalid, or belongs to a different table, index or direction
     */
    public Page<V> page(StateView view, Optional<String> cursor, int limit) {
        if (limit < 1) {
            throw new IllegalArgumentException("the limit of a page must be at least 1, not " + limit);
        }
        Bytes position = cursor.map(cursors()::decode).orElse(Bytes.EMPTY);
        long stepsMax = Math.min(PAGE_STEPS_MAX, CallContext.current().loweredStepsMax() / LOWERED_LIMIT_DIVISOR);
        return read(view, position, limit, Table.ROW_BYTES_MAX, stepsMax);
    }

    private Cursors cursors() {
        Bytes entries = index == null ? table.layout.rows() : table.layout.entriesOf(index.name);
        return new Cursors(
                entries,
                index != null && index.keyType.descending() > 0,
                remaining.parts().size());
    }

    /**
     * Makes the guard check the client's prefixes before the scan, so that a denial depends on no stored row. The leading
     * parts count as the start of a row's key. If they continue beyond the index key, only that continuation counts.
     */
    private void requirePermitted(StateView guarded, Index<V> used, Bytes cursor) {
        Bytes leading = prefix.view(table.layout.entriesOf(used.name).size(), prefix.size());
        int indexPartsLeft = used.keyType.parts().size() - PartType.count(leading.toUtf8());
        guarded.get(
                indexPartsLeft < 0
                        ? table.layout.rowOf(used, prefix)
                        : table.layout
                                .rows()
                                .concat(used.keyType.descending() > 0 ? PartType.restore(leading) : leading));
        // A chosen cursor or bound that continues into the row's key could search for the key of a foreign row.
        for (Bytes position : List.of(cursor, start, end)) {
            int parts = PartType.count(position.toUtf8());
            if (parts > 0 && parts > indexPartsLeft) {
                guarded.get(table.layout.rowOf(used, prefix.concat(position)));
            }
        }
    }

    private Page<V> read(StateView guarded, Bytes cursor, int limit, long bytesMax, long stepsMax) {
        if (index != null && CallContext.current().checksRanges()) {
            requirePermitted(guarded, index, cursor);
        }
        Bytes first = cursor.compareTo(start) > 0 ? cursor : start;
        StateView view = TableAccess.ofView(guarded, table.layout);
        if (index == null) {
            table.layout.check(view);
        } else {
            table.requireBuilt(view, index, false);
        }
        List<V> rows = new ArrayList<>();
        long bytes = 0;
        long steps = 0;
        // The cursor derives from the last visited row, so that it reveals no key that the client may not read.
        Bytes position = first;
        for (Scan scan = new Scan(view, prefix, prefix.concat(first)); scan.hasNext(); ) {
            Entry entry = scan.next();
            Bytes suffix = entry.key().view(prefix.size(), entry.key().size());
            if (suffix.compareTo(end) >= 0) {
                break;
            }
            if (rows.size() >= limit || steps >= stepsMax) {
                return pageUntil(position, rows);
            }
            Entry stored = rowOf(view, entry);
            if (stored == null) {
                steps += LEFTOVER_STEPS;
                position = Scan.after(suffix);
                continue;
            }
            // A conversion may fill a cache, so the sizes limit it instead of its steps.
            Bytes value = table.convert(stored.key(), stored.value());
            bytes += Math.max(value.size(), stored.value().size());
            if (bytes > bytesMax && !position.equals(first)) {
                return pageUntil(position, rows);
            }
            long before = CallContext.current().dataSteps();
            V row = table.decode(stored.key(), value);
            steps += CallContext.current().dataSteps() - before;
            Optional<Bytes> current = index == null ? Optional.empty() : table.entry(index, stored.key(), row);
            if (index != null && !current.equals(Optional.of(entry.key()))) {
                requireHarmless(view, index, current);
                steps += LEFTOVER_STEPS;
            } else {
                rows.add(row);
            }
            position = Scan.after(suffix);
        }
        return new Page<>(rows, Optional.empty());
    }

    private Page<V> pageUntil(Bytes position, List<V> rows) {
        return new Page<>(rows, Optional.of(cursors().encode(position)));
    }

    /** Returns the stored row that an entry of this range contains or refers to, or null if the entry is left over. */
    private @Nullable Entry rowOf(StateView view, Entry entry) {
        Index<V> used = index;
        if (used == null) {
            return entry;
        }
        Bytes key = table.layout.rowOf(used, entry.key());
        Optional<Bytes> value = view.get(key);
        if (value.isEmpty() && !JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()) {
            throw outdated(used);
        }
        return value.map(found -> new Entry(key, found)).orElse(null);
    }

    /**
     * A write cannot find the entries of an unreadable row, so it leaves them behind. Until a pass has verified the
     * index, such an entry can also mean that the function has changed, unless the row has its current entry too,
     * or needs none.
     */
    private void requireHarmless(StateView view, Index<V> used, Optional<Bytes> current) {
        if (!JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()) {
            throw outdated(used);
        } else if ((current.isPresent() || !JarBehavior.SWEPT_INDEXES.applies())
                && (Layout.isMigrating() || !table.layout.isVerified(view))
                && current.flatMap(view::get).isEmpty()) {
            throw table.layout.building(view, used);
        }
    }

    private IllegalStateException outdated(Index<V> used) {
        return new IllegalStateException("the index " + used.name + " of the table " + table.layout.table
                + " was built with a different key. Rename the index to rebuild it");
    }
}
