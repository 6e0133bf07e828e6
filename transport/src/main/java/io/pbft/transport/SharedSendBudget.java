package io.pbft.transport;

import java.util.Comparator;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A memory budget shared by the bulk lanes of many connections. If it is exhausted, the longest lane drops its oldest
 * frame. Any number of peers that do not read therefore lose only their own frames (longest queue drop: Wei, Coyle and
 * Hsiao, GLOBECOM '91).
 *
 * <p>Thread-safe. Lanes that add concurrently may each exceed the budget by one frame.
 */
final class SharedSendBudget {
    private final long bytesMax;
    private final AtomicLong usedBytes = new AtomicLong();
    private final Set<SendQueue> queues = ConcurrentHashMap.newKeySet();

    /** @param bytesMax the limit for all lanes together. A larger frame displaces all others */
    SharedSendBudget(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Returns an unlimited budget, for connections whose number is bounded. */
    static SharedSendBudget unlimited() {
        return new SharedSendBudget(Long.MAX_VALUE / 2);
    }

    void register(SendQueue lane) {
        queues.add(lane);
    }

    void unregister(SendQueue lane) {
        queues.remove(lane);
    }

    /** Adjusts the usage by a positive or negative number of bytes. */
    void adjustUsage(long bytes) {
        usedBytes.addAndGet(bytes);
    }

    long usedBytes() {
        return usedBytes.get();
    }

    /**
     * Frees space for a frame. The caller must not hold a lane's lock.
     *
     * @return the number of dropped frames
     */
    int evictToFit(int bytes) {
        int dropped = 0;
        while (usedBytes.get() + bytes > bytesMax) {
            Optional<SendQueue> longest = queues.stream().max(Comparator.comparingLong(SendQueue::bulkBytes));
            if (longest.isEmpty() || !longest.get().dropOldestBulk()) {
                break;
            }
            dropped++;
        }
        return dropped;
    }
}
