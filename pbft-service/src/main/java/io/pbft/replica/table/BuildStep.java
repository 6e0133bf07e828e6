package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * One bounded step of a {@link Pass}. The pass first deletes the entries of changed and removed indexes. It then visits
 * each row, converts it and adds its missing entries. It can pause at any key, because writes store the current row
 * version and maintain all declared indexes.
 */
final class BuildStep<V> {
    static final int ROWS_MAX = 512;
    private static final int DELETES_MAX = 1_024;

    /** Limits the bytes that a step reads and writes, so that it uses about 1% of the outcome budget. */
    static final int BYTES_MAX = 256 << 10;

    /** From feature level 6 on, rows add no steps, so only a row that exceeds its own limit reaches this number. */
    private static final int STEPS_MAX = 600_000;

    private record Decoded<V>(Bytes value, V row) {}

    /** @param entries has one element for each index, or none if the row is unreadable */
    private record Visit(Entry stored, Bytes value, List<Attempt<Bytes>> entries, String failure) {}

    private final Table<?, V> table;
    private final Layout layout;
    private final State state;
    private final Set<String> building = new TreeSet<>();
    private final Set<String> omitting = new TreeSet<>();
    private boolean restarts;

    BuildStep(Table<?, V> table, State state) {
        this.table = table;
        this.layout = table.layout;
        this.state = state;
    }

    /** Deletes some entries of a dropped table, and returns whether none is left. */
    static boolean drop(State state, String table) {
        long processed = Pass.read(state, table).map(Pass::processed).orElse(0L);
        for (Bytes prefix : Layout.prefixes(table)) {
            List<Entry> chunk = read(state, prefix, Bytes.EMPTY, DELETES_MAX);
            chunk.forEach(entry -> state.delete(entry.key()));
            processed += chunk.size();
            if (Scan.any(state, prefix)) {
                new Pass(Pass.Phase.DROPPING, processed, Bytes.EMPTY).store(state, table);
                return false;
            }
        }
        return true;
    }

    static List<Entry> read(StateView view, Bytes prefix, Bytes from, int limit) {
        List<Entry> chunk = new ArrayList<>();
        long bytes = 0;
        for (Scan scan = new Scan(view, prefix, from); chunk.size() < limit && bytes < BYTES_MAX && scan.hasNext(); ) {
            Entry entry = scan.next();
            chunk.add(entry);
            bytes += entry.key().size() + entry.value().size();
        }
        return chunk;
    }

    /** Continues a pass, and returns its new position. */
    Pass run(Pass pass, int entriesMax) {
        int deleted = 0;
        for (Entry build : state.scan(layout.builds(), Bytes.EMPTY, Integer.MAX_VALUE)) {
            String index = Layout.lastName(build.key());
            building.add(index);
            if (build.value().startsWith(layout.entriesOf(index))) {
                restarts = true;
                deleted = clear(index, build.value(), Math.min(entriesMax, DELETES_MAX));
            }
            if (deleted > 0) {
                return new Pass(pass.phase(), pass.processed() + deleted, Bytes.EMPTY);
            }
        }
        if (JarBehavior.KEPT_UNIQUE_INDEXES.applies() && clearDuplicates(Math.min(entriesMax, DELETES_MAX))) {
            return restarts ? new Pass(pass.phase(), pass.processed(), Bytes.EMPTY) : pass;
        }
        Bytes next = restarts ? Bytes.EMPTY : pass.next();
        restarts = false;
        List<Visit> visits = visitWithinLimit(read(state, layout.rows(), next, Math.min(entriesMax, ROWS_MAX)));
        for (Visit visit : visits) {
            store(visit);
            next = Scan.after(visit.stored.key());
        }
        layout.updateIntact(state);
        omitting.forEach(index -> state.put(layout.sweepOf(index), Bytes.EMPTY));
        if (restarts || !state.scan(layout.rows(), next, 1).isEmpty()) {
            return new Pass(pass.phase(), pass.processed() + visits.size(), next);
        }
        building.forEach(index -> state.delete(layout.buildOf(index)));
        long processed = pass.processed() + visits.size();
        if (JarBehavior.SWEPT_INDEXES.applies()) {
            if (visits.stream().allMatch(visit -> visit.failure.isEmpty())) {
                processed += new IndexSweep<>(table, state).step(Math.min(entriesMax, ROWS_MAX));
            }
            if (Scan.any(state, layout.sweeps())) {
                // Below level 8, an unreadable row with a higher key keeps the sweep from ever running.
                return new Pass(
                        pass.phase(),
                        processed,
                        JarBehavior.CONTINUOUS_TABLE_WORK.applies()
                                ? layout.afterRows()
                                : layout.rows().concat(Range.HIGHEST));
            }
        }
        if (JarBehavior.TABLE_BACKLOG.applies()) {
            new Backlog(state, layout.table).close();
        }
        return new Pass(Pass.Phase.FINISHED, processed, Bytes.EMPTY);
    }

