package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The IDs of the requests that arrived on one connection, used to route their replies back to it. The oldest IDs are
 * evicted first. Thread-safe.
 */
final class RecentRequestIds {
    static final int IDS_MAX = 256;

    @GuardedBy("this")
    private final Set<Long> ids = new LinkedHashSet<>();

    synchronized void add(long number) {
        ids.remove(number);
        ids.add(number);
        if (ids.size() > IDS_MAX) {
            Iterator<Long> oldest = ids.iterator();
            oldest.next();
            oldest.remove();
        }
    }

    synchronized boolean contains(long number) {
        return ids.contains(number);
    }
}
