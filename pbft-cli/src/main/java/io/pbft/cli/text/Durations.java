package io.pbft.cli.text;

import io.pbft.support.CliException;
import java.time.Duration;
import java.util.Locale;

/** Parses the value of an option that is a duration: a whole number followed by s, m, h or d, or a plain 0. */
public final class Durations {
    private Durations() {}

    /** Parses {@code text}, which must lie between the durations {@code least} and {@code most}. */
    public static Duration parse(String option, String text, String least, String most) {
        if (!text.matches("0|[0-9]{1,9}[smhd]")
                || of(text).compareTo(of(least)) < 0
                || of(text).compareTo(of(most)) > 0) {
            throw CliException.usage(option + ": expected a duration from " + least + " to " + most
                    + ", such as 30m, 24h or 7d, found \"" + text + "\"");
        }
        return of(text);
    }

    private static Duration of(String text) {
        return text.equals("0")
                ? Duration.ZERO
                : Duration.parse((text.endsWith("d") ? "P" : "PT") + text.toUpperCase(Locale.ROOT));
    }
}
