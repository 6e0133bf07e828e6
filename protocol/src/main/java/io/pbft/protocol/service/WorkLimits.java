package io.pbft.protocol.service;

import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import org.jetbrains.annotations.ApiStatus;

/**
 * The most work that one operation, query or timer of a pinned jar may do. The jar's activation records these limits, and a
 * call that exceeds one fails on every replica.
 *
 * @param steps a call or a loop iteration is about one step, and an access to the state is several hundred
 * @param depth the number of the jar's methods that may be on the stack together. A large method or a callback counts as several
 */
public record WorkLimits(long steps, int depth) {
    /** The limits of an activation that chooses none. They are part of feature level 4, so they must not change. */
    public static final WorkLimits DEFAULT = new WorkLimits(10_000_000, 500);

    /** Leaves room for the bookkeeping of timers, which a layer inside the jar does in every operation. */
    private static final long STEPS_MIN = 1_000_000;

    private static final long STEPS_MAX = 10_000_000_000L;
    private static final int DEPTH_MIN = 16;

    /** Fits into half of a thread's default stack of 1 MiB. */
    private static final int DEPTH_MAX = 1_500;

    /** @throws IllegalArgumentException if a limit is out of range */
    public WorkLimits {
        if (steps < STEPS_MIN || steps > STEPS_MAX) {
            throw new IllegalArgumentException(
                    "the step limit must be " + STEPS_MIN + " to " + STEPS_MAX + ", found " + steps);
        }
        if (depth < DEPTH_MIN || depth > DEPTH_MAX) {
            throw new IllegalArgumentException(
                    "the depth limit must be " + DEPTH_MIN + " to " + DEPTH_MAX + ", found " + depth);
        }
    }

    /** Returns a phrase such as "10000000 steps and 500 nested calls". */
    public String describe() {
        return steps + " steps and " + depth + " nested calls";
    }

    /** Internal. Appends the wire encoding. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void put(WireWriter out) {
        out.i64(steps);
        out.u32(depth);
    }

    /** Internal. Decodes the result of {@link #put}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static WorkLimits read(WireReader in) {
        return new WorkLimits(in.i64("steps"), in.u32("depth", Integer.MAX_VALUE));
    }
}
