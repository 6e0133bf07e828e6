package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The IDs of the requests that arrived on one connection, used to route their replies back to it. The oldest IDs are
 * evicted first. Thread-safe.
 */
final class AskedQuestions {
    static final int REMEMBERED = 256;

    @GuardedBy("this")
    private final Set<Long> numbers = new LinkedHashSet<>();

    synchronized void add(long number) {
        numbers.remove(number);
        numbers.add(number);
        if (numbers.size() > REMEMBERED) {
            Iterator<Long> oldest = numbers.iterator();
            oldest.next();
            oldest.remove();
        }
    }

    synchronized boolean has(long number) {
        return numbers.contains(number);
    }
}
