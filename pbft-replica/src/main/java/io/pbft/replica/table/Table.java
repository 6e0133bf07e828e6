package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Rejection;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Stores records in the state, sorted by a key that each record contains. A table is an immutable declaration, so keep it in a
 * constant, and list it in the service's {@link Tables}.
 *
 * <pre>{@code
 * static final Index<Account> BY_OWNER = Index.of("owner", String.class, Account::owner);
 * static final Table<String, Account> ACCOUNTS = Table.of("accounts", Account.class, String.class, Account::id, BY_OWNER);
 *
 * ACCOUNTS.insert(state, new Account("a-1", "alice", 600));
 * Page<Account> page = ACCOUNTS.rowsBy(BY_OWNER, "alice").page(state, cursor, 50);
 * }</pre>
 *
 * <p>A write that throws has changed no row and no index, so a service may catch the exception and continue.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the rows
 */
public final class Table<K, V> {
    /** The maximum size of the encoded key of a row or an index. */
    public static final int KEY_BYTES_MAX = 1024;

    /** The maximum size of a row's JSON, and of all rows of a page. A page therefore always fits into a result. */
    public static final int ROW_BYTES_MAX = 128 << 10;

    final Layout layout;
    final List<Index<V>> indexes;
    final boolean defersBuilds;
    private final Format<V> format;
    private final KeyType keyType;
    private final Function<V, K> keyOf;

    private Table(String name, Class<V> rowType, Class<K> keyClass, Function<V, K> keyOf, List<Index<V>> indexes) {
        this.format = Format.exactJson(rowType);
        this.keyType = KeyType.of(keyClass);
        this.keyOf = keyOf;
        this.indexes = indexes;
        this.layout = new Layout(name, keyType, indexes);
        this.defersBuilds = false;
    }

    private Table(Table<K, V> table, boolean defersBuilds) {
        this.format = table.format;
        this.keyType = table.keyType;
        this.keyOf = table.keyOf;
        this.indexes = table.indexes;
        this.layout = table.layout;
        this.defersBuilds = defersBuilds;
    }

    /**
     * Declares a table.
     *
     * @param name a letter, followed by up to 63 letters, digits, hyphens and underscores
     * @param rowType a type for {@link Format#exactJson}. A later version may add optional components
     * @param keyType {@code String}, an integer type, {@code Boolean}, an enum, {@code Instant}, {@code LocalDate}, {@code
     *     UUID}, {@link Bytes}, or a record of these. Text sorts by code point, and enums by name
     * @param keyOf depends only on the row, and must never change
     */
    @SafeVarargs
    @SuppressWarnings("varargs") // List.of copies the array.
    public static <K, V> Table<K, V> of(
            String name, Class<V> rowType, Class<K> keyType, Function<V, K> keyOf, Index<V>... indexes) {
        return new Table<>(name, rowType, keyType, keyOf, List.of(indexes));
    }

    /**
     * Returns a copy for a table that is too large to check or index in an activation. The service calls {@link #buildIndexes}.
     * An activation then checks only the first rows, so rename an index whenever you change its function.
     */
    public Table<K, V> withDeferredIndexBuilds() {
        return new Table<>(this, true);
    }

    public Optional<V> get(StateView view, K key) {
        layout.check(view);
        return read(view, storedKey(key));
    }

    /** Returns a row, or throws a {@link Rejection} with the code {@code NOT_FOUND}. */
    public V require(StateView view, K key) {
        return get(view, key).orElseThrow(() -> new Rejection("NOT_FOUND", describe(key) + " does not exist"));
    }

    /** Adds and returns a row, or throws a {@link Rejection} with the code {@code ALREADY_EXISTS}. */
    public V insert(State state, V row) {
        K key = keyOf.apply(row);
        if (state.get(storedKey(key)).isPresent()) {
            throw new Rejection("ALREADY_EXISTS", describe(key) + " already exists");
        }
        return put(state, row);
    }

    /** Adds or replaces a row, and returns it. */
    public V put(State state, V row) {
        Bytes value = BoundedEncoding.encode(format, row, ROW_BYTES_MAX);
        if (value.size() > ROW_BYTES_MAX) {
            throw new IllegalArgumentException("a row of the table " + layout.table + " has at most " + ROW_BYTES_MAX
                    + " bytes of JSON, not " + BoundedEncoding.sizeOf(value));
        }
        // Later writes find the index entries through the decoded row, which a constructor may have changed.
        V decoded = format.decode(value);
        write(state, storedKey(keyOf.apply(decoded)), Optional.of(decoded), value);
        return row;
    }

