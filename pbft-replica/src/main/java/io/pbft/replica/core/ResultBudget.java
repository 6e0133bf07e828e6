package io.pbft.replica.core;

import io.pbft.protocol.Limits;
import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The limit on unacknowledged results, and the current usage, at the start of a batch. The budget depends only on the
 * order of operations, so all replicas agree on whether a result fits.
 *
 * <p>Half of {@link io.pbft.protocol.ProtocolParameters#resultBytesMax} is divided among the registered clients, and
 * each client is guaranteed its {@link #share}. The other half is a {@link #pool} for results beyond a client's share,
 * and one client may use at most half of the pool. The total therefore never exceeds {@code resultBytesMax}, and no
 * client can consume another client's share.
 *
 * <p>Results of up to {@link #FREE_BYTES} bytes are not counted and always fit. The limit on the number of cached
 * replies bounds their total size.
 *
 * @param share the bytes guaranteed to each client
 * @param max the bytes that one client may use while the pool has capacity; at least {@code share}
 * @param pool the bytes that all clients together may use beyond their shares
 * @param pooled the bytes of the pool that are in use
 * @param kept the bytes in use by each client of the batch, omitting clients that use none
 */
public record ResultBudget(long share, long max, long pool, long pooled, SortedMap<Integer, Long> kept) {
    /** The largest result that is not counted, because it is no larger than the overhead of its entry. */
    public static final int FREE_BYTES = 64;

    /** A budget without limits. */
    public static final ResultBudget UNBOUNDED =
            new ResultBudget(Long.MAX_VALUE, Long.MAX_VALUE, 0, 0, Collections.emptySortedMap());

    public ResultBudget {
        kept = Collections.unmodifiableSortedMap(new TreeMap<>(kept));
    }

    /** Returns the bytes that a result of the given size counts against the budget. */
    public static int charge(int size) {
        return size <= FREE_BYTES ? 0 : size;
    }

    /** Returns a meter for the results of one batch. */
    public Meter meter() {
        return new Meter(this);
    }

    /** Charges results against the budget in execution order. Not thread-safe. */
    public static final class Meter {
        private final ResultBudget room;
        private final Map<Integer, Long> kept;
        private long pooled;

        private Meter(ResultBudget room) {
            this.room = room;
            this.kept = new TreeMap<>(room.kept);
            this.pooled = room.pooled;
        }

        /** Returns the size of the largest result that {@link #take} accepts, up to the limit on any result. */
        public int available(int client) {
            long used = kept.getOrDefault(client, 0L);
            long inShare = Math.max(0, room.share - used);
            long inPool = Math.max(0, Math.min(room.max - Math.max(used, room.share), room.pool - pooled));
            return (int) Math.min(Math.max(FREE_BYTES, inShare + inPool), Limits.RESULT_BYTES_MAX);
        }

        /** Charges a result of {@code size} bytes. Returns false, and charges nothing, if the result does not fit. */
        public boolean take(int client, int size) {
            int charge = charge(size);
            if (charge == 0) {
                return true;
            }
            long before = kept.getOrDefault(client, 0L);
            long after = before + charge;
            long beyond = Math.max(0, after - room.share) - Math.max(0, before - room.share);
            boolean fits = beyond == 0 || (after <= room.max && pooled + beyond <= room.pool);
            if (fits) {
                kept.put(client, after);
                pooled += beyond;
            }
            return fits;
        }
    }
}
