package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import java.util.TreeMap;

/**
 * Counts the bytes of the batches that this primary has proposed, until the driver delivers them back and they enter the
 * log. Not thread-safe.
 */
public final class PendingPrePrepares {
    private final ReplicaState state;
    private final TreeMap<Long, Long> bytesBySeq = new TreeMap<>();
    private long bytes;

    public PendingPrePrepares(ReplicaState state) {
        this.state = state;
    }

    void add(long seq, Batch batch) {
        long batchBytes = LogSize.batchBytes(batch);
        bytesBySeq.put(seq, batchBytes);
        bytes += batchBytes;
    }

    void onDelivered(PrePrepare prePrepare) {
        if (prePrepare.replica() == state.self && prePrepare.view() == state.view()) {
            Long batchBytes = bytesBySeq.remove(prePrepare.seq());
            bytes -= batchBytes == null ? 0 : batchBytes;
        }
    }

    long bytes() {
        return bytes;
    }

    void clear() {
        bytesBySeq.clear();
        bytes = 0;
    }
}