    /** Replaces the row that {@link #require} finds, and returns the new row, which must have the same key. */
    public V update(State state, K key, UnaryOperator<V> change) {
        V row = change.apply(require(state, key));
        if (!storedKey(keyOf.apply(row)).equals(storedKey(key))) {
            throw new IllegalArgumentException("an update cannot change the key of " + describe(key));
        }
        return put(state, row);
    }

    /** Deletes a row, and returns it if it existed. */
    public Optional<V> delete(State state, K key) {
        Optional<V> row = get(state, key);
        row.ifPresent(found -> write(state, storedKey(key), Optional.empty(), Bytes.EMPTY));
        return row;
    }

    /** Selects the rows whose keys start with these parts, or all rows if there are none. */
    public Range<V> rows(Object... leadingParts) {
        return Range.of(this, null, layout.rows(), keyType, leadingParts);
    }

    /** Selects rows in the order of an index. The parts of the index key are followed by those of the row's key. */
    public Range<V> rowsBy(Index<V> index, Object... leadingParts) {
        if (!indexes.contains(index)) {
            throw new IllegalArgumentException(
                    "the table " + layout.table + " lacks the index " + index.name + ". Pass it to Table.of");
        }
        return Range.of(this, index, layout.entriesOf(index.name), index.keyType.followedBy(keyType), leadingParts);
    }

    /**
     * Continues to build new indexes and to delete removed ones, and returns whether all are complete. Until then, the table
     * works as usual, but reading an incomplete index fails.
     *
     * @param entriesMax the maximum number of rows and index entries to process
     */
    public boolean buildIndexes(State state, int entriesMax) {
        return new IndexBuilder<>(this, state).build(entriesMax);
    }

    /** Deletes all rows and indexes in a migration. It fails unless this declaration can read every row. */
    public void drop(State state) {
        // A migration that has copied the rows into a table with the same name would otherwise lose them.
        new Scan(state, layout.rows(), Bytes.EMPTY).forEachRemaining(stored -> decode(stored.key(), stored.value()));
        layout.drop(state);
    }

    private void write(State state, Bytes key, Optional<V> row, Bytes json) {
        Optional<List<String>> stored = layout.check(state);
        List<Bytes> before = indexes.isEmpty() ? List.of() : entries(key, read(state, key));
        List<Bytes> added = entries(key, row);
        List<Bytes> removed = new ArrayList<>(before);
        removed.removeAll(added);
        added.removeAll(before);
        // Everything that can fail precedes the row's writes. Reading an entry makes Guard check the permission for it.
        removed.forEach(state::get);
        added.forEach(state::get);
        layout.store(state, stored);
        row.ifPresentOrElse(present -> state.put(key, json), () -> state.delete(key));
        removed.forEach(state::delete);
        added.forEach(entry -> state.put(entry, Bytes.EMPTY));
    }

    private List<Bytes> entries(Bytes key, Optional<V> row) {
        List<Bytes> entries = new ArrayList<>();
        indexes.forEach(
                index -> row.flatMap(present -> entry(index, key, present)).ifPresent(entries::add));
        return entries;
    }

    /** Returns the key of a row's entry in an index, unless the index omits the row. */
    Optional<Bytes> entry(Index<V> index, Bytes key, V row) {
        Object indexKey = index.keyOf.apply(row);
        if (indexKey == null) {
            return Optional.empty();
        }
        try {
            Bytes parts =
                    index.keyType.encode(indexKey).concat(key.view(layout.rows().size(), key.size()));
            return Optional.of(layout.entriesOf(index.name).concat(parts));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    e.getMessage() + ", so the index " + index.name + " cannot contain the row " + key.toUtf8(), e);
        }
    }

    private Optional<V> read(StateView view, Bytes key) {
        return view.get(key).map(value -> decode(key, value));
    }

    V decode(Bytes key, Bytes value) {
        V row;
        try {
            row = format.decode(value);
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(
                    "cannot read the row " + key.toUtf8() + ". Add only optional components, or convert the rows in a"
                            + " migration. " + e.getMessage(),
                    e);
        }
        if (!storedKey(keyOf.apply(row)).equals(key)) {
            throw layout.keyChanged();
        }
        return row;
    }

    private Bytes storedKey(K key) {
        return layout.rows().concat(keyType.encode(key));
    }

    private String describe(K key) {
        return "the row " + storedKey(key).toUtf8();
    }
}
