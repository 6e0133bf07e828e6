package io.pbft.replica.text;

import java.util.Locale;

/** Formats values for log messages and command output. */
public final class PlainText {
    private PlainText() {}

    /** Converts a constant name to lowercase words, for example {@code LACKS_IT} to "lacks it". */
    public static String toLowerCaseWords(String constant) {
        return constant.toLowerCase(Locale.ROOT).replace('_', ' ');
    }

    /** Formats a size, for example as "1,234.5 MB". */
    public static String formatMegabytes(long bytes) {
        return String.format(Locale.ROOT, "%,.1f MB", bytes / 1e6);
    }
}
