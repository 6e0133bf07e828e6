package io.pbft.protocol.service.rules;

import java.util.Collection;
import java.util.LinkedHashSet;

/**
 * Internal. Replaces a {@code HashSet} in a jar with {@link JarBehavior#FIXED_ENVIRONMENT}. It has its own class, because the
 * original JSON format must sort a hash set of enums, which may be a copy of a library's set, but not a {@code LinkedHashSet}.
 * Jackson's class typing and Java serialization store the name of this class, so it must never change.
 */
public class InsertionOrderedHashSet<E> extends LinkedHashSet<E> {
    private static final long serialVersionUID = 1L;

    public InsertionOrderedHashSet() {}

    public InsertionOrderedHashSet(int capacity) {
        super(capacity);
    }

    public InsertionOrderedHashSet(int capacity, float loadFactor) {
        super(capacity, loadFactor);
    }

    public InsertionOrderedHashSet(Collection<? extends E> elements) {
        super(elements);
    }
}
