package io.pbft.replica.table;

import java.util.Locale;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A second order of the rows of a {@link Table}, which maintains the index on every write. Rows with equal index keys follow
 * the order of the table. Immutable.
 *
 * @param <V> the type of the rows
 */
public final class Index<V> {
    /** Ends the declaration of a unique index. */
    static final String UNIQUE = ":unique";

    private static final String DUPLICATE = "DUPLICATE_";

    /** The code of a rejection has at most 64 characters. */
    private static final int UNIQUE_NAME_MAX = 64 - DUPLICATE.length();

    final String name;
    final Class<?> keyClass;
    final KeyType keyType;
    final Function<V, ? extends @Nullable Object> keyOf;
    final boolean isUnique;
    private final boolean isDescending;

    private Index(
            String name,
            Class<?> keyClass,
            Function<V, ? extends @Nullable Object> keyOf,
            boolean isUnique,
            boolean isDescending) {
        this.isUnique = isUnique;
        this.isDescending = isDescending;
        this.keyType = isDescending ? KeyType.of(keyClass).reversed() : KeyType.of(keyClass);
        this.keyClass = keyClass;
        this.name = Layout.requireName(name);
        this.keyOf = keyOf;
    }

    /**
     * Declares an index for {@link Table#of}, whose rules for names and keys apply.
     *
     * @param name identifies the stored entries
     * @param keyOf depends only on the row, and returns null to omit the row from the index. Write the name as a
     *     literal and the function as a lambda or method reference in this call, or every activation rebuilds the index
     */
    public static <K, V> Index<V> of(String name, Class<K> keyType, Function<V, @Nullable K> keyOf) {
        return new Index<>(name, keyType, keyOf, false, false);
    }

    /**
     * Returns a copy that rejects a write if a different row has the same key. The code names the index, for example {@code
     * DUPLICATE_SERIAL_NUMBER} for {@code serial-number}. Any number of rows may be omitted from the index. A jar needs feature
     * level 7.
     *
     * <p>Until a build of the index ends, every write that adds or changes a key fails. For a table with many rows, therefore
     * add a plain index in one version, and make it unique in the next. From feature level 8 on, that needs no second build.
     */
    public Index<V> unique() {
        if (name.length() > UNIQUE_NAME_MAX) {
            throw new IllegalArgumentException("the name of a unique index has at most " + UNIQUE_NAME_MAX
                    + " characters, because it is part of a code. Shorten " + name);
        }
        return new Index<>(name, keyClass, keyOf, true, isDescending);
    }

    /**
     * Returns a copy that lists the highest key first, in all parts of the key. The bounds of a {@link Range} follow that
     * order, so {@code from} takes the highest key. A jar needs feature level 7.
     */
    public Index<V> descending() {
        return new Index<>(name, keyClass, keyOf, isUnique, true);
    }

    String duplicateCode() {
        return DUPLICATE + name.toUpperCase(Locale.ROOT).replace('-', '_');
    }

    /** Returns this index's part of the stored layout. */
    String declaration() {
        return name + "=" + keyType + (isDescending ? ":descending" : "") + (isUnique ? UNIQUE : "");
    }
}
