package io.pbft.replica.host.environment;

import io.pbft.protocol.service.rules.InsertionOrderedHashSet;
import io.pbft.protocol.service.rules.InsertionOrderedSet;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.stream.Collector;
import java.util.stream.Collectors;

/**
 * Creates the collections of a jar, which iterate in insertion order. Only rewritten classes call these methods. The JDK
 * still rejects nulls and duplicates, so that the failed result is the same as without the substitution.
 */
public final class FixedCollections {
    private FixedCollections() {}

    public static <E> Set<E> setOf(E[] elements) {
        Set<E> set = copyOf(Arrays.asList(elements));
        return set.size() == elements.length ? set : Set.of(elements);
    }

    public static <E> Set<E> copyOf(Collection<E> elements) {
        return elements instanceof InsertionOrderedSet<E> same ? same : new InsertionOrderedSet<>(elements);
    }

    public static Map<?, ?> mapOf(Object[] pairs) {
        Map.Entry<?, ?>[] entries = new Map.Entry<?, ?>[pairs.length / 2];
        Arrays.setAll(entries, i -> Map.entry(pairs[2 * i], pairs[2 * i + 1]));
        return ofEntries(entries);
    }

    public static Map<?, ?> ofEntries(Map.Entry<?, ?>[] entries) {
        Map<Object, Object> map = new LinkedHashMap<>();
        for (Map.Entry<?, ?> entry : entries) {
            map.put(Objects.requireNonNull(entry.getKey()), Objects.requireNonNull(entry.getValue()));
        }
        return map.size() == entries.length ? Collections.unmodifiableMap(map) : Map.ofEntries(entries);
    }

    public static Map<?, ?> copyOf(Map<?, ?> map) {
        return ofEntries(map.entrySet().toArray(new Map.Entry<?, ?>[0]));
    }

    @SuppressWarnings("NonApiType")
    public static HashMap<?, ?> newHashMap(int size) {
        return new LinkedHashMap<>(size);
    }

    @SuppressWarnings("NonApiType")
    public static HashSet<?> newHashSet(int size) {
        return new InsertionOrderedHashSet<>(size);
    }

    public static <T> Collector<T, ?, Set<T>> toSet() {
        return Collectors.toCollection(InsertionOrderedHashSet::new);
    }

    @SuppressWarnings("unchecked") // The JDK's collector has no finisher, so it accumulates into a Map.
    public static <T, K, V> Collector<T, ?, Map<K, V>> toMap(Function<T, K> key, Function<T, V> value) {
        var original = (Collector<T, Map<K, V>, Map<K, V>>) Collectors.<T, K, V>toMap(key, value);
        return Collector.of(LinkedHashMap::new, original.accumulator(), original.combiner());
    }

    public static <T, K, V> Collector<T, ?, Map<K, V>> toMap(
            Function<T, K> key, Function<T, V> value, BinaryOperator<V> merge) {
        return Collectors.toMap(key, value, merge, LinkedHashMap::new);
    }

    public static <T, K> Collector<T, ?, ?> groupingBy(Function<T, K> key) {
        return groupingBy(key, Collectors.toList());
    }

    public static <T, K, V> Collector<T, ?, Map<K, V>> groupingBy(Function<T, K> key, Collector<T, ?, V> group) {
        return Collectors.groupingBy(key, LinkedHashMap::new, group);
    }

    public static <T> Collector<T, ?, Set<T>> toUnmodifiableSet() {
        return Collectors.collectingAndThen(FixedCollections.<T>toSet(), InsertionOrderedSet::new);
    }

    public static <T, K, V> Collector<T, ?, Map<?, ?>> toUnmodifiableMap(Function<T, K> key, Function<T, V> value) {
        return Collectors.collectingAndThen(toMap(key, value), FixedCollections::copyOf);
    }

    public static <T, K, V> Collector<T, ?, Map<?, ?>> toUnmodifiableMap(
            Function<T, K> key, Function<T, V> value, BinaryOperator<V> merge) {
        return Collectors.collectingAndThen(toMap(key, value, merge), FixedCollections::copyOf);
    }
}
