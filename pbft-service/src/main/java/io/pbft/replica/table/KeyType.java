package io.pbft.replica.table;

import io.pbft.crypto.Bytes;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sequence of parts in a key. A record contributes the parts of its components, in the order of their declaration.
 *
 * @param descending the number of leading parts that sort in descending order
 */
record KeyType(List<PartType> parts, int descending) {
    private static final int DEPTH_MAX = 8;

    private static final ClassValue<List<Method>> ACCESSORS = new ClassValue<>() {
        @Override
        protected List<Method> computeValue(Class<?> type) {
            List<Method> accessors = Stream.of(type.getRecordComponents())
                    .map(RecordComponent::getAccessor)
                    .toList();
            accessors.forEach(Method::trySetAccessible);
            return accessors;
        }
    };

    static KeyType of(Class<?> type) {
        return new KeyType(partsOf(type, 0).toList(), 0);
    }

    private static Stream<PartType> partsOf(Class<?> type, int depth) {
        if (type.isRecord() && depth < DEPTH_MAX) {
            return ACCESSORS.get(type).stream().flatMap(accessor -> partsOf(accessor.getReturnType(), depth + 1));
        }
        return Stream.of(PartType.of(type)
                .orElseThrow(() -> new IllegalArgumentException("a key cannot contain the type " + type.getSimpleName()
                        + ". Use String, an integer type, boolean, an enum, Instant, LocalDate, UUID, Bytes,"
                        + " or a record of these")));
    }

    /** Parses the result of {@link #toString}. */
    static KeyType parse(String text) {
        return new KeyType(
                Stream.of(text.toUpperCase(Locale.ROOT).split(",", -1))
                        .filter(name -> !name.isEmpty())
                        .map(PartType::valueOf)
                        .toList(),
                0);
    }

    KeyType reversed() {
        return new KeyType(parts, parts.size());
    }

    /** Returns the parts that remain after the given leading ones. */
    KeyType after(Object... leading) {
        int count = flatten(leading).size();
        return new KeyType(parts.subList(count, parts.size()), Math.max(0, descending - count));
    }

    /** @param other has only ascending parts */
    KeyType followedBy(KeyType other) {
        return new KeyType(Stream.concat(parts.stream(), other.parts.stream()).toList(), descending);
    }

    /** Encodes all parts or only the leading ones. The result is a prefix of exactly the keys that start with those parts. */
    Bytes encode(@Nullable Object... leading) {
        boolean isFlat = leading.length == 1 && leading[0] != null && !(leading[0] instanceof Record);
        List<Object> values = isFlat ? List.of(leading[0]) : flatten(leading);
        Bytes key = Bytes.EMPTY;
        for (int i = 0; i < values.size(); i++) {
            if (i == parts.size() || !parts.get(i).accepts(values.get(i).getClass())) {
                // The name of the value's class may differ between JDKs.
                throw new IllegalArgumentException(
                        "the value for part " + (i + 1) + " does not fit a key with the parts [" + this + "]");
            }
            Bytes ascending = parts.get(i).encode(values.get(i));
            Bytes part = i < descending ? PartType.reverse(ascending) : ascending;
            key = i == 0 ? part : key.concat(part);
        }
        return withinLimit(key);
    }

    static Bytes withinLimit(Bytes encoded) {
        if (encoded.size() > Table.KEY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a key of a table or index has at most " + Table.KEY_BYTES_MAX + " bytes, not " + encoded.size());
        }
        return encoded;
    }

    private static List<Object> flatten(@Nullable Object... values) {
        List<Object> flat = new ArrayList<>(values.length);
        for (Object value : values) {
            if (value == null) {
                throw new IllegalArgumentException("a key cannot contain null");
            } else if (value instanceof Record) {
                ACCESSORS.get(value.getClass()).forEach(accessor -> flat.addAll(flatten(read(accessor, value))));
            } else {
                flat.add(value);
            }
        }
        return flat;
    }

    private static @Nullable Object read(Method accessor, Object record) {
        try {
            return accessor.invoke(record);
        } catch (InvocationTargetException | IllegalAccessException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof RuntimeException own
                    ? own
                    : new IllegalStateException("cannot read a key. Make its record public, and export its package", e);
        }
    }

    @Override
    public String toString() {
        return parts.stream().map(part -> part.name().toLowerCase(Locale.ROOT)).collect(Collectors.joining(","));
    }
}
