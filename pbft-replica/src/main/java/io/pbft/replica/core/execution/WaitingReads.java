package io.pbft.replica.core.execution;

import io.pbft.protocol.message.client.ReadRequest;
import java.util.ArrayDeque;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Fast reads that wait until what this replica had committed to before they came is executed. Where nothing commits for a while
 * they would fill the memory: so each client has its own room, and all together have some. For what finds none its client does
 * not wait long, and has it ordered. NOT thread-safe.
 */
final class WaitingReads {
    /** Of one client, in bytes of operations, with {@link #READ_BYTES} for each. */
    static final long CLIENT_BYTES_MAX = 4L << 20;

    static final long BYTES_MAX = 32L << 20;

    static final int READ_BYTES = 1 << 10;

    /** @param afterSeq what must be executed first */
    record Waiting(long afterSeq, int client, ReadRequest request) {}

    /** In the order of what they wait for. */
    private final ArrayDeque<Waiting> reads = new ArrayDeque<>();

    private final TreeMap<Integer, Long> bytesOfClients = new TreeMap<>();
    private long bytes;

    /** Whether there is room for it. */
    boolean add(Waiting read) {
        long more = bytes(read);
        if (bytes + more > BYTES_MAX || bytesOfClients.getOrDefault(read.client(), 0L) + more > CLIENT_BYTES_MAX) {
            return false;
        }
        bytes += more;
        bytesOfClients.merge(read.client(), more, Long::sum);
        reads.add(read);
        return true;
    }

    /** Takes out the next one that waits for nothing more; null: there is none. */
    @Nullable
    Waiting poll(long executedSeq) {
        Waiting first = reads.peek();
        if (first == null || first.afterSeq() > executedSeq) {
            return null;
        }
        reads.remove();
        long less = bytes(first);
        bytes -= less;
        bytesOfClients.computeIfPresent(first.client(), (client, its) -> its == less ? null : its - less);
        return first;
    }

    private static long bytes(Waiting read) {
        return (long) READ_BYTES + read.request().operation().size();
    }
}
