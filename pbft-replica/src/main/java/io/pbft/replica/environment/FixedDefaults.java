package io.pbft.replica.environment;

import java.io.BufferedWriter;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.text.DateFormat;
import java.text.DecimalFormatSymbols;
import java.text.MessageFormat;
import java.text.SimpleDateFormat;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Calendar;
import java.util.Formatter;
import java.util.Locale;
import java.util.Scanner;
import java.util.TimeZone;
import java.util.regex.Pattern;

/** The locale, time zone, charset and line separator of a jar. Only rewritten classes call these methods. */
public final class FixedDefaults {
    private static final Pattern SPECIFIER = Pattern.compile("%[^a-zA-Z%]*+.");

    private FixedDefaults() {}

    public static Locale locale() {
        return Locale.ROOT;
    }

    public static Locale locale(Locale.Category category) {
        return locale();
    }

    public static DecimalFormatSymbols symbols() {
        return new DecimalFormatSymbols(locale());
    }

    public static String numberPattern() {
        return "#,##0.###";
    }

    public static int dateStyle() {
        return DateFormat.DEFAULT;
    }

    public static DateTimeFormatter inRootLocale(DateTimeFormatter formatter) {
        return formatter.withLocale(locale());
    }

    public static Scanner inRootLocale(Scanner scanner) {
        return scanner.useLocale(locale());
    }

    public static ZoneId zoneId() {
        return ZoneId.of("UTC");
    }

    public static TimeZone timeZone() {
        return TimeZone.getTimeZone("UTC");
    }

    public static Calendar inUtc(Calendar calendar) {
        calendar.setTimeZone(timeZone());
        return calendar;
    }

    public static DateFormat inUtc(DateFormat format) {
        format.setTimeZone(timeZone());
        return format;
    }

    public static SimpleDateFormat inUtc(SimpleDateFormat format) {
        format.setTimeZone(timeZone());
        return format;
    }

    public static Charset charset() {
        return StandardCharsets.UTF_8;
    }

    public static boolean autoFlush() {
        return false;
    }

    public static String lineSeparator() {
        return "\n";
    }

    public static String formatMessage(String pattern, Object[] values) {
        return new MessageFormat(pattern, locale()).format(values);
    }

    public static String format(String pattern, Object[] values) {
        return format(locale(), pattern, values);
    }

    public static String format(Locale locale, String pattern, Object[] values) {
        return String.format(locale, withNewlines(pattern), values);
    }

    public static Formatter format(Formatter out, String pattern, Object[] values) {
        return out.format(withNewlines(pattern), values);
    }

    public static PrintStream format(PrintStream out, String pattern, Object[] values) {
        return format(out, locale(), pattern, values);
    }

    public static PrintStream format(PrintStream out, Locale locale, String pattern, Object[] values) {
        return out.format(locale, withNewlines(pattern), values);
    }

    public static PrintWriter format(PrintWriter out, String pattern, Object[] values) {
        return format(out, locale(), pattern, values);
    }

    public static PrintWriter format(PrintWriter out, Locale locale, String pattern, Object[] values) {
        return out.format(locale, withNewlines(pattern), values);
    }

    public static void println(BufferedWriter out) throws IOException {
        out.write('\n');
    }

    public static void println(PrintWriter out) {
        printLine(out, "", out::println);
    }

    public static void println(PrintWriter out, String line) {
        printLine(out, line, () -> out.println(line));
    }

    public static void println(PrintWriter out, Object line) {
        printLine(out, line, () -> out.println(line));
    }

    /** A subclass keeps the original call, which it may override. Like {@code println}, {@code format} honors autoflush. */
    private static void printLine(PrintWriter out, Object line, Runnable original) {
        if (out.getClass() == PrintWriter.class) {
            out.append(String.valueOf(line)).format("\n");
        } else {
            original.run();
        }
    }

    private static String withNewlines(String pattern) {
        return pattern.contains("%n")
                ? SPECIFIER.matcher(pattern).replaceAll(found -> found.group().equals("%n") ? "\n" : "$0")
                : pattern;
    }
}
