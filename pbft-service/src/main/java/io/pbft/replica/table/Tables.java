package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/** All tables of one version of a service; see {@code ServiceProvider.tables}. Immutable. */
public final class Tables {
    final List<Table<?, ?>> tables;
    private final List<String> names;

    private Tables(List<Table<?, ?>> tables) {
        this.tables = tables;
        this.names = tables.stream().map(table -> table.layout.table).toList();
        if (names.stream().distinct().count() < names.size()) {
            throw new IllegalArgumentException("two of the tables " + names + " have the same name");
        }
    }

    public static Tables of(Table<?, ?>... tables) {
        return new Tables(List.of(tables));
    }

    /**
     * Checks the stored tables against this version, builds new and changed indexes, and deletes removed ones. With {@code
     * Releases}, call it in each migration. A pinned jar need not call it, because its activation updates the tables.
     * It does nothing if there are no tables, because the clients of such a service may have chosen any keys.
     *
     * @throws IllegalStateException if this version has changed a key, cannot read the rows, or omits a table that has rows
     */
    public void migrate(State state) {
        if (tables.isEmpty()) {
            return;
        }
        requireAllListed(state);
        tables.forEach(table -> new IndexBuilder<>(table, state).activate());
    }

    /** Internal. Returns the table to which a row's key, or the key of an entry such as {@code _index#NAME#}, belongs. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Optional<String> nameOf(Bytes key) {
        String row = key.toUtf8().replaceFirst("^_[a-z]+#", "");
        return names.stream()
                .filter(name -> row.startsWith(name + PartType.END))
                .findFirst();
    }

    void requireAllListed(State state) {
        new Scan(state, Layout.path(Layout.LAYOUTS), Bytes.EMPTY).forEachRemaining(stored -> {
            String name = Layout.lastName(stored.key());
            if (!names.contains(name) && !Layout.isDropped(stored.value()) && Scan.any(state, Layout.path(name))) {
                throw new IllegalStateException("the table " + name + " has rows, but the new version omits it. List it"
                        + " in the service's tables(), or drop it in a migration");
            }
        });
    }
}
