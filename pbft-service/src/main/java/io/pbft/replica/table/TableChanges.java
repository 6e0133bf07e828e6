package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.TypeSchema;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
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

    /** Bounds the steps that each firing of the timer adds for the {@link Backlog}. */
    private static final int EXTRA_STEPS_MAX = 32;

    private static final int SMALL_ROWS_MAX = 2_048;
    private static final int SMALL_BYTES_MAX = 1 << 20;

    /** The key of the row that a table is about to put for a migration on this thread. */
    static final ThreadLocal<Bytes> ANNOUNCED_ROW = ThreadLocal.withInitial(() -> Bytes.EMPTY);

    /** The indexes of the table that is writing a row on this thread. */
    static final ThreadLocal<List<? extends Index<?>>> MAINTAINED = ThreadLocal.withInitial(List::of);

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

    /** Returns the number of indexes whose build has not ended. */
    public static int countBuilds(StateView view) {
        return view.scan(Layout.path(Layout.BUILDS), Bytes.EMPTY, Integer.MAX_VALUE)
                .size();
    }

    public static boolean hasRows(StateView view, String table) {
        return Scan.any(view, Layout.path(table))
                && !view.get(Layout.path(Layout.LAYOUTS, table)).equals(Optional.of(Layout.DROPPED));
    }

    /** Converts, decodes and indexes a stored row, and throws if that fails. */
    public void checkRow(String table, Entry row) {
        Objects.requireNonNull(tables.get(table)).check(row);
    }

    public static void beginMigration() {
        ANNOUNCED_ROW.remove();
    }

    /** Follows each put of a migration. A row that bypasses its table starts a build of that table's indexes. */
    public void onMigrationPut(State own, Bytes key) {
        boolean isAnnounced = key.equals(ANNOUNCED_ROW.get());
        if (isAnnounced) {
            ANNOUNCED_ROW.remove();
        }
        for (Table<?, ?> table : tables.values()) {
            for (Index<?> index : table.indexes) {
                if (key.startsWith(table.layout.rows()) && (!isAnnounced || isBypassed(index))) {
                    table.layout.ensureBuildAtStart(own, index.name);
                }
            }
        }
    }

    public void onMigrationDelete(State own, Bytes key) {
        for (Table<?, ?> table : tables.values()) {
            for (Index<?> index : table.indexes) {
                if (isBypassed(index) && key.startsWith(table.layout.entriesOf(index.name))) {
                    table.layout.ensureBuildAtStart(own, index.name);
                }
            }
        }
    }

    private static boolean isBypassed(Index<?> index) {
        return JarBehavior.WATCHED_INDEX_ENTRIES.applies() && !MAINTAINED.get().contains(index);
    }

    /** Returns the type that the first write has stored, if no activation has covered the table since. */
    public Optional<TypeSchema> initialType(StateView view, String table, int rowVersion) {
        return JarBehavior.INITIAL_ROW_TYPES.applies()
                ? view.get(Objects.requireNonNull(tables.get(table)).layout.initialType(rowVersion))
                        .map(json -> Format.exactJson(TypeSchema.class).decode(json))
                : Optional.empty();
    }

    /** Takes the place of {@link Tables#migrate} for a version of the service. Its cost does not grow with the tables. */
    public void activate(State state, int version, boolean hadTables) {
        if (tables.isEmpty() && !hadTables) {
            return;
        }
        listed.requireAllListed(state);
        tables.values().forEach(table -> start(state, table, version));
        Deque<String> waiting = new ArrayDeque<>(unfinished(state));
        boolean hasLarge = waiting.removeIf(table -> !isSmall(state, table));
        // From feature level 6 on, only the accesses to the state and a row that exceeds its limit add to this count.
        long stepsMax =
                CallContext.current().agreedSteps() + CallContext.current().operationStepsMax();
        int left = ACTIVATION_STEPS_MAX;
        while (left > 0 && !waiting.isEmpty() && CallContext.current().agreedSteps() < stepsMax) {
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

    /** Returns whether a table had rows of an earlier version at the last activation. */
    public boolean convertsRows(StateView view) {
        return tables.values().stream()
                .flatMap(table -> view.get(table.layout.codeOf("")).stream())
                .anyMatch(versions -> versions.toUtf8().contains(","));
    }

    /** Steps for a table that the activation cannot finish would only lengthen its pause. */
    private static boolean isSmall(StateView view, String table) {
        Scan rows = new Scan(view, Layout.path(table), Bytes.EMPTY);
        for (int count = 0, bytes = 0; count < SMALL_ROWS_MAX && bytes < SMALL_BYTES_MAX && rows.hasNext(); count++) {
            bytes += rows.next().value().size();
        }
        return !rows.hasNext();
    }

    private static void start(State state, Table<?, ?> table, int serviceVersion) {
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
        List<Bytes> statements = new ArrayList<>();
        for (Index<?> index : table.indexes) {
            boolean isChanged = !hasSameCode(state, table, index) || layout.hasUncheckedStatement(state, index.name);
            if (isStated(table, index, serviceVersion) && isChanged) {
                statements.add(layout.statementOf(index.name));
            } else if (isChanged) {
                layout.startBuild(state, index.name);
            }
        }
        if (JarBehavior.SWEPT_INDEXES.applies()) {
            new Scan(state, Layout.path(Layout.CHECKS, layout.table), Bytes.EMPTY)
                    .forEachRemaining(old -> state.delete(old.key()));
            statements.forEach(key -> state.put(key, Bytes.EMPTY));
        }
        if (JarBehavior.TABLE_BACKLOG.applies()) {
            new Backlog(state, layout.table).open();
        }
        table.storeCode(state, versions);
        new Pass(versions.size() > 1 ? Pass.Phase.CONVERTING : Pass.Phase.VERIFYING, 0, Bytes.EMPTY)
                .store(state, layout.table);
    }

    /** A statement covers only one activation, so that a forgotten one cannot hide a later change. */
    private static boolean isStated(Table<?, ?> table, Index<?> index, int version) {
        int stated = table.statedVersion(index);
        if (stated >= version) {
            throw new IllegalStateException("the index " + index.name + " of the table " + table.layout.table
                    + " names version " + stated + ", but the jar has version " + version
                    + ". Pass the version that the jar replaces to withIndexKeysOfVersion");
        }
        return stated > 0 && stated == version - 1;
    }

    private static boolean hasSameCode(StateView view, Table<?, ?> table, Index<?> index) {
        Bytes digest = table.digest(index);
        return !digest.isEmpty() && view.get(table.layout.codeOf(index.name)).equals(Optional.of(digest));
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
        boolean hasEnded = countOrStep(state, table) || (JarBehavior.TABLE_BACKLOG.applies() && catchUp(state, table));
        if (!hasEnded || waiting.size() > 1) {
            schedule(state, table);
        }
        return hasEnded;
    }

    /** Runs the steps for the backlog, within the timer's limits on accesses and bytes. Returns whether the pass has ended. */
    private boolean catchUp(State state, String table) {
        long limit = CallContext.current().operationStepsMax();
        long accessStepsMax = Math.min(CallWork.BATCH_STEPS, 4 * limit);
        long left = Math.min(EXTRA_STEPS_MAX, 2 * limit / BuildStep.BYTES_MAX);
        for (;
                left > 0
                        && CallContext.current().agreedSteps() < accessStepsMax
                        && new Backlog(state, table).takeStep();
                left--) {
            if (countOrStep(state, table)) {
                return true;
            }
        }
        return false;
    }

    private static TreeSet<String> unfinished(StateView view) {
        return view.scan(Layout.path(Layout.PASSES), Bytes.EMPTY, Integer.MAX_VALUE).stream()
                .filter(entry ->
                        !Pass.decode(entry.value()).map(Pass::isFinished).orElse(true))
                .map(entry -> Layout.lastName(entry.key()))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Only the timer counts the total, because the work within an activation never appears in a status. */
    private boolean countOrStep(State state, String name) {
        Table<?, ?> table = tables.get(name);
        boolean hasCounted =
                table != null && JarBehavior.CONTINUOUS_TABLE_WORK.applies() && PassTotal.step(state, table.layout);
        return !hasCounted && step(state, name);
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

    /** Returns whether the timer is waiting for a further step. */
    public static boolean isScheduled(State state) {
        return state.timers().within(ROUTE).status(TIMER_NAME).phase() == Timer.Phase.WAITING;
    }

    static void schedule(State state, String previous) {
        state.timers().within(ROUTE).set(TIMER_NAME, 0, Bytes.utf8(previous));
    }
}
