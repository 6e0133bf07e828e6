package io.pbft.replica.core.execution;

import io.pbft.protocol.message.client.ReadRequest;
import java.util.ArrayDeque;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Queues unordered reads until the batches that they must observe are executed. The queue would exhaust memory if
 * execution stalled, so it has a limit per client and a total limit. If a read does not fit, its client soon falls back
 * to an ordered request. Not thread-safe.
 */
final class WaitingReads {
    /** The limit per client, unless it exceeds half of the total. Each read includes {@link #READ_OVERHEAD_BYTES}. */
    static final long CLIENT_BYTES_MAX = 4L << 20;

    static final int READ_OVERHEAD_BYTES = 1 << 10;

    /** A read that can be answered once {@code afterSeq} is executed. */
    record PendingRead(long afterSeq, int client, ReadRequest request) {}

    /** Reads are served in arrival order, so a read that needs a later sequence number delays those behind it. */
    private final ArrayDeque<PendingRead> reads = new ArrayDeque<>();

    private final TreeMap<Integer, Long> bytesByClient = new TreeMap<>();
    private final long bytesMax;
    private long bytes;

    WaitingReads(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Queues a read, or returns false if it would exceed a limit. */
    boolean add(PendingRead read) {
        long more = bytes(read);
        long ownBytes = bytesByClient.getOrDefault(read.client(), 0L);
        if (bytes + more > bytesMax || ownBytes + more > Math.min(CLIENT_BYTES_MAX, bytesMax / 2)) {
            return false;
        }
        bytes += more;
        bytesByClient.merge(read.client(), more, Long::sum);
        reads.add(read);
        return true;
    }

    /** Removes and returns the first read if it is ready, and otherwise returns null. */
    @Nullable
    PendingRead poll(long executedSeq) {
        PendingRead first = reads.peek();
        if (first == null || first.afterSeq() > executedSeq) {
            return null;
        }
        reads.remove();
        long releasedBytes = bytes(first);
        bytes -= releasedBytes;
        bytesByClient.computeIfPresent(
                first.client(),
                (client, clientBytes) -> clientBytes == releasedBytes ? null : clientBytes - releasedBytes);
        return first;
    }

    private static long bytes(PendingRead read) {
        return (long) READ_OVERHEAD_BYTES + read.request().operation().size();
    }
}
