package io.pbft.etcd.core;

/**
 * Briefly delays the next command after a large one completes, so that its callers can join with their next writes.
 * Without it, busy callers split into two groups that alternate, which doubles the number of agreements. Not thread-safe.
 */
final class BatchDelay {
    /** Smaller commands indicate a light load, at which latency matters more. */
    private static final int CALLS_MIN = 8;

    private static final int DELAY_MILLIS_MAX = 10;

    /** The number of commands without a delay after a delay that most callers did not use. */
    private static final int BACKOFF_COMMANDS = 16;

    private long endMillis = Long.MIN_VALUE;
    private int returningCalls;
    private int expectedCalls;
    private int backoffCommands;

    /** Starts a delay, which lasts at most as long as the completed command took. */
    void onCompleted(int completedCalls, int queuedCalls, long sentMillis, long nowMillis) {
        if (completedCalls >= CALLS_MIN && backoffCommands == 0) {
            endMillis = nowMillis + Math.min(nowMillis - sentMillis, DELAY_MILLIS_MAX);
            returningCalls = completedCalls;
            expectedCalls = queuedCalls + completedCalls;
        }
    }

    boolean isOver(int queuedCalls, long nowMillis) {
        return queuedCalls >= expectedCalls || nowMillis >= endMillis;
    }

    void onSent(int calls) {
        boolean unused = expectedCalls - calls > returningCalls / 3;
        backoffCommands = unused ? BACKOFF_COMMANDS : Math.max(0, backoffCommands - 1);
        expectedCalls = 0;
    }

    /** Returns the time at which the latest delay ends. */
    long endMillis() {
        return endMillis;
    }
}
