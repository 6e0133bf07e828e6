package io.pbft.protocol;

import org.jetbrains.annotations.ApiStatus;

/** Range checks for configuration fields. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class RangeCheck {
    private RangeCheck() {}

    /**
     * Checks that {@code value} is between {@code min} and {@code max}, inclusive.
     *
     * @throws IllegalArgumentException naming the field and the expected range
     */
    public static void check(String field, int value, int min, int max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(
                    field + ": expected a number from " + min + " to " + max + ", found " + value);
        }
    }
}
