package io.pbft.gateway;

import java.util.IdentityHashMap;

/**
 * Bounds the large results that have left the client and whose responses have not started. They accumulate if the cluster
 * answers faster than the event loop formats. Thread-safe.
 */
final class ResultMemory {
    /** A connection has one result at a time, so the limit on connections bounds the results up to this size. */
    private static final int UNCOUNTED_BYTES_MAX = 4 << 10;

    private static final Answer DROPPED = new Answer(
            Answer.Kind.TIMED_OUT,
            "the gateway had no memory for the result. Retry a query, or an operation with its Idempotency-Key");

    private final long bytesMax;

    /** The number of requests that wait with each answer, because the retries of one key share it. */
    private final IdentityHashMap<Answer, Integer> holders = new IdentityHashMap<>();

    private long usedBytes;

    ResultMemory(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Counts an answer until the response starts, and returns it or, if the memory is full, a replacement. */
    Answer hold(Exchange exchange, Answer answer) {
        int bytes = answer.reply().map(reply -> reply.result().size()).orElse(0);
        if (bytes <= UNCOUNTED_BYTES_MAX) {
            return answer;
        } else if (!tryAcquire(answer, bytes)) {
            return DROPPED;
        }
        var unused = exchange.status.runAfterEither(exchange.finished, () -> release(answer, bytes));
        return answer;
    }

    synchronized boolean tryAcquire(Answer answer, int bytes) {
        if (usedBytes > bytesMax && !holders.containsKey(answer)) {
            return false;
        }
        usedBytes += holders.merge(answer, 1, Integer::sum) == 1 ? bytes : 0;
        return true;
    }

    synchronized void release(Answer answer, int bytes) {
        usedBytes -= holders.computeIfPresent(answer, (_, count) -> count == 1 ? null : count - 1) == null ? bytes : 0;
    }
}
