package io.pbft.simulator.world;

import io.pbft.simulator.NodeFault;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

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
    private LongSupplier stateDelayMicros = () -> 0;
    private Consumer<NodeFault.Kind> observer = kind -> {};

    /** Notifies {@code observer} whenever a fault affects a write. */
    public void setFaultObserver(Consumer<NodeFault.Kind> observer) {
        this.observer = observer;
    }

    void reportIf(boolean affectsWrite, NodeFault.Kind fault) {
        if (affectsWrite) {
            observer.accept(fault);
        }
    }

    /** Returns whether the write that completes now fails. */
    public boolean failsWrite() {
        reportIf(failing, NodeFault.Kind.FAIL_DISK);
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

    /** Delays each write of the state store. */
    public void delayStateWrites(LongSupplier micros) {
        stateDelayMicros = micros;
    }

    /** Returns the time at which a write of the state store starts if it is submitted now. */
    public long stateWriteStartMicros(long nowMicros) {
        reportIf(nowMicros < stateStalledUntilMicros, NodeFault.Kind.STALL_STATE);
        return Math.max(nowMicros + stateDelayMicros.getAsLong(), stateStalledUntilMicros);
    }

    /** Returns the latency of write {@code number} on the disk identified by {@code key}, in virtual microseconds. */
    public long writeLatencyMicros(KeyedRandom keyed, long key, long number, long minMicros, long maxMicros) {
        long micros = keyed.randomBetween(RandomDecisionKind.DISK_LATENCY, key, number, minMicros, maxMicros);
        reportIf(slow, NodeFault.Kind.SLOW_DISK);
        return slow
                ? micros
                        * keyed.randomBetween(
                                RandomDecisionKind.SLOW_DISK, key, number, SLOW_FACTOR_MIN, SLOW_FACTOR_MAX)
                : micros;
    }
}
