package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Locates the entries of a table, and compares its declaration with the one in the state. The stored layout consists of the
 * key type and the indexes, for example {@code text,integer;owner=text}. {@code docs/reference/tables.md} and
 * {@code spec/tables.md} specify the entries.
 */
final class Layout {
    static final String LAYOUTS = "_table";
    static final String ENTRIES = "_index";
    static final String DUPLICATES = "_duplicate";
    static final String BUILDS = "_build";
    static final String PASSES = "_work";
    static final String FAILURES = "_failed";
    static final String WRITTEN = "_written";
    static final String CHECKS = "_check";
    static final String MISMATCH = "mismatch";
    static final String NAME = "[a-zA-Z][a-zA-Z0-9_-]{0,63}";

    /** Replaces the layout of a table while its entries are being deleted. */
    static final Bytes DROPPED = Bytes.utf8("dropped");

    /** Ends the layout of a table that has no failed rows, whose writes therefore need not look for them. */
    private static final String INTACT = "intact";

    final String table;
    final Bytes key;
    private final Bytes rows;
    private final Bytes encoded;
    private final Bytes encodedIntact;
    private final List<String> intact;
    private final Bytes failedRows;
    private final Map<String, Bytes> entriesByIndex = new HashMap<>();
    private final List<String> declared = new ArrayList<>();

    Layout(String table, KeyType keyType, List<? extends Index<?>> indexes) {
        this.table = requireName(table);
        this.key = path(LAYOUTS, table);
        this.rows = path(table);
        this.failedRows = path(FAILURES, table, "");
        indexes.forEach(index -> entriesByIndex.put(index.name, entriesOf(index.name)));
        if (indexes.stream().map(index -> index.name).distinct().count() < indexes.size()) {
            throw new IllegalArgumentException("the table " + table + " has two indexes with the same name");
        }
        declared.add(keyType.toString());
        indexes.stream().map(Index::declaration).sorted().forEach(declared::add);
        this.encoded = Bytes.utf8(String.join(";", declared));
        this.encodedIntact = encoded.concat(Bytes.utf8(";" + INTACT));
        this.intact = split(encodedIntact);
    }

    static String requireName(String name) {
        if (!name.matches(NAME)) {
            throw new IllegalArgumentException("the name of a table or index starts with a letter and has up to 64"
                    + " letters, digits, hyphens and underscores, unlike \"" + name + "\"");
        }
        return name;
    }

    static Bytes path(String... names) {
        return Bytes.utf8(String.join(PartType.END, names) + PartType.END);
    }

    static String lastName(Bytes path) {
        return path.toUtf8().replaceFirst("^.*#([^#]*)#$", "$1");
    }

    /** Splits a stored layout into the key type and the indexes. */
    static List<String> split(Bytes layout) {
        return List.of(layout.toUtf8().split(";", -1));
    }

    Bytes rows() {
        return rows;
    }

    /** Returns a key that follows all rows, whatever bytes a service has put into their keys. */
    Bytes afterRows() {
        return Bytes.utf8(table + (char) (PartType.END.charAt(0) + 1));
    }

    Bytes entriesOf(String index) {
        Bytes declaredPrefix = entriesByIndex.get(index);
        return declaredPrefix != null ? declaredPrefix : path(ENTRIES, table, index);
    }

    /** Returns the prefix of the keys that several rows have in a unique index. */
    Bytes duplicatesOf(String index) {
        return path(DUPLICATES, table, index);
    }

    /** Returns the prefix of the unfinished builds. The value of each is the key at which the build continues. */
    Bytes builds() {
        return path(BUILDS, table);
    }

    Bytes buildOf(String index) {
        return builds().concat(path(index));
    }

    /** Returns the key of an index's digest, or of the stored row versions if the name is empty. */
    Bytes codeOf(String index) {
        return path("_code", table, index);
    }

    /** Returns the prefix of the failed rows that an index lacks, or of all failed rows if the name is empty. */
    Bytes failuresOf(String index) {
        return index.isEmpty() ? failedRows : path(FAILURES, table, index);
    }

    Bytes failure(String index, Bytes row) {
        return failuresOf(index).concat(row.view(rows.size(), row.size()));
    }

    /** Returns the key of the row to which an index entry refers. */
    Bytes rowOf(Index<?> index, Bytes entry) {
        String parts = entry.view(entriesOf(index.name).size(), entry.size()).toUtf8();
        String[] split = parts.split(PartType.END, index.keyType.parts().size() + 1);
        return rows.concat(Bytes.utf8(split[split.length - 1]));
    }

