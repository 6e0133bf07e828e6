package io.pbft.protocol.service;

import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import org.jetbrains.annotations.ApiStatus;

/**
 * The most work that one operation, query or timer of a pinned jar may do. The jar's activation records these limits, and a
 * call that exceeds one fails on every replica.
 *
 * @param steps roughly the number of bytecode instructions. An access to the state counts as many steps
 * @param depth the number of the jar's methods that may be on the stack together
 */
public record WorkLimits(long steps, int depth) {
    /** The limits of an activation that chooses none. They are part of feature level 4, so they must not change. */
    public static final WorkLimits DEFAULT = new WorkLimits(20_000_000, 256);

    private static final long STEPS_MIN = 10_000;
    private static final long STEPS_MAX = 10_000_000_000L;
    private static final int DEPTH_MIN = 16;
    private static final int DEPTH_MAX = 512;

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
