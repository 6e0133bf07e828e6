package io.pbft.simulator.world;

/**
 * The source of randomness in a run. Each decision is a pure function of the seed, the kind of fault, a key for its
 * subject and an occurrence count. There is no shared random stream, so removing one fault leaves every other decision
 * unchanged, which makes failing runs shrinkable. Faults that occur are recorded in the {@link FaultPlan}. Not
 * thread-safe.
 */
public final class KeyedRandom {
    private static final double FRACTION_SCALE = 0x1.0p-53;

    private final long seed;
    private final FaultPlan faultPlan;

    public KeyedRandom(long seed, FaultPlan faultPlan) {
        this.seed = seed;
        this.faultPlan = faultPlan;
    }

    /** Returns 64 random bits for a decision. */
    public long randomBits(RandomDecisionKind kind, long key, long occurrence) {
        return SplitMix64.mix(seed, kind.code(), key, occurrence);
    }

    /** Returns a number from 0 (inclusive) to 1 (exclusive). */
    public double randomFraction(RandomDecisionKind kind, long key, long occurrence) {
        return (randomBits(kind, key, occurrence) >>> 11) * FRACTION_SCALE;
    }

    /** Returns a number from {@code min} to {@code max}, both inclusive. */
    public long randomBetween(RandomDecisionKind kind, long key, long occurrence, long min, long max) {
        return max <= min ? min : min + Long.remainderUnsigned(randomBits(kind, key, occurrence), max - min + 1);
    }

    /**
     * Decides whether a fault occurs, and records it in the plan if so. Faults that the plan suppresses never occur.
     */
    public boolean shouldInjectFault(RandomDecisionKind kind, double probability, long key, long occurrence, long now) {
        if (probability <= 0) {
            return false;
        }
        long bits = randomBits(kind, key, occurrence);
        if ((bits >>> 11) * FRACTION_SCALE >= probability || faultPlan.isSuppressed(kind, bits)) {
            return false;
        }
        if (kind.isRemovable()) {
            faultPlan.fired(kind, bits, now);
        }
        return true;
    }
}
