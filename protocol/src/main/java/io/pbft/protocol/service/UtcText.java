package io.pbft.protocol.service;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;

/**
 * Parses the form in which {@link ExactScalar} writes an {@link Instant}, such as {@code 2030-01-31T10:00:00.250Z}. The JDK's
 * general parser takes longer for such a time than the format takes for the rest of a row.
 */
final class UtcText {
    /** The longest text without its final {@code Z}. A zero stands for any digit. */
    private static final String SHAPE = "0000-00-00T00:00:00.000000000";

    private static final int POINT = SHAPE.indexOf('.');

    private UtcText() {}

    /** Returns whether the text has seconds, up to nine digits of a fraction, and the offset {@code Z}. */
    static boolean matches(String text) {
        int end = text.length() - 1;
        if (end < POINT || end == POINT + 1 || end > SHAPE.length() || text.charAt(end) != 'Z') {
            return false;
        }
        for (int i = 0; i < end; i++) {
            char c = text.charAt(i);
            if ((c >= '0' && c <= '9' ? '0' : c) != SHAPE.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Parses a text that {@link #matches}.
     *
     * @throws java.time.DateTimeException if a field is out of range, which includes a leap second
     */
    static Instant parse(String text) {
        return LocalDateTime.of(
                        field(text, 0, 4),
                        field(text, 5, 7),
                        field(text, 8, 10),
                        field(text, 11, 13),
                        field(text, 14, 16),
                        field(text, 17, POINT),
                        field(text, POINT + 1, SHAPE.length()))
                .toInstant(ZoneOffset.UTC);
    }

    /** Reads a range of digits. The digits that a short fraction omits are zeros. */
    private static int field(String text, int from, int to) {
        int value = 0;
        for (int i = from; i < to; i++) {
            value = 10 * value + (i < text.length() - 1 ? text.charAt(i) - '0' : 0);
        }
        return value;
    }
}
