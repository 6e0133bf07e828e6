package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.TreeMap;

/**
 * Key ranges in which the durable state has no entry, so that a read in them needs no lookup in the tree. For example, every
 * write to a table reads the row's failure record, and most tables have none.
 *
 * <p>The ranges describe only the durable state. {@link WriteOverlay} searches its pending writes first, so a write or an undo
 * cannot invalidate a range. Keys include their keyspace prefix. Not thread-safe.
 */
final class DurableGaps {
    /** Finding a gap costs a seek in the key index, which is wasted if the absent keys are scattered among present ones. */
    static final int ABSENT_READS_PER_SEEK = 32;

    static final int GAPS_MAX = 16;

    private final WriteOverlay.DurableState durableState;

    /** The lowest key that is known to be in each gap, by the key that follows the gap. */
    private final TreeMap<Bytes, Bytes> startByEnd = new TreeMap<>();

    private int absentReads;

    DurableGaps(WriteOverlay.DurableState durableState) {
        this.durableState = durableState;
    }

    boolean contains(Bytes key) {
        Map.Entry<Bytes, Bytes> gap = startByEnd.higherEntry(key);
        return gap != null && gap.getValue().compareTo(key) <= 0;
    }

    /**
     * Reports a key that is absent although no gap {@linkplain #contains contains} it, and sometimes records the gap that
     * starts there. Later reports extend a gap downwards. The key is retained, so it must not share an array with a service.
     */
    void onAbsent(Bytes key) {
        if (++absentReads % ABSENT_READS_PER_SEEK != 0) {
            return;
        }
        // The last gap of a keyspace ends at the next keyspace.
        Bytes[] end = {Bytes.wrap(new byte[] {(byte) (key.get(0) + 1)})};
        try {
            durableState.scan(key.slice(0, 1), key, (next, value) -> {
                end[0] = next;
                return false;
            });
        } catch (StorageFailure failure) {
            if (!failure.isDamageOf(StorageFailure.Part.STATE)) {
                throw failure;
            }
            // A read does not need the key index, so it leaves a corrupt record to the scrub.
            return;
        }
        if (startByEnd.size() == GAPS_MAX) {
            startByEnd.clear();
        }
        startByEnd.put(end[0], key);
    }

    void clear() {
        startByEnd.clear();
    }
}
