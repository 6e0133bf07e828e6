package io.pbft.cli.bench;

import java.util.Locale;

/** Formats measurements with grouped thousands, regardless of the locale. */
final class Numbers {
    private Numbers() {}

    static String format(double value, int digits) {
        return String.format(Locale.ROOT, "%,." + digits + "f", value);
    }
}
