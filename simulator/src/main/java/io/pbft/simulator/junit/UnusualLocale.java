package io.pbft.simulator.junit;

import java.util.Locale;
import java.util.TimeZone;
import java.util.function.Supplier;

/**
 * Runs code with an unusual default locale and time zone: Turkish case rules, Arabic digits and the Chatham Islands
 * (UTC+12:45). Both settings are global to the JVM and are restored immediately afterwards.
 */
final class UnusualLocale {
    private static final Locale LOCALE = Locale.forLanguageTag("tr-TR-u-nu-arab");
    private static final TimeZone ZONE = TimeZone.getTimeZone("Pacific/Chatham");

    private UnusualLocale() {}

    static <T> T run(Supplier<T> work) {
        Locale locale = Locale.getDefault();
        TimeZone zone = TimeZone.getDefault();
        Locale.setDefault(LOCALE);
        TimeZone.setDefault(ZONE);
        try {
            return work.get();
        } finally {
            Locale.setDefault(locale);
            TimeZone.setDefault(zone);
        }
    }
}
