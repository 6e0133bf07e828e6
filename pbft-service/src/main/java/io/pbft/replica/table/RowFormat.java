package io.pbft.replica.table;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.rules.JarBehavior;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Encodes rows, and converts those of earlier row versions. A row of version n starts with n - 1 spaces, so that it
 * remains plain JSON for auditors and proofs.
 */
record RowFormat<V>(Class<V> type, Format<V> json, int version, SortedMap<Integer, Conversion<?, V>> conversions) {
    private static final int VERSION_MAX = 100;
    private static final int NESTED_RECORDS_MAX = 4;

    record Conversion<O, V>(Class<O> type, Format<O> json, Function<O, V> function) {
        V apply(Bytes stored) {
            return function.apply(json.decode(stored));
        }
    }

    RowFormat {
        if (version < 1
                || version > VERSION_MAX
                || conversions.subMap(1, version).size() < conversions.size()) {
            throw new IllegalArgumentException("a row version is 1 to " + VERSION_MAX + ", and each conversion starts"
                    + " from a lower one. Call withRowVersion before withConversion");
        }
    }

    /** Returns true only if a decoded value of this type cannot change. Collections and arrays can. */
    static boolean isImmutable(Type type, int depth) {
        if (type instanceof ParameterizedType generic) {
            return generic.getRawType() == Optional.class && isImmutable(generic.getActualTypeArguments()[0], depth);
        } else if (type instanceof Class<?> record && record.isRecord()) {
            return depth < NESTED_RECORDS_MAX
                    && Stream.of(record.getRecordComponents())
                            .allMatch(component -> isImmutable(component.getGenericType(), depth + 1));
        }
        // The format accepts no other class that is mutable.
        return type instanceof Class<?> plain && !plain.isArray() && (plain.isEnum() || !plain.isSealed());
    }

    Bytes encode(V row) {
        Bytes text = BoundedEncoding.encode(json, row, Table.ROW_BYTES_MAX);
        return version == 1 ? text : Bytes.utf8(" ".repeat(version - 1)).concat(text);
    }

    /** Returns a stored row in the current version. */
    Bytes convert(Bytes stored) {
        int found = 1;
        while (found <= stored.size() && stored.get(found - 1) == ' ') {
            found++;
        }
        if (found == version || (version == 1 && !JarBehavior.ROW_VERSIONS.applies())) {
            return stored;
        }
        Conversion<?, V> conversion = conversions.get(found);
        if (conversion == null) {
            throw new IllegalArgumentException("The table has no conversion from row version " + found + ".");
        }
        Bytes converted = encode(conversion.apply(stored));
        if (converted.size() > Table.ROW_BYTES_MAX) {
            throw new IllegalArgumentException("The converted row has more than " + Table.ROW_BYTES_MAX + " bytes.");
        }
        return converted;
    }
}
