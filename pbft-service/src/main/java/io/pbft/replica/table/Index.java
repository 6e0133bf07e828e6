package io.pbft.replica.table;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A second order of the rows of a {@link Table}, which maintains the index on every write. Rows with equal index keys follow
 * the order of the table. Immutable.
 *
 * @param <V> the type of the rows
 */
public final class Index<V> {
    final String name;
    final Class<?> keyClass;
    final KeyType keyType;
    final Function<V, ? extends @Nullable Object> keyOf;

    private Index(String name, Class<?> keyClass, Function<V, ? extends @Nullable Object> keyOf) {
        this.keyType = KeyType.of(keyClass);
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
        return new Index<>(name, keyType, keyOf);
    }
}
