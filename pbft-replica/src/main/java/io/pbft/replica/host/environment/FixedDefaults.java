package io.pbft.replica.host.environment;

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
import java.util.Date;
import java.util.Formatter;
import java.util.Locale;
import java.util.Scanner;
import java.util.TimeZone;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The locale, time zone, charset and line separator of a jar. Only rewritten classes call these methods. */
public final class FixedDefaults {
    private static final Pattern SPECIFIER =
            Pattern.compile("%(?<position>\\d{1,9}\\$|)(?<conversion>[^a-zA-Z%]*+(?<time>[tT])?.)");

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

    public static MessageFormat inUtc(MessageFormat message) {
        for (Object format : message.getFormats()) {
            if (format instanceof DateFormat date) {
                date.setTimeZone(timeZone());
            }
        }
        return message;
    }

    public static void applyPattern(MessageFormat message, String pattern) {
        message.applyPattern(pattern);
        inUtc(message);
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
        return inUtc(new MessageFormat(pattern, locale())).format(values);
    }

    public static String format(String pattern, Object[] values) {
        return format(locale(), pattern, values);
    }

    public static String format(Locale locale, String pattern, Object[] values) {
        return String.format(locale, resolve(locale, pattern, values), values);
    }

    public static Formatter format(Formatter out, String pattern, Object[] values) {
        return format(out, out.locale(), pattern, values);
    }

    public static Formatter format(Formatter out, Locale locale, String pattern, Object[] values) {
        return out.format(locale, resolve(locale, pattern, values), values);
    }

    public static PrintStream format(PrintStream out, String pattern, Object[] values) {
        return format(out, locale(), pattern, values);
    }

    public static PrintStream format(PrintStream out, Locale locale, String pattern, Object[] values) {
        return out.format(locale, resolve(locale, pattern, values), values);
    }

    public static PrintWriter format(PrintWriter out, String pattern, Object[] values) {
        return format(out, locale(), pattern, values);
    }

    public static PrintWriter format(PrintWriter out, Locale locale, String pattern, Object[] values) {
        return out.format(locale, resolve(locale, pattern, values), values);
    }

    public static void println(BufferedWriter out) throws IOException {
        if (out.getClass() == BufferedWriter.class) {
            out.write('\n');
        } else {
            out.newLine();
        }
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

    /** Replaces the specifiers for which the JDK would read the line separator or the time zone with their text. */
    @SuppressWarnings("JavaUtilDate")
    public static String resolve(@Nullable Locale locale, String pattern, Object @Nullable [] values) {
        StringBuilder resolved = new StringBuilder();
        Matcher found = SPECIFIER.matcher(pattern);
        int next = 0;
        int index = -1;
        while (found.find()) {
            String position = found.group("position");
            String conversion = found.group("conversion");
            if (found.group().equals("%n")) {
                found.appendReplacement(resolved, "\n");
            } else if (conversion.contains("<")) {
                position = "<";
            } else if (!conversion.endsWith("%")) {
                index = position.isEmpty() ? next++ : Integer.parseInt(position.replace("$", "")) - 1;
            }
            Object value = values != null && index >= 0 && index < values.length ? values[index] : null;
            if (found.group("time") != null && (value instanceof Long || value instanceof Date)) {
                Calendar time = Calendar.getInstance(timeZone(), locale == null ? Locale.US : locale);
                time.setTime(value instanceof Long millis ? new Date(millis) : (Date) value);
                String text = String.format(locale, "%" + conversion.replace("<", ""), time);
                // The specifier %.0b prints nothing but consumes the argument, so later specifiers keep theirs.
                found.appendReplacement(resolved, Matcher.quoteReplacement(text + "%" + position + ".0b"));
            }
        }
        return found.appendTail(resolved).toString();
    }
}