    Bytes sweeps() {
        return path(CHECKS, table, "sweep");
    }

    Bytes sweepOf(String index) {
        return sweeps().concat(path(index));
    }

    /** Returns the key that exists if the last activation kept an index only because of a statement. */
    Bytes statementOf(String index) {
        return path(CHECKS, table, "stated", index);
    }

    /** Until a pass has checked such a statement on every row, the stored digest proves nothing about the entries. */
    boolean hasUncheckedStatement(StateView view, String index) {
        return JarBehavior.SWEPT_INDEXES.applies()
                && view.get(statementOf(index)).isPresent()
                && (!isVerified(view) || Scan.any(view, failuresOf("")));
    }

    Bytes initialType(int rowVersion) {
        return path(CHECKS, table, "type", Integer.toString(rowVersion));
    }

    /** Records the first row that contradicts an index which the activation has kept. */
    void recordMismatch(State state, String index, Bytes row) {
        Bytes first = path(CHECKS, table, MISMATCH, index);
        if (JarBehavior.SWEPT_INDEXES.applies() && state.get(first).isEmpty()) {
            state.put(first, row);
        }
    }

    /** Returns the prefixes of all entries of a table, in the order in which they are deleted. */
    static List<Bytes> prefixes(String table) {
        Stream<String> kinds = JarBehavior.BACKGROUND_TABLE_CHANGES.applies()
                ? Stream.of(ENTRIES, FAILURES, BUILDS, "_code", WRITTEN, PASSES, LAYOUTS)
                : Stream.of(ENTRIES, BUILDS, LAYOUTS);
        if (JarBehavior.SWEPT_INDEXES.applies()) {
            kinds = Stream.concat(Stream.of(CHECKS), kinds);
        }
        if (JarBehavior.RECORDED_DUPLICATES.applies()) {
            kinds = Stream.concat(Stream.of(DUPLICATES), kinds);
        }
        return Stream.concat(Stream.of(path(table)), kinds.map(kind -> path(kind, table)))
                .toList();
    }

    static boolean isDropped(Bytes layout) {
        return layout.equals(DROPPED) && JarBehavior.BACKGROUND_TABLE_CHANGES.applies();
    }

    /** Returns whether a migration is running whose activation will continue the changes of tables in the background. */
    static boolean isMigrating() {
        return JarBehavior.BACKGROUND_TABLE_CHANGES.applies()
                && CallContext.current().isMigration();
    }

    boolean isVerified(StateView view) {
        return Pass.read(view, table).filter(Pass::isFinished).isPresent();
    }

    /** Returns the stored layout, which is absent until the table is created, and fails if its key type differs. */
    Optional<List<String>> check(StateView view) {
        Optional<Bytes> found = view.get(key);
        if (found.isPresent() && isDropped(found.get())) {
            if (isMigrating() && view instanceof State state) {
                // The migration uses the name again, so it cannot wait for the timer.
                drop(state);
                return Optional.empty();
            }
            throw new Rejection("TABLE_DROPPED", "the table " + table + " was dropped. Use a table with a new name");
        }
        Optional<List<String>> stored = found.map(
                value -> value.equals(encodedIntact) ? intact : value.equals(encoded) ? declared : split(value));
        if (stored.isPresent() && !stored.get().get(0).equals(declared.get(0))) {
            throw keyChanged();
        }
        return stored;
    }

    /** Returns whether the result of {@link #check} is this layout, and states that no row has failed. */
    boolean isIntact(Optional<List<String>> stored) {
        return intact.equals(stored.orElse(null)) && JarBehavior.INTACT_TABLES.applies();
    }

    /** Follows the creation of the table, and every change of its failed rows. */
    void updateIntact(State state) {
        if (JarBehavior.INTACT_TABLES.applies()) {
            Optional<List<String>> stored = check(state);
            if (Scan.any(state, failedRows)) {
                stored.filter(parts -> parts.contains(INTACT))
                        .map(parts -> String.join(";", parts.subList(0, parts.size() - 1)))
                        .ifPresent(text -> state.put(key, Bytes.utf8(text)));
            } else if (stored.equals(Optional.of(declared))) {
                state.put(key, encodedIntact);
            }
        }
    }

