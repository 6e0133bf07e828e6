package io.pbft.simulator.world;

/**
 * The condition of a replica's disk, which stores both its journal and its state. A failing disk reports an error for
 * every write or fsync that completes during the failure. A slow disk takes 10 to 100 times as long. Not thread-safe.
 */
public final class DiskHealth {
    private static final long SLOW_FACTOR_MIN = 10;
    private static final long SLOW_FACTOR_MAX = 100;

    private boolean failing;
    private boolean slow;
    private long stateStalledUntilMicros;

    public boolean isFailing() {
        return failing;
    }

    public void setFailing(boolean value) {
        failing = value;
    }

    public void setSlow(boolean value) {
        slow = value;
    }

    /** Keeps the writes of the state store from finishing before the given virtual time. */
    public void stallStateWrites(long untilMicros) {
        stateStalledUntilMicros = Math.max(stateStalledUntilMicros, untilMicros);
    }

    public long stateStalledUntilMicros() {
        return stateStalledUntilMicros;
    }

    /** Returns the latency of write {@code number} on the disk identified by {@code key}, in virtual microseconds. */
    public long writeLatencyMicros(KeyedRandom keyed, long key, long number, long minMicros, long maxMicros) {
        long micros = keyed.randomBetween(RandomDecisionKind.DISK_LATENCY, key, number, minMicros, maxMicros);
        return slow
                ? micros
                        * keyed.randomBetween(
                                RandomDecisionKind.SLOW_DISK, key, number, SLOW_FACTOR_MIN, SLOW_FACTOR_MAX)
                : micros;
    }
}
