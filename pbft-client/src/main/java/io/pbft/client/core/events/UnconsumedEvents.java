package io.pbft.client.core.events;

import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.proof.EventChain;
import java.util.ArrayDeque;
import java.util.List;
import java.util.TreeMap;

/**
 * Limits the memory of the events that a client's subscribers have received but not consumed. Not thread-safe.
 *
 * <p>Subscribers share one copy of each event, and prefetch only into the first half of the budget, so a blocked subscriber
 * rarely delays a different one. If the budget is full anyway, subscribers wait in FIFO order. The last batch that is admitted
 * may exceed the budget, because a batch larger than the budget could otherwise never be delivered.
 */
final class UnconsumedEvents {
    /** The approximate memory of a decoded event or chain mark, apart from its key and body. */
    static final int ITEM_OVERHEAD_BYTES = 128;

    /** A subscriber requests no events while it has this many to consume. */
    private static final int BACKLOG_BYTES_MAX = 1 << 20;

    /** A subscriber with a shorter backlog may use the whole budget, so that it catches up with small batches in one round. */
    private static final int CATCH_UP_BYTES = 32 << 10;

    /** An idle subscriber receives a batch that needs at most this much further memory even if the budget is full. */
    private static final int GUARANTEED_BYTES = 2 << 10;

    private record SharedEvent(Emitted event, int holders) {}

    /** The unconsumed batches of one subscriber. */
    final class Backlog {
        private final ArrayDeque<List<Emitted>> batches = new ArrayDeque<>();
        private long encodedBytes;

        /** The memory for the batch that this subscriber waits for. It is reserved when the wait ends. */
        private long awaitedBytes;

        private long reservedBytes;

        boolean wantsEvents() {
            return batches.isEmpty() ? awaitedBytes == 0 : encodedBytes < BACKLOG_BYTES_MAX && bytes < bytesMax / 2;
        }

        /** Returns the batch to deliver, or an empty list if the subscriber must fetch it again later. */
        List<Emitted> admit(List<Emitted> events) {
            long before = bytes;
            boolean fits = reservedBytes > 0 || before < (encodedBytes < CATCH_UP_BYTES ? bytesMax : bytesMax / 2);
            List<Emitted> shared = changeHolders(events, 1);
            if (fits || (batches.isEmpty() && bytes - before <= GUARANTEED_BYTES)) {
                batches.add(shared);
                encodedBytes += EventChain.encodedSize(shared);
                releaseReservation();
                return shared;
            }
            changeHolders(events, -1);
            if (batches.isEmpty()) {
                awaitedBytes = EventChain.encodedSize(events) + 2L * ITEM_OVERHEAD_BYTES * events.size();
                waiting.add(this);
            }
            return List.of();
        }

        /** Releases the oldest batches, which have the given encoded size. */
        void release(long consumedBytes) {
            for (long left = encodedBytes - consumedBytes; encodedBytes > left; ) {
                encodedBytes -= EventChain.encodedSize(changeHolders(batches.remove(), -1));
            }
            reserveForWaiting();
        }

        void close() {
            waiting.remove(this);
            release(encodedBytes);
            releaseReservation();
        }

        private void releaseReservation() {
            bytes -= reservedBytes;
            reservedBytes = 0;
            reserveForWaiting();
        }
    }

    private final long bytesMax;
    private final TreeMap<Place, SharedEvent> byPosition = new TreeMap<>();
    private final ArrayDeque<Backlog> waiting = new ArrayDeque<>();
    private long bytes;

    UnconsumedEvents(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Returns the shared copies. Each holder costs the overhead again, because the typed clients wrap every event. */
    private List<Emitted> changeHolders(List<Emitted> events, int change) {
        Emitted[] copies = new Emitted[events.size()];
        for (int i = 0; i < copies.length; i++) {
            Emitted event = events.get(i);
            SharedEvent old = byPosition.getOrDefault(event.place(), new SharedEvent(event, 0));
            int holders = old.holders() + change;
            byPosition.compute(event.place(), (_, _) -> holders == 0 ? null : new SharedEvent(old.event(), holders));
            boolean isOnlyHolder = holders == 0 || old.holders() == 0;
            bytes += change
                    * (isOnlyHolder ? 2L * ITEM_OVERHEAD_BYTES + EventChain.encodedSize(event) : ITEM_OVERHEAD_BYTES);
            copies[i] = old.event();
        }
        return List.of(copies);
    }

    /** Without a reservation, all waiting subscribers would fetch their batches again, and most would lose the race. */
    private void reserveForWaiting() {
        while (bytes < bytesMax && !waiting.isEmpty()) {
            Backlog next = waiting.remove();
            next.reservedBytes = next.awaitedBytes;
            next.awaitedBytes = 0;
            bytes += next.reservedBytes;
        }
    }
}
