package io.pbft.simulator.world;

/** The kinds of random decision. Each has a fixed code, and changing a code changes the meaning of every seed. */
public enum RandomDecisionKind {
    LATENCY(1, false),
    TAIL(2, true),
    DROP(3, true),
    DUPLICATE(4, true),
    REORDER(5, true),
    FLIP(6, true),
    DISK_LATENCY(7, false),
    TORN_WRITE(8, true),
    TWIN_SIDE(9, false),
    LIE(10, true),
    MUTATE(11, true),
    WORKLOAD(12, false),
    SWARM(13, false),
    KEY(14, false),
    SLOW_DISK(15, false),
    MISDIRECT(16, true),
    TRUST(17, false);

    private final long code;
    private final boolean removable;

    RandomDecisionKind(long code, boolean removable) {
        this.code = code;
        this.removable = removable;
    }

    long code() {
        return code;
    }

    /** Returns whether decisions of this kind are recorded in the {@link FaultPlan} as removable faults. */
    public boolean isRemovable() {
        return removable;
    }
}
