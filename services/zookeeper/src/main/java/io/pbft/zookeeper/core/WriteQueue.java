package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Batches writes into operations for the replicas.
 *
 * <p>Only one operation is in flight at a time. This preserves the order of each session's writes even if messages are
 * lost or reordered. A write that exceeds the size of an operation is uploaded in parts. Not thread-safe.
 */
final class WriteQueue {
    private record QueuedWrite(SessionWrite write, int bytes) {}

    private final long frontEndId;
    private final long bytesMax;
    private long queuedBytes;
    private final ArrayDeque<QueuedWrite> queuedWrites = new ArrayDeque<>();
    private List<SessionWrite> writesInFlight = List.of();

    /** The encoded write that is being uploaded in parts. */
    private Bytes largeWrite = Bytes.EMPTY;

    private int sentPartCount;
    private boolean partInFlight;

    WriteQueue(long frontEndId, long bytesMax) {
        this.frontEndId = frontEndId;
        this.bytesMax = bytesMax;
    }

    /** Writes outlive their connections, so the limits of the connections do not bound this queue. */
    boolean isFull() {
        return memoryBytes() > bytesMax;
    }

    boolean isHalfFull() {
        return memoryBytes() > bytesMax / 2;
    }

    /**
     * Returns the size of the requests that a connection may pipeline even if the queue is half full. It shrinks before
     * many such connections can fill the queue together.
     *
     * @param deferredBytes the memory of the requests that may enter the queue at once
     */
    long lightLoadBytes(long deferredBytes) {
        boolean nearlyFull = memoryBytes() + deferredBytes > bytesMax / 4 * 3;
        return Math.max(16 << 10, nearlyFull ? 0 : bytesMax / 64);
    }

    private long memoryBytes() {
        return queuedBytes + (long) queuedWrites.size() * Connection.REQUEST_OVERHEAD_BYTES;
    }

    /** @param bytes the size that {@link TreeRequest#sizeOf} returned */
    void add(SessionWrite write, int bytes) {
        queuedWrites.add(new QueuedWrite(write, bytes));
        queuedBytes += bytes;
    }

    private QueuedWrite removeFirst() {
        QueuedWrite first = queuedWrites.remove();
        queuedBytes -= first.bytes();
        return first;
    }

    /** Returns the next operation, or empty if the queue is empty or an operation is in flight. */
    Optional<TreeRequest> nextOperation() {
        if (partInFlight || !writesInFlight.isEmpty() || queuedWrites.isEmpty()) {
            return Optional.empty();
        }
        if (queuedWrites.element().bytes() > TreeRequest.WRITE_BYTES_MAX) {
            return Optional.of(nextPart(queuedWrites.element().write()));
        }
        List<SessionWrite> writes = new ArrayList<>();
        int capacity = TreeRequest.WRITE_BYTES_MAX;
        while (!queuedWrites.isEmpty()
                && writes.size() < TreeRequest.WRITES_MAX
                && queuedWrites.element().bytes() <= capacity) {
            QueuedWrite first = removeFirst();
            writes.add(first.write());
            capacity -= first.bytes();
        }
        writesInFlight = writes;
        return Optional.of(new TreeRequest.Writes(frontEndId, writes));
    }

    private TreeRequest nextPart(SessionWrite write) {
        if (sentPartCount == 0) {
            largeWrite = TreeRequest.encode(write);
        }
        int from = sentPartCount * TreeRequest.WRITE_BYTES_MAX;
        if (from < largeWrite.size()) {
            partInFlight = true;
            Bytes part = largeWrite.slice(from, Math.min(largeWrite.size(), from + TreeRequest.WRITE_BYTES_MAX));
            return new TreeRequest.Part(frontEndId, sentPartCount++, part);
        }
        TreeRequest whole = new TreeRequest.Whole(frontEndId, sentPartCount);
        writesInFlight = List.of(removeFirst().write());
        resetUpload();
        return whole;
    }

    private void resetUpload() {
        largeWrite = Bytes.EMPTY;
        sentPartCount = 0;
    }

    /** Records that the operation in flight has completed. */
    void onCompleted() {
        partInFlight = false;
        writesInFlight = List.of();
    }

    /** Records that the operation in flight has failed, and returns its writes. */
    List<SessionWrite> onFailed() {
        List<SessionWrite> lost = writesInFlight;
        if (partInFlight) {
            lost = List.of(removeFirst().write());
            resetUpload();
        }
        onCompleted();
        return lost;
    }

    int size() {
        return queuedWrites.size() + writesInFlight.size();
    }
}
