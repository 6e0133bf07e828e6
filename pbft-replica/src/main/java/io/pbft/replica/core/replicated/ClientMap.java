package io.pbft.replica.core.replicated;

import java.util.AbstractCollection;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Maps client IDs to values, and iterates in the order of the IDs. A request needs a dozen lookups by client, and each
 * would miss the CPU cache several times in a search tree. IDs are small, so this map indexes arrays instead. It
 * allocates them in pages, because the IDs of administrators are far above those of most clients. Not thread-safe.
 */
public final class ClientMap<V> {
    /** The result of {@link #ceilingId} if there is no such ID. */
    public static final int NONE = -1;

    private static final int PAGE_SIZE = 256;

    private final List<@Nullable Object @Nullable []> pages = new ArrayList<>();
    private final BitSet ids = new BitSet();
    private int size;

    /** Returns the value for an ID, or null. The ID may be any number, such as an unchecked field of a message. */
    @SuppressWarnings("unchecked") // Only put stores values.
    public @Nullable V get(int id) {
        @Nullable Object[] page = id < 0 || id / PAGE_SIZE >= pages.size() ? null : pages.get(id / PAGE_SIZE);
        return page == null ? null : (V) page[id % PAGE_SIZE];
    }

    /** Sets the value for a valid client ID, and returns the previous value or null. */
    public @Nullable V put(int id, V value) {
        V before = get(id);
        ids.set(id);
        pageOf(id)[id % PAGE_SIZE] = value;
        size += before == null ? 1 : 0;
        return before;
    }

    private @Nullable Object[] pageOf(int id) {
        int index = id / PAGE_SIZE;
        if (index >= pages.size()) {
            pages.addAll(Collections.nCopies(index + 1 - pages.size(), null));
        }
        @Nullable Object[] page = pages.get(index);
        if (page == null) {
            page = new Object[PAGE_SIZE];
            pages.set(index, page);
        }
        return page;
    }

    public V getOrCreate(int id, Supplier<V> factory) {
        V value = get(id);
        if (value == null) {
            value = factory.get();
            put(id, value);
        }
        return value;
    }

    public void remove(int id) {
        if (get(id) != null) {
            pageOf(id)[id % PAGE_SIZE] = null;
            ids.clear(id);
            size--;
        }
    }

    public void clear() {
        pages.clear();
        ids.clear();
        size = 0;
    }

    public int size() {
        return size;
    }

    /** Returns the lowest ID with a value that is at least {@code id}, or {@link #NONE}. */
    public int ceilingId(int id) {
        return ids.nextSetBit(Math.max(0, id));
    }

    /** Returns a read-only view of the values in the order of their IDs. */
    public Collection<V> values() {
        return valuesFrom(0);
    }

    /** Works like {@link #values}, but starts at {@code firstId}. */
    public Collection<V> valuesFrom(int firstId) {
        return new AbstractCollection<>() {
            @Override
            public Iterator<V> iterator() {
                return new ValueIterator(firstId);
            }

            @Override
            public int size() {
                return size - ids.get(0, Math.max(0, firstId)).cardinality();
            }
        };
    }

    private final class ValueIterator implements Iterator<V> {
        private int nextId;

        ValueIterator(int firstId) {
            nextId = ceilingId(firstId);
        }

        @Override
        public boolean hasNext() {
            return nextId != NONE;
        }

        @Override
        public V next() {
            V value = get(nextId);
            if (value == null) {
                throw new NoSuchElementException();
            }
            nextId = ceilingId(nextId + 1);
            return value;
        }
    }
}
