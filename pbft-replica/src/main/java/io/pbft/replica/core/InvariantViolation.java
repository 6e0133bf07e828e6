package io.pbft.replica.core;

import org.jspecify.annotations.Nullable;

/**
 * Thrown if the replica's internal state is inconsistent. This always indicates a bug, because no peer may be able to
 * cause it. The replica halts, since its next message could be incorrect.
 */
public final class InvariantViolation extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public InvariantViolation(String message) {
        super(message);
    }

    /** Returns {@code value}, or throws if it is null. {@code failure} describes the violation. */
    public static <T> T checkNotNull(@Nullable T value, String failure) {
        if (value == null) {
            throw new InvariantViolation(failure);
        }
        return value;
    }

    public static void check(boolean holds, String failure) {
        if (!holds) {
            throw new InvariantViolation(failure);
        }
    }
}
