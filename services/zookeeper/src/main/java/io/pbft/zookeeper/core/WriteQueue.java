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
    private final ArrayDeque<QueuedWrite> waiting = new ArrayDeque<>();
    private List<SessionWrite> outstanding = List.of();

    /** The encoded write that is being uploaded in parts. */
    private Bytes largeWrite = Bytes.EMPTY;

    private int parts;
    private boolean partOutstanding;

    WriteQueue(long frontEndId) {
        this.frontEndId = frontEndId;
    }

    /** @param bytes the size that {@link TreeRequest#sizeOf} returned */
    void add(SessionWrite write, int bytes) {
        waiting.add(new QueuedWrite(write, bytes));
    }

    /** Returns the next operation, or empty if the queue is empty or an operation is in flight. */
    Optional<TreeRequest> next() {
        if (partOutstanding || !outstanding.isEmpty() || waiting.isEmpty()) {
            return Optional.empty();
        }
        if (waiting.element().bytes() > TreeRequest.WRITE_BYTES_MAX) {
            return Optional.of(nextPart(waiting.element().write()));
        }
        List<SessionWrite> writes = new ArrayList<>();
        int capacity = TreeRequest.WRITE_BYTES_MAX;
        while (!waiting.isEmpty()
                && writes.size() < TreeRequest.WRITES_MAX
                && waiting.element().bytes() <= capacity) {
            QueuedWrite first = waiting.remove();
            writes.add(first.write());
            capacity -= first.bytes();
        }
        outstanding = writes;
        return Optional.of(new TreeRequest.Writes(frontEndId, writes));
    }

    private TreeRequest nextPart(SessionWrite write) {
        if (parts == 0) {
            largeWrite = TreeRequest.encode(write);
        }
        int from = parts * TreeRequest.WRITE_BYTES_MAX;
        if (from < largeWrite.size()) {
            partOutstanding = true;
            Bytes part = largeWrite.slice(from, Math.min(largeWrite.size(), from + TreeRequest.WRITE_BYTES_MAX));
            return new TreeRequest.Part(frontEndId, parts++, part);
        }
        TreeRequest whole = new TreeRequest.Whole(frontEndId, parts);
        outstanding = List.of(waiting.remove().write());
        resetUpload();
        return whole;
    }

    private void resetUpload() {
        largeWrite = Bytes.EMPTY;
        parts = 0;
    }

    /** Records that the operation in flight has completed. */
    void done() {
        partOutstanding = false;
        outstanding = List.of();
    }

    /** Records that the operation in flight has failed, and returns its writes. */
    List<SessionWrite> failed() {
        List<SessionWrite> lost = outstanding;
        if (partOutstanding) {
            lost = List.of(waiting.remove().write());
            resetUpload();
        }
        done();
        return lost;
    }

    int size() {
        return waiting.size() + outstanding.size();
    }
}
