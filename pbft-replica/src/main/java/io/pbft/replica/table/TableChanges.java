package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.replica.limits.MeteredState;
import io.pbft.replica.limits.WorkMeter;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. Starts a {@link Pass} over each table when a jar of feature level 5 is activated, and continues the passes
 * with a timer. That timer has its own route, so the service can neither see nor cancel it.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class TableChanges {
    /** Precedes the timer's payload, which is the name of the table that had the last step. */
    public static final Bytes ROUTE = Bytes.fromHex("ffff").concat(Bytes.utf8("pbft.tables"));

    public static final String TIMER_NAME = "table changes";

    /** An activation leaves the rest to the timer after this many steps that did not finish their table. */
    private static final int ACTIVATION_STEPS_MAX = 8;

    private static final int SMALL_ROWS_MAX = 2_048;
    private static final int SMALL_BYTES_MAX = 1 << 20;

    /** The key of the row that a table is about to put for a migration on this thread. */
    static final ThreadLocal<Bytes> ANNOUNCED_ROW = ThreadLocal.withInitial(() -> Bytes.EMPTY);

    private final Tables listed;
    private final SortedMap<String, Table<?, ?>> tables = new TreeMap<>();

    public TableChanges(Tables listed) {
        this.listed = listed;
        listed.tables.forEach(table -> tables.put(table.layout.table, table));
    }

    /** Returns the class of each row version of each table. */
    public SortedMap<String, SortedMap<Integer, Class<?>>> rowTypes() {
        SortedMap<String, SortedMap<Integer, Class<?>>> all = new TreeMap<>();
        tables.forEach((name, table) -> {
            SortedMap<Integer, Class<?>> types = new TreeMap<>();
            table.format.conversions().forEach((version, conversion) -> types.put(version, conversion.type()));
            types.put(table.format.version(), table.format.type());
            all.put(name, types);
        });
        return all;
    }

    /** Returns whether the service may have tables. A service without tables can use the same keys. */
    public static boolean hasLayouts(StateView view) {
        return Scan.any(view, Layout.path(Layout.LAYOUTS));
    }

    public static boolean hasRows(StateView view, String table) {
        return Scan.any(view, Layout.path(table))
                && !view.get(Layout.path(Layout.LAYOUTS, table)).equals(Optional.of(Layout.DROPPED));
    }

    /** Converts, decodes and indexes a stored row, and throws if that fails. */
    public void checkRow(String table, Entry row) {
        Objects.requireNonNull(tables.get(table)).check(row);
    }

    /** Returns the metered state for a migration. A row that bypasses its table starts a build of that table's indexes. */
    public State forMigration(State own) {
        ANNOUNCED_ROW.remove();
        return MeteredState.of(own, key -> {
            if (key.equals(ANNOUNCED_ROW.get())) {
                ANNOUNCED_ROW.remove();
                return;
            }
            for (Table<?, ?> table : tables.values()) {
                if (key.startsWith(table.layout.rows())) {
                    table.indexes.forEach(index -> table.layout.ensureBuildAtStart(own, index.name));
                }
            }
        });
    }

    /** Takes the place of {@link Tables#migrate}. Its cost does not grow with the size of the tables. */
    public void activate(State state, boolean hadTables) {
        if (tables.isEmpty() && !hadTables) {
            return;
        }
        listed.requireAllListed(state);
        tables.values().forEach(table -> start(state, table));
        Deque<String> waiting = new ArrayDeque<>(unfinished(state));
        boolean hasLarge = waiting.removeIf(table -> !isSmall(state, table));
        // From feature level 6 on, only the accesses to the state and a row that exceeds its limit add to this count.
        long stepsMax = WorkMeter.agreedSteps() + WorkMeter.operationStepsMax();
        int left = ACTIVATION_STEPS_MAX;
        while (left > 0 && !waiting.isEmpty() && WorkMeter.agreedSteps() < stepsMax) {
            String table = waiting.remove();
            if (!step(state, table)) {
                waiting.add(table);
                left--;
            }
        }
        if (hasLarge || !waiting.isEmpty()) {
            schedule(state, "");
        }
    }

    /** Steps for a table that the activation cannot finish would only lengthen its pause. */
    private static boolean isSmall(StateView view, String table) {
        Scan rows = new Scan(view, Layout.path(table), Bytes.EMPTY);
        for (int count = 0, bytes = 0; count < SMALL_ROWS_MAX && bytes < SMALL_BYTES_MAX && rows.hasNext(); count++) {
            bytes += rows.next().value().size();
        }
        return !rows.hasNext();
    }

    private static void start(State state, Table<?, ?> table) {
        Layout layout = table.layout;
        if (!Scan.any(state, layout.rows()) && !BuildStep.drop(state, layout.table)) {
            // Only entries of old indexes are left, which the pass deletes.
            table.indexes.forEach(index -> layout.startBuild(state, index.name));
        }
        layout.store(state, layout.check(state));
        state.delete(Layout.path(Layout.WRITTEN, layout.table));
        TreeSet<Integer> versions = storedVersions(state, layout);
        for (int version : versions) {
            if (version != table.format.version() && !table.format.conversions().containsKey(version)) {
                throw new IllegalStateException("the table " + layout.table + " may still have rows of version "
                        + version + ". Keep their conversion until pbft status no longer lists the table, and never"
                        + " lower the row version");
            }
        }
        versions.add(table.format.version());
        if (versions.size() == 1) {
            table.checkFirstRows(state);
        } else {
            table.checkConversion(state);
        }
        for (Index<?> index : table.indexes) {
            Bytes digest = table.digest(index);
            if (digest.isEmpty() || !state.get(layout.codeOf(index.name)).equals(Optional.of(digest))) {
                layout.startBuild(state, index.name);
            }
        }
        table.storeCode(state, versions);
        new Pass(versions.size() > 1 ? Pass.Phase.CONVERTING : Pass.Phase.VERIFYING, 0, Bytes.EMPTY)
                .store(state, layout.table);
    }

    /** Returns the versions that rows may have. */
    private static TreeSet<Integer> storedVersions(StateView view, Layout layout) {
        TreeSet<Integer> versions = new TreeSet<>();
        if (Scan.any(view, layout.rows())) {
            String stored = view.get(layout.codeOf("")).map(Bytes::toUtf8).orElse("1");
            Stream.of(stored.split(",", -1)).map(Integer::valueOf).forEach(versions::add);
            if (layout.isVerified(view) && !Scan.any(view, layout.failuresOf(""))) {
                versions.headSet(versions.last()).clear();
            }
        }
        return versions;
    }

    /**
     * Runs one step for the timer, and returns whether a pass has ended. The tables take turns, so a small one does not wait
     * for a large one.
     */
    public boolean onTimer(State state, String previous) {
        TreeSet<String> waiting = unfinished(state);
        if (waiting.isEmpty()) {
            return true;
        }
        String table = Objects.requireNonNullElse(waiting.higher(previous), waiting.first());
        boolean hasEnded = step(state, table);
        if (!hasEnded || waiting.size() > 1) {
            schedule(state, table);
        }
        return hasEnded;
    }

    private static TreeSet<String> unfinished(StateView view) {
        return view.scan(Layout.path(Layout.PASSES), Bytes.EMPTY, Integer.MAX_VALUE).stream()
                .filter(entry ->
                        !Pass.decode(entry.value()).map(Pass::isFinished).orElse(true))
                .map(entry -> Layout.lastName(entry.key()))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private boolean step(State state, String name) {
        Table<?, ?> table = tables.get(name);
        if (table == null) {
            // A service can fill a table that it no longer lists. The pass restarts when it is listed again.
            return hasRows(state, name) ? state.delete(Layout.path(Layout.PASSES, name)) : BuildStep.drop(state, name);
        }
        Pass pass = new BuildStep<>(table, state).run(Pass.read(state, name).orElseThrow(), Integer.MAX_VALUE);
        pass.store(state, name);
        return pass.isFinished();
    }

    static void schedule(State state, String previous) {
        state.timers().within(ROUTE).set(TIMER_NAME, 0, Bytes.utf8(previous));
    }
}
