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
 * each client is guaranteed its {@link #shareBytes}. The other half is a {@link #poolBytes} for results beyond a client's share,
 * and one client may use at most half of the pool. The total therefore never exceeds {@code resultBytesMax}, and no
 * client can consume another client's share.
 *
 * <p>Results of up to {@link #UNCOUNTED_BYTES_MAX} bytes are not counted and always fit. The limit on the number of cached
 * replies bounds their total size.
 *
 * @param shareBytes the bytes guaranteed to each client
 * @param clientBytesMax the bytes that one client may use while the pool has capacity; at least {@code shareBytes}
 * @param poolBytes the bytes that all clients together may use beyond their shares
 * @param poolBytesUsed the bytes of the pool that are in use
 * @param usedByClient the bytes in use by each client of the batch, omitting clients that use none
 */
public record ResultBudget(
        long shareBytes,
        long clientBytesMax,
        long poolBytes,
        long poolBytesUsed,
        SortedMap<Integer, Long> usedByClient) {
    /** The largest result that is not counted, because it is no larger than the overhead of its entry. */
    public static final int UNCOUNTED_BYTES_MAX = 64;

    /** A budget without limits. */
    public static final ResultBudget UNBOUNDED =
            new ResultBudget(Long.MAX_VALUE, Long.MAX_VALUE, 0, 0, Collections.emptySortedMap());

    public ResultBudget {
        usedByClient = Collections.unmodifiableSortedMap(new TreeMap<>(usedByClient));
    }

    /** Returns the bytes that a result of the given size counts against the budget. */
    public static int chargedBytes(int size) {
        return size <= UNCOUNTED_BYTES_MAX ? 0 : size;
    }

    /** Returns a meter for the results of one batch. */
    public Meter newMeter() {
        return new Meter(this);
    }

    /** Charges results against the budget in execution order. Not thread-safe. */
    public static final class Meter {
        private final ResultBudget budget;
        private final Map<Integer, Long> usedByClient;
        private long poolBytesUsed;

        private Meter(ResultBudget budget) {
            this.budget = budget;
            this.usedByClient = new TreeMap<>(budget.usedByClient);
            this.poolBytesUsed = budget.poolBytesUsed;
        }

        /** Returns the size of the largest result that {@link #tryCharge} accepts, up to the limit on any result. */
        public int availableBytes(int client) {
            long used = usedByClient.getOrDefault(client, 0L);
            long inShare = Math.max(0, budget.shareBytes - used);
            long inPool = Math.max(
                    0,
                    Math.min(
                            budget.clientBytesMax - Math.max(used, budget.shareBytes),
                            budget.poolBytes - poolBytesUsed));
            return (int) Math.min(Math.max(UNCOUNTED_BYTES_MAX, inShare + inPool), Limits.RESULT_BYTES_MAX);
        }

        /** Charges a result of {@code size} bytes. Returns false, and charges nothing, if the result does not fit. */
        public boolean tryCharge(int client, int size) {
            int charge = chargedBytes(size);
            if (charge == 0) {
                return true;
            }
            long before = usedByClient.getOrDefault(client, 0L);
            long after = before + charge;
            long beyond = Math.max(0, after - budget.shareBytes) - Math.max(0, before - budget.shareBytes);
            boolean fits =
                    beyond == 0 || (after <= budget.clientBytesMax && poolBytesUsed + beyond <= budget.poolBytes);
            if (fits) {
                usedByClient.put(client, after);
                poolBytesUsed += beyond;
            }
            return fits;
        }
    }
}
