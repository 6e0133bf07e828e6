package io.pbft.protocol.check;

/** Range checks for configuration fields. */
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
