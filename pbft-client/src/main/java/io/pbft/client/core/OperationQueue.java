package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The operations that are waiting to be sent for ordering, in ticket order. Not thread-safe. */
final class OperationQueue {
    record QueuedOperation(long ticket, Bytes operation, PendingOperation.Kind kind) {
        boolean isFallbackRead() {
            return kind == PendingOperation.Kind.FALLBACK_READ;
        }
    }

    private final TreeMap<Long, QueuedOperation> queue = new TreeMap<>();

    /** The total size of the queued operations. */
    private long bytes;

    int size() {
        return queue.size();
    }

    boolean isEmpty() {
        return queue.isEmpty();
    }

    long bytes() {
        return bytes;
    }

    void add(QueuedOperation waiting) {
        queue.put(waiting.ticket(), waiting);
        bytes += waiting.operation().size();
    }

    /** Removes and returns the operation with this ticket, or null if it is not queued. */
    @Nullable
    QueuedOperation remove(long ticket) {
        QueuedOperation waiting = queue.remove(ticket);
        if (waiting != null) {
            bytes -= waiting.operation().size();
        }
        return waiting;
    }

    /** Removes as many operations as fit into one request, up to {@code operationsMax}, until they reach {@code bytesWanted}. */
    List<QueuedOperation> pollRequestBatch(int operationsMax, long bytesWanted) {
        List<QueuedOperation> taken = new ArrayList<>();
        long takenBytes = 0;
        Iterator<QueuedOperation> waiting = queue.values().iterator();
        while (waiting.hasNext() && taken.size() < operationsMax && takenBytes < bytesWanted) {
            QueuedOperation next = waiting.next();
            if (takenBytes + next.operation().size() > Limits.REQUEST_BYTES_MAX) {
                break;
            }
            takenBytes += next.operation().size();
            taken.add(next);
            waiting.remove();
        }
        bytes -= takenBytes;
        return taken;
    }
}