    /** Deletes old failures, duplicates or entries of an index, and returns their number. If it is 0, the build proceeds. */
    private int clear(String index, Bytes from, int limit) {
        List<Entry> chunk = read(state, layout.failuresOf(index), Bytes.EMPTY, limit);
        if (chunk.isEmpty() && JarBehavior.RECORDED_DUPLICATES.applies()) {
            chunk = read(state, layout.duplicatesOf(index), Bytes.EMPTY, limit);
        }
        if (chunk.isEmpty()) {
            chunk = read(state, layout.entriesOf(index), from, limit);
            Bytes next = chunk.isEmpty()
                    ? from
                    : Scan.after(chunk.get(chunk.size() - 1).key());
            boolean isClear = state.scan(layout.entriesOf(index), next, 1).isEmpty();
            state.put(layout.buildOf(index), isClear ? layout.rows() : next);
        }
        chunk.forEach(entry -> state.delete(entry.key()));
        return chunk.size();
    }

    /** Deletes some records of duplicates in an index that has become plain, and returns whether it found any. */
    private boolean clearDuplicates(int limit) {
        for (Index<V> index : table.indexes) {
            List<Entry> chunk =
                    index.isUnique ? List.of() : read(state, layout.duplicatesOf(index.name), Bytes.EMPTY, limit);
            chunk.forEach(entry -> state.delete(entry.key()));
            if (!chunk.isEmpty()) {
                return true;
            }
        }
        return false;
    }

    /** At feature level 5, the rows share one work limit, and a step that exceeds it is repeated with fewer rows. */
    private List<Visit> visitWithinLimit(List<Entry> rows) {
        return rows.size() <= 1 || JarBehavior.ISOLATED_BACKGROUND_ROWS.applies()
                ? visitAll(rows)
                : Attempt.of(() -> Optional.of(visitAll(rows)))
                        .value()
                        .orElseGet(() -> visitWithinLimit(rows.subList(0, (rows.size() + 7) / 8)));
    }

    private List<Visit> visitAll(List<Entry> rows) {
        List<Visit> visits = new ArrayList<>();
        long stepsMax = CallContext.current().agreedSteps() + STEPS_MAX;
        long bytes = 0;
        while (visits.size() < rows.size()
                && bytes < BYTES_MAX
                && CallContext.current().agreedSteps() < stepsMax) {
            Visit visit = visit(rows.get(visits.size()));
            visits.add(visit);
            bytes += visit.value.size() + visit.failure.length();
            bytes += (2L + table.indexes.size()) * visit.stored.key().size();
            for (Attempt<Bytes> entry : visit.entries) {
                bytes += entry.value().map(Bytes::size).orElse(0);
            }
        }
        return visits;
    }

    private Visit visit(Entry stored) {
        Attempt<Decoded<V>> read = Attempt.inBackground(() -> {
            Bytes value = table.convert(stored.key(), stored.value());
            return Optional.of(new Decoded<>(value, table.decode(stored.key(), value)));
        });
        if (read.failed()) {
            return new Visit(stored, stored.value(), List.of(), read.failure());
        }
        Decoded<V> decoded = read.value().orElseThrow();
        List<Attempt<Bytes>> entries = new ArrayList<>();
        String failure = "";
        for (Index<V> index : table.indexes) {
            Attempt<Bytes> entry = Attempt.inBackground(() -> table.entry(index, stored.key(), decoded.row));
            entries.add(entry);
            failure = entry.failed() ? "the index " + index.name + " failed: " + entry.failure() : failure;
        }
        return new Visit(stored, decoded.value, entries, failure);
    }

    private void store(Visit visit) {
        Bytes key = visit.stored.key();
        if (!visit.value.equals(visit.stored.value())) {
            state.put(key, visit.value);
        }
        boolean hadFailed = state.get(layout.failure("", key)).isPresent();
        if (!visit.failure.isEmpty()) {
            state.put(layout.failure("", key), key.concat(Bytes.utf8(": " + visit.failure)));
        } else if (hadFailed) {
            state.delete(layout.failure("", key));
        }
        for (int i = 0; i < table.indexes.size(); i++) {
            String index = table.indexes.get(i).name;
            // A complete index still has the entry of an unreadable row, so only the queries that reach it fail.
            if (visit.entries.isEmpty()
                    ? building.contains(index)
                    : visit.entries.get(i).failed()) {
                state.put(layout.failure(index, key), Bytes.EMPTY);
            } else if (!visit.entries.isEmpty()) {
                boolean isRetry = hadFailed && state.delete(layout.failure(index, key));
                Optional<Bytes> entry = visit.entries.get(i).value();
                if (entry.isPresent()) {
                    add(table.indexes.get(i), key, entry.get(), isRetry);
                } else if (!building.contains(index) && JarBehavior.SWEPT_INDEXES.applies()) {
                    omitting.add(index);
                }
            }
        }
    }

    private void add(Index<V> index, Bytes row, Bytes entry, boolean isRetry) {
        if (state.get(entry).isEmpty()) {
            state.put(entry, Bytes.EMPTY);
            if (!isRetry && building.add(index.name)) {
                // The function has changed in a way that its digest does not cover, or a statement is false.
                layout.recordMismatch(state, index.name, row);
                layout.startBuild(state, index.name);
                restarts = true;
            }
        }
        // The entry may already exist, because the replacement of a failed row writes all of its entries.
        if (isRetry || building.contains(index.name)) {
            new UniqueKeys<>(table, state).onIndexed(index, row, entry);
        } else if (JarBehavior.KEPT_UNIQUE_INDEXES.applies()) {
            new UniqueKeys<>(table, state).onChecked(index, row, entry);
        }
    }
}
