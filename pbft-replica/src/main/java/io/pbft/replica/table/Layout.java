package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Locates the entries of a table, and compares its declaration with the one in the state. The stored layout consists of the
 * key type and the indexes, for example {@code text,integer;owner=text}. {@code docs/reference/tables.md} specifies all entries.
 */
final class Layout {
    static final String LAYOUTS = "_table";

    final String table;
    private final Bytes key;
    private final Bytes rows;
    private final Bytes encoded;
    private final List<String> declared = new ArrayList<>();

    Layout(String table, KeyType keyType, List<? extends Index<?>> indexes) {
        this.table = requireName(table);
        this.key = path(LAYOUTS, table);
        this.rows = path(table);
        if (indexes.stream().map(index -> index.name).distinct().count() < indexes.size()) {
            throw new IllegalArgumentException("the table " + table + " has two indexes with the same name");
        }
        declared.add(keyType.toString());
        indexes.stream().map(index -> index.name + "=" + index.keyType).sorted().forEach(declared::add);
        this.encoded = Bytes.utf8(String.join(";", declared));
    }

    static String requireName(String name) {
        if (!name.matches("[a-zA-Z][a-zA-Z0-9_-]{0,63}")) {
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

    Bytes entriesOf(String index) {
        return path("_index", table, index);
    }

    /** Returns the prefix of the unfinished builds. The value of each is the key at which the build continues. */
    Bytes builds() {
        return path("_build", table);
    }

    Bytes buildOf(String index) {
        return builds().concat(path(index));
    }

    /** Returns the stored layout, which is absent until the table is created, and fails if its key type differs. */
    Optional<List<String>> check(StateView view) {
        Optional<List<String>> stored = view.get(key).map(value -> value.equals(encoded) ? declared : split(value));
        if (stored.isPresent() && !stored.get().get(0).equals(declared.get(0))) {
            throw keyChanged();
        }
        return stored;
    }

    IllegalStateException keyChanged() {
        return new IllegalStateException("the rows of the table " + table + " were stored with a different key. Restore"
                + " the key, or copy the rows into a table with a new name in a migration");
    }

    void requireBuilt(StateView view, Index<?> index) {
        if (!check(view).orElse(declared).contains(index.name + "=" + index.keyType)
                || view.get(buildOf(index.name)).isPresent()) {
            throw new IllegalStateException("the index " + index.name + " of the table " + table + " is not built yet."
                    + " List the table in the service's tables(), or call buildIndexes until it returns true");
        }
    }

    /** Replaces the result of {@link #check} with this layout, and starts a build for each index that differs. */
    void store(State state, Optional<List<String>> stored) {
        if (stored.equals(Optional.of(declared))) {
            return;
        }
        List<String> before = stored.orElse(declared);
        Stream.concat(before.stream(), declared.stream())
                .filter(index -> before.contains(index) != declared.contains(index))
                .forEach(index -> startBuild(state, index.substring(0, index.indexOf('='))));
        state.put(key, encoded);
    }

    void startBuild(State state, String index) {
        state.put(buildOf(index), entriesOf(index));
    }

    /** Deletes every entry of the table. */
    void drop(State state) {
        for (Bytes prefix : List.of(rows(), path("_index", table), builds(), key)) {
            new Scan(state, prefix, prefix).forEachRemaining(entry -> state.delete(entry.key()));
        }
    }
}
