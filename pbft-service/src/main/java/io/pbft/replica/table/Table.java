package io.pbft.replica.table;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypeSchema;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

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

    private static final int CONVERSIONS_TRIED = 8;

    /** Replaces a missing digest until the end of a migration, which therefore checks an index only once. */
    private static final Bytes CHECKED = Bytes.utf8("checked");

    final Layout layout;
    final List<Index<V>> indexes;
    final boolean defersBuilds;
    final RowFormat<V> format;
    private final Map<String, Integer> statedVersions;
    private final boolean hasImmutableRows;
    private final KeyType keyType;
    private final Function<V, K> keyOf;
    private final Map<String, Bytes> digests = new ConcurrentHashMap<>();

    private Table(String name, Class<V> rowType, Class<K> keyClass, Function<V, K> keyOf, List<Index<V>> indexes) {
        this.format = new RowFormat<>(rowType, Format.exactJson(rowType), 1, new TreeMap<>());
        this.hasImmutableRows = RowFormat.isImmutable(rowType, 0);
        this.keyType = KeyType.of(keyClass);
        this.keyOf = keyOf;
        this.indexes = indexes;
        this.layout = new Layout(name, keyType, indexes);
        this.defersBuilds = false;
        this.statedVersions = Map.of();
    }

    private Table(Table<K, V> table, RowFormat<V> format, boolean defersBuilds) {
        this(table, format, defersBuilds, table.statedVersions);
    }

    private Table(Table<K, V> table, RowFormat<V> format, boolean defersBuilds, Map<String, Integer> statedVersions) {
        this.statedVersions = statedVersions;
        this.format = format;
        this.hasImmutableRows = table.hasImmutableRows;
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
     * An activation then checks only the first rows, so rename an index whenever you change its function. It has no
     * effect in a jar that is activated at feature level 5, whose indexes pbft builds in the background.
     *
     * @deprecated Activate a pinned jar at feature level 5 that lists the table in its {@code tables()}.
     */
    @Deprecated(since = "0.7.0")
    public Table<K, V> withDeferredIndexBuilds() {
        return new Table<>(this, format, true);
    }

    /**
     * Returns a copy whose rows have this version, from 1 (the default) to 100. Raise it for a change that needs a {@linkplain
     * #withConversion conversion}, and keep it in all later versions of the service. A jar needs feature level 5.
     */
    public Table<K, V> withRowVersion(int version) {
        return new Table<>(
                this, new RowFormat<>(format.type(), format.json(), version, format.conversions()), defersBuilds);
    }

    /**
     * Returns a copy that converts the rows of an earlier {@linkplain #withRowVersion row version} when it reads them. For a
     * pinned jar, pbft also rewrites these rows in the background, and rebuilds the indexes.
     *
     * @param conversion depends only on the old row, and keeps its key
     */
    public <O> Table<K, V> withConversion(int oldVersion, Class<O> oldType, Function<O, V> conversion) {
        SortedMap<Integer, RowFormat.Conversion<?, V>> all = new TreeMap<>(format.conversions());
        all.put(oldVersion, new RowFormat.Conversion<>(oldType, Format.exactJson(oldType), conversion));
        return new Table<>(this, new RowFormat<>(format.type(), format.json(), format.version(), all), defersBuilds);
    }

    /**
     * Returns a copy that states that every row has the same key in this index as in an earlier version of the service. The
     * activation that replaces this version then keeps the index readable, even if the function has changed or the rows are
     * converted. Later activations ignore the statement. A jar needs feature level 6.
     *
     * <p>If the statement is false, queries can omit rows until the background check finds one, so run {@code pbft service
     * try} first.
     *
     * @param version the version of the replaced jar, which is not a row version
     */
    public Table<K, V> withIndexKeysOfVersion(int version, Index<V> index) {
        if (version < 1 || !indexes.contains(index)) {
            throw new IllegalArgumentException("withIndexKeysOfVersion needs a version of at least 1, and an index that"
                    + " was passed to Table.of for the table " + layout.table);
        }
        Map<String, Integer> all = new TreeMap<>(statedVersions);
        all.put(index.name, version);
        return new Table<>(this, format, defersBuilds, all);
    }

    /** Returns the argument of {@link #withIndexKeysOfVersion}, or 0 without a statement. */
    int statedVersion(Index<?> index) {
        return statedVersions.getOrDefault(index.name, 0);
    }

    public Optional<V> get(StateView view, K key) {
        RecentReads recent = RecentReads.of(view);
        Optional<List<String>> stored = recent.checkLayout(layout, view);
        Bytes storedKey = storedKey(key);
        RecentReads.Read<V> known = recent.find(this, storedKey);
        if (known != null) {
            return known.row().isPresent() ? known.row() : known.value().map(json -> decode(storedKey, json));
        }
        Optional<Bytes> value = view.get(storedKey);
        Optional<V> row = value.map(json -> decode(storedKey, json));
        recent.add(new RecentReads.Read<>(this, stored, storedKey, value, hasImmutableRows ? row : Optional.empty()));
        return row;
    }

    /** Returns a row, or throws a {@link Rejection} with the code {@code NOT_FOUND}. */
    public V require(StateView view, K key) {
        return get(view, key).orElseThrow(() -> new Rejection("NOT_FOUND", describe(key) + " does not exist"));
    }

    /** Adds and returns a row, or throws a {@link Rejection} with the code {@code ALREADY_EXISTS}. */
    public V insert(State state, V row) {
        K key = keyOf.apply(row);
        // The rows of a dropped table do not count.
        if (state.get(storedKey(key)).isPresent()
                && (!JarBehavior.BACKGROUND_TABLE_CHANGES.applies()
                        || layout.check(TableAccess.of(state, layout)).isPresent())) {
            throw new Rejection("ALREADY_EXISTS", describe(key) + " already exists");
        }
        return put(state, row);
    }

    /** Adds or replaces a row, and returns it. A {@linkplain Index#unique unique index} may reject it. */
    public V put(State state, V row) {
        Bytes value = format.encode(row);
        if (value.size() > ROW_BYTES_MAX) {
            throw new IllegalArgumentException("a row of the table " + layout.table + " has at most " + ROW_BYTES_MAX
                    + " bytes of JSON, not " + BoundedEncoding.sizeOf(value));
        }
        // Later writes find the index entries through the decoded row, which a constructor may have changed.
        V decoded = format.json().decode(value);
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

    /** Deletes a row, and returns it if it existed. From feature level 5 on, it deletes an unreadable row and returns empty. */
    public Optional<V> delete(State state, K key) {
        if (JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()) {
            return replace(state, storedKey(key), Optional.empty(), Bytes.EMPTY);
        }
        Optional<V> row = get(state, key);
        row.ifPresent(found -> write(state, storedKey(key), Optional.empty(), Bytes.EMPTY));
        return row;
    }

    /** Selects the rows whose keys start with these parts, or all rows if there are none. */
    public Range<V> rows(Object... leadingParts) {
        return Range.of(this, null, layout.rows(), keyType, leadingParts);
    }

    /**
     * Selects rows in the order of an index. The parts of the index key are followed by those of the row's key. A client with
     * prefixes can read the range only if they cover the table, or the leading parts when these are read as a row's key.
     */
    public Range<V> rowsBy(Index<V> index, Object... leadingParts) {
        if (!indexes.contains(index)) {
            throw new IllegalArgumentException(
                    "the table " + layout.table + " lacks the index " + index.name + ". Pass it to Table.of");
        }
        return Range.of(this, index, layout.entriesOf(index.name), index.keyType.followedBy(keyType), leadingParts);
    }

    /**
     * Continues to build new indexes and to delete removed ones, and returns whether all are complete. Until then, the table
     * works as usual, but reading an incomplete index fails. A jar of feature level 5 need not call this method.
     *
     * @param entriesMax the maximum number of rows and index entries to process
     * @deprecated Activate a pinned jar at feature level 5, whose indexes pbft builds in the background.
     */
    @Deprecated(since = "0.7.0")
    public boolean buildIndexes(State state, int entriesMax) {
        return build(TableAccess.of(state, layout), entriesMax);
    }

    private boolean build(State state, int entriesMax) {
        Optional<Pass> running =
                JarBehavior.BACKGROUND_TABLE_CHANGES.applies() && !Layout.isMigrating() && entriesMax > 0
                        ? layout.check(state).flatMap(stored -> Pass.read(state, layout.table))
                        : Optional.empty();
        if (running.isEmpty() || running.get().isFinished()) {
            return new IndexBuilder<>(this, state).build(entriesMax);
        }
        new BuildStep<>(this, state).run(running.get(), entriesMax).store(state, layout.table);
        return !Scan.any(state, layout.builds());
    }

    /**
     * Deletes all rows and indexes in a migration. It fails unless this declaration can read the rows. From feature level 5
     * on, it reads only the first rows and continues in the background, unless the migration has put rows into the table.
     */
    public void drop(State state) {
        if (Layout.isMigrating()
                && !state.timers().equals(ServiceTimers.UNAVAILABLE)
                && state.get(Layout.path(Layout.WRITTEN, layout.table)).isEmpty()) {
            checkFirstRows(state);
            state.put(Layout.path(Layout.LAYOUTS, layout.table), Layout.DROPPED);
            state.delete(Layout.path(Layout.PASSES, layout.table));
            if (!BuildStep.drop(state, layout.table)) {
                TableChanges.schedule(state, "");
            }
            return;
        }
        // A migration that has copied the rows into a table with the same name would otherwise lose them.
        new Scan(state, layout.rows(), Bytes.EMPTY).forEachRemaining(stored -> decode(stored.key(), stored.value()));
        layout.drop(TableAccess.of(state, layout));
    }

    /** Fails if this declaration does not fit the stored rows. It skips the rows that have already failed. */
    void checkFirstRows(StateView view) {
        if (TableChanges.hasRows(view, layout.table)) {
            for (Entry row : BuildStep.read(view, layout.rows(), Bytes.EMPTY, IndexBuilder.SAMPLE_ROWS)) {
                if (view.get(layout.failure("", row.key())).isEmpty()) {
                    decode(row.key(), row.value());
                }
            }
        }
    }

    /** Fails if none of the first rows can be converted, because a raised row version cannot be undone. */
    void checkConversion(StateView view) {
        List<Entry> first = view.scan(layout.rows(), Bytes.EMPTY, CONVERSIONS_TRIED);
        for (Entry row : first.subList(1, first.size())) {
            if (!Attempt.of(() -> Optional.of(decode(row.key(), row.value()))).failed()) {
                return;
            }
        }
        decode(first.get(0).key(), first.get(0).value());
    }

    List<Bytes> check(Entry row) {
        return entries(row.key(), Optional.of(decode(row.key(), row.value())));
    }

    Bytes digest(Index<?> index) {
        // The class path can supply the same table to jars of different feature levels.
        Bytes code = digests.computeIfAbsent(
                index.name + PartType.END + CallContext.current().level(),
                unused -> CallContext.current()
                        .indexDigest(
                                index.name, index.keyOf.getClass(), index.keyClass, format.type(), format.version()));
        // The same bytecode can compute different keys in the fixed environment.
        return code.isEmpty() || !JarBehavior.FIXED_ENVIRONMENT.applies() ? code : code.concat(Bytes.utf8(":fixed"));
    }

    /** Records the row versions and the index functions, which the next activation compares with its own. */
    void storeCode(State state, Collection<Integer> versions) {
        String text = versions.stream().map(String::valueOf).collect(Collectors.joining(","));
        state.put(layout.codeOf(""), Bytes.utf8(text));
        indexes.forEach(index -> state.put(layout.codeOf(index.name), digest(index)));
    }

    /** @param mayLackRows accepts an index that lacks failed rows */
    void requireBuilt(StateView view, Index<V> index, boolean mayLackRows) {
        layout.requireBuilt(view, index, mayLackRows);
        if (!Layout.isMigrating()) {
            return;
        }
        // A migration runs before the activation starts the builds. Without a digest, only the rows reveal a change.
        Bytes stored = view.get(layout.codeOf(index.name)).orElse(Bytes.EMPTY);
        if (stored.isEmpty()) {
            new Scan(view, layout.rows(), Bytes.EMPTY).forEachRemaining(row -> {
                Optional<Bytes> entry = entry(index, row.key(), decode(row.key(), row.value()));
                if (entry.isPresent() && view.get(entry.get()).isEmpty()) {
                    throw layout.building(view, index);
                }
            });
            if (view instanceof State state) {
                state.put(layout.codeOf(index.name), CHECKED);
            }
        } else if (!stored.equals(CHECKED)
                && (!stored.equals(digest(index)) || layout.hasUncheckedStatement(view, index.name))) {
            throw layout.building(view, index);
        }
    }

    /** Writes for a jar of feature level 5, even if the service's code fails for the old row. Returns that row. */
    private Optional<V> replace(State guarded, Bytes key, Optional<V> row, Bytes json) {
        State state = TableAccess.of(guarded, layout);
        RecentReads recent = RecentReads.of(guarded);
        Optional<List<String>> stored = recent.checkLayout(layout, guarded);
        RecentReads.Read<V> known = recent.find(this, key);
        Optional<Bytes> value = known != null ? known.value() : state.get(key);
        if (value.isEmpty() && row.isEmpty()) {
            return Optional.empty();
        }
        Optional<V> old = known != null ? known.row() : Optional.empty();
        if (old.isEmpty() && value.isPresent() && (row.isEmpty() || !indexes.isEmpty())) {
            old = Attempt.of(() -> Optional.of(decode(key, value.get()))).value();
        }
        List<Bytes> removed = knownEntries(key, old);
        boolean isIntact = layout.isIntact(stored);
        List<Bytes> added = entries(key, row);
        removed.addAll(new UniqueKeys<>(this, state).check(key, removed, added, isIntact));
        List<Bytes> kept = new ArrayList<>(removed);
        kept.retainAll(added);
        removed.removeAll(kept);
        boolean hasFailed = value.isPresent()
                && !isIntact
                && state.get(layout.failure("", key)).isPresent();
        if (hasFailed) {
            removed.add(layout.failure("", key));
            indexes.forEach(index -> removed.add(layout.failure(index.name, key)));
        } else {
            added.removeAll(kept);
        }
        if (row.isPresent() && Layout.isMigrating()) {
            Bytes written = Layout.path(Layout.WRITTEN, layout.table);
            state.get(written).ifPresentOrElse(found -> {}, () -> added.add(written));
            TableChanges.ANNOUNCED_ROW.set(key);
        }
        if (stored.isEmpty()) {
            // The jar of a genesis has no activation.
            storeCode(state, List.of(format.version()));
            storeInitialType(state);
        }
        if (JarBehavior.TABLE_BACKLOG.applies() && (value.isEmpty() || !added.isEmpty())) {
            long keyBytes = (2L + indexes.size()) * key.size()
                    + added.stream().mapToLong(Bytes::size).sum();
            new Backlog(state, layout.table).addRow(keyBytes + json.size());
        }
        TableChanges.MAINTAINED.set(indexes);
        try {
            commit(state, stored, key, row.map(present -> json), removed, added);
        } finally {
            TableChanges.MAINTAINED.set(List.of());
        }
        if (hasFailed || stored.isEmpty()) {
            layout.updateIntact(state);
        }
        return old;
    }

    /** Returns the entries of a stored row, without those for which the service's code fails. */
    private List<Bytes> knownEntries(Bytes key, Optional<V> row) {
        List<Bytes> entries = new ArrayList<>();
        for (int i = 0; row.isPresent() && i < indexes.size(); i++) {
            Index<V> index = indexes.get(i);
            Attempt<Bytes> entry = Attempt.of(() -> entry(index, key, row.get()));
            entry.value().ifPresent(entries::add);
            if (entry.exceededLimit()) {
                break;
            }
        }
        return entries;
    }

    private void storeInitialType(State state) {
        if (JarBehavior.INITIAL_ROW_TYPES.applies()) {
            Bytes type = Format.exactJson(TypeSchema.class).encode(TypeSchema.of(format.type()));
            if (type.size() <= ROW_BYTES_MAX) {
                state.put(layout.initialType(format.version()), type);
            }
        }
    }

    private void write(State state, Bytes key, Optional<V> row, Bytes json) {
        if (JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()) {
            replace(state, key, row, json);
            return;
        }
        Optional<List<String>> stored = layout.check(state);
        List<Bytes> before =
                indexes.isEmpty() ? List.of() : entries(key, state.get(key).map(old -> decode(key, old)));
        List<Bytes> added = entries(key, row);
        List<Bytes> removed = new ArrayList<>(before);
        removed.addAll(new UniqueKeys<>(this, state).check(key, before, added, false));
        removed.removeAll(added);
        added.removeAll(before);
        commit(state, stored, key, row.map(present -> json), removed, added);
    }

    private void commit(
            State state,
            Optional<List<String>> stored,
            Bytes key,
            Optional<Bytes> row,
            List<Bytes> removed,
            List<Bytes> added) {
        // Everything that can fail precedes the row's writes. Reading an entry makes Guard check the permission for it.
        removed.forEach(state::get);
        added.forEach(state::get);
        layout.store(state, stored);
        row.ifPresentOrElse(json -> state.put(key, json), () -> state.delete(key));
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

    Bytes convert(Bytes key, Bytes value) {
        try {
            return format.convert(value);
        } catch (RuntimeException e) {
            throw unreadable(key, e);
        }
    }

    private static Rejection unreadable(Bytes key, RuntimeException cause) {
        Rejection rejection = new Rejection(
                "ROW_UNREADABLE",
                "cannot read the row " + key.toUtf8() + ". Replace or delete it, or correct its type or conversion. "
                        + Attempt.describe(cause));
        rejection.initCause(cause);
        return rejection;
    }

    V decode(Bytes key, Bytes stored) {
        Bytes value = convert(key, stored);
        V row;
        try {
            row = format.json().decode(value);
        } catch (IllegalArgumentException e) {
            if (JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()) {
                throw unreadable(key, e);
            }
            throw new IllegalStateException(
                    "cannot read the row " + key.toUtf8() + ". Add only optional components, or convert the rows in a"
                            + " migration. " + e.getMessage(),
                    e);
        }
        if (!storedKey(keyOf.apply(row)).equals(key)) {
            throw JarBehavior.TOLERATES_UNREADABLE_ROWS.applies()
                    ? unreadable(key, layout.keyChanged())
                    : layout.keyChanged();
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