    IllegalStateException keyChanged() {
        return new IllegalStateException("the rows of the table " + table + " were stored with a different key. Restore"
                + " the key, or copy the rows into a table with a new name in a migration");
    }

    void requireBuilt(StateView view, Index<?> index, boolean mayLackRows) {
        Optional<List<String>> stored = check(view);
        if (!hasEntriesOf(stored.orElse(declared), index.declaration())
                || view.get(buildOf(index.name)).isPresent()) {
            if (JarBehavior.BACKGROUND_TABLE_CHANGES.applies()) {
                throw building(view, index);
            }
            throw new IllegalStateException("the index " + index.name + " of the table " + table + " is not built yet."
                    + " List the table in the service's tables(), or call buildIndexes until it returns true");
        }
        if (!mayLackRows
                && !isIntact(stored)
                && JarBehavior.BACKGROUND_TABLE_CHANGES.applies()
                && Scan.any(view, failuresOf(index.name))) {
            throw new Rejection(
                    "INDEX_INCOMPLETE",
                    "the index " + index.name + " of the table " + table + " lacks a failed row, which the replicas"
                            + " have logged. Replace or delete that row, or activate a corrected version");
        }
    }

    Rejection building(StateView view, Index<?> index) {
        String problem = "the index " + index.name + " of the table " + table + " is not built yet";
        if (JarBehavior.WAITS_FOR_BUILDS.applies()) {
            if (isMigrating()) {
                return new Rejection(
                        ServiceCondition.BUILDING_CODE,
                        problem + ", and builds follow the migration. Read the table with rows() instead"
                                + (index.isUnique ? ", and write it through a declaration without this index" : ""));
            } else if (Pass.read(view, table).map(Pass::isFinished).orElse(true)) {
                return new Rejection(
                        "INDEX_INCOMPLETE",
                        problem + ", and no build is running. Activate a version that lists the table with this index");
            }
        }
        return new Rejection(
                ServiceCondition.BUILDING_CODE,
                problem + ". Builds follow the migration"
                        + " if the service lists the table, so retry when pbft status no longer shows it");
    }

    /** Replaces the result of {@link #check} with this layout, and starts a build for each index that differs. */
    void store(State state, Optional<List<String>> stored) {
        if (isIntact(stored) || stored.equals(Optional.of(declared))) {
            return;
        }
        // Rows that precede their table have no index entries. An operation may lack the permission to look for them.
        boolean hasRawRows = stored.isEmpty()
                && JarBehavior.WATCHED_INDEX_ENTRIES.applies()
                && isMigrating()
                && Scan.any(state, rows);
        List<String> before = stored.orElse(hasRawRows ? declared.subList(0, 1) : declared);
        Stream.concat(before.stream(), declared.stream())
                .filter(index -> !index.equals(INTACT) && before.contains(index) != declared.contains(index))
                .forEach(index -> {
                    String name = index.substring(0, index.indexOf('='));
                    // The writes to a plain index do not update the records of duplicates that a pass has yet to
                    // delete.
                    if (!hasEntriesOf(before, index)
                            || !hasEntriesOf(declared, index)
                            || (declared.contains(index)
                                    && index.endsWith(Index.UNIQUE)
                                    && Scan.any(state, duplicatesOf(name)))) {
                        startBuild(state, name);
                    }
                });
        state.put(key, encoded);
    }

    /**
     * Returns whether a layout has an index with the same entries as a declaration. Uniqueness changes no entry, but only an
     * activation can ignore it, because only the pass that follows it updates the records of duplicates.
     */
    private static boolean hasEntriesOf(List<String> layout, String index) {
        String opposite = index.endsWith(Index.UNIQUE) ? index.replace(Index.UNIQUE, "") : index + Index.UNIQUE;
        return layout.contains(index)
                || (layout.contains(opposite) && JarBehavior.KEPT_UNIQUE_INDEXES.applies() && isMigrating());
    }

    void startBuild(State state, String index) {
        state.put(buildOf(index), entriesOf(index));
    }

    /** Like {@link #startBuild}, but repeated calls write nothing. */
    void ensureBuildAtStart(State state, String index) {
        if (!state.get(buildOf(index)).equals(Optional.of(entriesOf(index)))) {
            startBuild(state, index);
        }
    }

    /** Deletes every entry of the table. */
    void drop(State state) {
        for (Bytes prefix : prefixes(table)) {
            new Scan(state, prefix, prefix).forEachRemaining(entry -> state.delete(entry.key()));
        }
    }
}
