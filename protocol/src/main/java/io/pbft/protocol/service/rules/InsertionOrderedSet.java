package io.pbft.protocol.service.rules;

import java.io.Serializable;
import java.util.AbstractSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Internal. Replaces the result of {@code Set.of} in a jar with {@link JarBehavior#FIXED_ENVIRONMENT}. It has its own class,
 * because the original JSON format recognizes the sets to sort by their class.
 * Jackson's class typing and Java serialization store the name of this class, so it must never change.
 */
public final class InsertionOrderedSet<E> extends AbstractSet<E> implements Serializable {
    private static final long serialVersionUID = 1L;

    private final Set<E> elements;

    public InsertionOrderedSet(Collection<E> elements) {
        this.elements = Collections.unmodifiableSet(new LinkedHashSet<>(List.copyOf(elements)));
    }

    @Override
    public Iterator<E> iterator() {
        return elements.iterator();
    }

    @Override
    public int size() {
        return elements.size();
    }

    @Override
    public boolean contains(Object element) {
        return elements.contains(Objects.requireNonNull(element));
    }
}
