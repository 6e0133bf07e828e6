package io.pbft.etcd.store;

/**
 * The space left in the result of a command, and the work that the command has done. A command runs on the replica's
 * core thread, so pages and batches end when they have used up their share. Not thread-safe.
 */
final class Budget {
    /** One unit of work is one state entry, or {@link #BYTES_PER_UNIT} bytes. */
    private static final int WORK_MAX = 10_000;

    private static final int BYTES_PER_UNIT = 512;
    private static final int RESULT_BYTES = 240 << 10;

    private int space = RESULT_BYTES;
    private long work;

    /** Takes space in the result, unless too little is left. */
    boolean reserve(int bytes) {
        if (bytes > space) {
            return false;
        }
        space -= bytes;
        return true;
    }

    void release(int bytes) {
        space += bytes;
    }

    /** Records the access to one state entry. */
    void charge(int bytes) {
        work += 1 + bytes / BYTES_PER_UNIT;
    }

    long work() {
        return work;
    }

    boolean isExhausted() {
        return work >= WORK_MAX;
    }
}
