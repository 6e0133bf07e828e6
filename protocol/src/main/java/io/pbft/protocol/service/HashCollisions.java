package io.pbft.protocol.service;

import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.protocol.service.rules.JarBehavior;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Charges for decoded values that have equal hash codes. A hash table compares such values with each other, in quadratic time
 * and in an order that differs between replicas. This price is higher and the same everywhere, so it reaches the limit first.
 */
final class HashCollisions {
    private static final int FREE_ELEMENTS = 32;
    private static final int FREE_COLLISIONS = 8;
    private static final int DEPTH_MAX = 8;
    private static final int COMPARISON_STEPS = 64;

    private static final ClassValue<List<Field>> FIELDS = new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
            return Stream.of(type.getRecordComponents())
                    .flatMap(component -> Stream.of(type.getDeclaredFields())
                            .filter(field -> field.getName().equals(component.getName())))
                    .filter(Field::trySetAccessible)
                    .toList();
        }
    };

    private final Map<Integer, List<Object>> byHash = new HashMap<>();

    static void chargeAll(Collection<?> values) {
        if (values.size() > FREE_ELEMENTS && JarBehavior.METERED_DATA.applies()) {
            values.forEach(new HashCollisions()::charge);
        }
    }

    void charge(@Nullable Object value) {
        if (value instanceof Number || value instanceof UUID) {
            return; // These collide in ordinary data, and a HashMap sorts them.
        }
        Object key = withStableHash(value, 0);
        List<Object> earlier = byHash.computeIfAbsent(key.hashCode(), hash -> new ArrayList<>(1));
        FormatMeter.charge((long) COMPARISON_STEPS * Math.max(0, earlier.size() - FREE_COLLISIONS));
        if (!earlier.contains(key)) {
            earlier.add(key);
        }
    }

    /** Returns a copy that collides like the value, without the parts whose hash codes may differ between replicas. */
    private static Object withStableHash(@Nullable Object value, int depth) {
        FormatMeter.charge(FormatMeter.FIELD_STEPS);
        List<Object> parts = new ArrayList<>();
        if (value == null || depth > DEPTH_MAX) {
            return parts;
        } else if (value instanceof Enum<?> constant) {
            return constant.name();
        } else if (value instanceof Optional<?> optional) {
            return withStableHash(optional.orElse(null), depth);
        } else if (value instanceof List<?> list) {
            list.forEach(element -> parts.add(withStableHash(element, depth + 1)));
        } else if (value instanceof Record) {
            FIELDS.get(value.getClass()).forEach(field -> parts.add(withStableHash(read(field, value), depth + 1)));
        } else if (ExactScalar.hasValueHash(value.getClass())) {
            return value;
        }
        return parts;
    }

    private static @Nullable Object read(Field field, Object record) {
        try {
            return field.get(record);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }
}
