package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Batches writes into operations for the replicas.
 *
 * <p>Only one operation is in flight at a time. This preserves the order of each session's writes even if messages are
 * lost or reordered. It also keeps a heartbeat, which shares the front end's session in the cluster, from waiting behind
 * a backlog of deferred operations. A write that exceeds the size of an operation is uploaded in parts.
 *
 * <p>Each operation takes a round trip to the cluster, so a long queue adds only delay, also for the writes that open
 * and expire sessions. Clients therefore pause at a backlog of a few round trips, whatever the size of the heap.
 *
 * <p>A write that resumes a session overtakes the queue, because the session expires while it waits. The overtaken writes
 * of that session then fail, as after a move to a different front end. Not thread-safe.
 */
final class WriteQueue {
    /** The backlog of eight full operations, which takes eight round trips. */
    private static final long BACKLOG_BYTES = 8L * TreeRequest.WRITE_BYTES_MAX;

    /** Lets one client fill the next operation while the previous one is in flight. */
    private static final long PIPELINE_BYTES = 3L * TreeRequest.WRITE_BYTES_MAX;

    private record QueuedWrite(SessionWrite write, int bytes) {}

    private final long frontEndId;
    private final long bytesMax;
    private long queuedBytes;
    private long queuedObjects;
    private final ArrayDeque<QueuedWrite> queuedWrites = new ArrayDeque<>();
    private final ArrayDeque<QueuedWrite> resumptions = new ArrayDeque<>();
    private List<SessionWrite> writesInFlight = List.of();

    /** Whether the last operation was a part. Resumptions alternate with parts, so that they cannot starve an upload. */
    private boolean sentPartLast;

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

    /**
     * Returns the size of the requests that a connection may pipeline before it pauses.
     *
     * @param deferredBytes the memory of the requests that enter the queue at once when the lease is valid again
     */
    long pipelineBytesMax(long deferredBytes) {
        boolean backlogged = memoryBytes() + deferredBytes > Math.min(BACKLOG_BYTES, bytesMax / 2);
        return backlogged ? Connection.LIGHT_LOAD_BYTES : PIPELINE_BYTES;
    }

    private long memoryBytes() {
        return queuedBytes + queuedObjects * Connection.REQUEST_OVERHEAD_BYTES;
    }

    /** Counts the parts of a multi and the entries of an ACL, which need far more memory than their encoding. */
    private static int objectsOf(Write write) {
        return switch (write) {
            case Write.Multi(List<Write> parts) ->
                1 + parts.stream().mapToInt(WriteQueue::objectsOf).sum();
            case Write.Create create -> Math.max(1, create.acl().size());
            case Write.SetAcl set -> Math.max(1, set.acl().size());
            default -> 1;
        };
    }

    /** @param bytes the size that {@link TreeRequest#sizeOf} returned */
    void add(SessionWrite write, int bytes) {
        (write.write() instanceof Write.MoveSession ? resumptions : queuedWrites).add(new QueuedWrite(write, bytes));
        queuedBytes += bytes;
        queuedObjects += objectsOf(write.write());
    }

    private QueuedWrite removeFirst(ArrayDeque<QueuedWrite> queue) {
        QueuedWrite first = queue.remove();
        queuedBytes -= first.bytes();
        queuedObjects -= objectsOf(first.write().write());
        return first;
    }

    /** Returns the next operation, or empty if the queue is empty or an operation is in flight. */
    Optional<TreeRequest> nextOperation() {
        if (partInFlight || !writesInFlight.isEmpty() || size() == 0) {
            return Optional.empty();
        }
        sentPartLast = !queuedWrites.isEmpty()
                && queuedWrites.element().bytes() > TreeRequest.WRITE_BYTES_MAX
                && (resumptions.isEmpty() || !sentPartLast);
        if (sentPartLast) {
            return Optional.of(nextPart(queuedWrites.element().write()));
        }
        List<SessionWrite> writes = new ArrayList<>();
        int capacity = TreeRequest.WRITE_BYTES_MAX;
        for (ArrayDeque<QueuedWrite> queue : List.of(resumptions, queuedWrites)) {
            while (!queue.isEmpty()
                    && writes.size() < TreeRequest.WRITES_MAX
                    && queue.element().bytes() <= capacity) {
                QueuedWrite first = removeFirst(queue);
                writes.add(first.write());
                capacity -= first.bytes();
            }
        }
        // Replicas require ascending numbers within an operation.
        writes.sort(Comparator.comparingLong(SessionWrite::number));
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
        writesInFlight = List.of(removeFirst(queuedWrites).write());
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
            lost = List.of(removeFirst(queuedWrites).write());
            resetUpload();
        }
        onCompleted();
        return lost;
    }

    int size() {
        return queuedWrites.size() + resumptions.size() + writesInFlight.size();
    }
}
