package io.pbft.simulator;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;

/** Parses and formats option values: times, ranges and sets of nodes. */
public final class OptionText {
    static final String TIME_FORMAT_HINT = "a time such as 250, 1.5ms, 300us or 2s (milliseconds without a unit)";
    private static final long MICROS_MAX = 3_600_000_000L;

    private OptionText() {}

    /** Parses a time of at most one hour into virtual microseconds. */
    static long parseMicros(String option, String text) {
        String number = text;
        long unit = 1_000;
        if (text.endsWith("us")) {
            number = text.substring(0, text.length() - 2);
            unit = 1;
        } else if (text.endsWith("ms")) {
            number = text.substring(0, text.length() - 2);
        } else if (text.endsWith("s")) {
            number = text.substring(0, text.length() - 1);
            unit = 1_000_000;
        }
        if (!number.matches("[0-9]{1,10}(\\.[0-9]{1,6})?|\\.[0-9]{1,6}")) {
            throw new OptionError(option, TIME_FORMAT_HINT, text);
        }
        long micros = new BigDecimal(number).multiply(BigDecimal.valueOf(unit)).longValue();
        if (micros > MICROS_MAX) {
            throw new OptionError(option, "a time of at most an hour", text);
        }
        return micros;
    }

    /** Splits the result of {@link SimOptions#toCommandLine} into words, as a shell would. */
    public static List<String> words(String line) {
        return Pattern.compile("(?:'[^']*'|\\\\'|[^\\s'])++")
                .matcher(line)
                .results()
                .map(word -> word.group().replaceAll("'([^']*)'|\\\\(')", "$1$2"))
                .toList();
    }

    /** Formats a time in option syntax, for example {@code 20ms}. */
    public static String formatTime(long micros) {
        return micros % 1_000 == 0 ? micros / 1_000 + "ms" : micros + "us";
    }

    /** Parses an interval {@code FROM..TO}. FROM must not be later than TO. */
    static long[] interval(String option, String text) {
        int dots = text.indexOf("..");
        if (dots < 0) {
            throw new OptionError(option, "FROM..TO, each " + TIME_FORMAT_HINT, text);
        }
        long from = parseMicros(option, text.substring(0, dots));
        long to = parseMicros(option, text.substring(dots + 2));
        if (to < from) {
            throw new OptionError(option, "FROM..TO with FROM not after TO", text);
        }
        return new long[] {from, to};
    }

    public static String interval(long from, long to) {
        return formatTime(from) + ".." + formatTime(to);
    }

    static int parseInt(String option, String text, int min, int max) {
        if (text.matches("[0-9]{1,9}")) {
            int value = Integer.parseInt(text);
            if (value >= min && value <= max) {
                return value;
            }
        }
        throw new OptionError(option, "a whole number from " + min + " to " + max, text);
    }

    static long parseSeed(String option, String text) {
        if (!text.matches("[0-9]{1,18}")) {
            throw new OptionError(option, "a whole number of at most 18 digits", text);
        }
        return Long.parseLong(text);
    }

    static double probability(String option, String text) {
        if (text.matches("[0-9]{1,3}(\\.[0-9]{1,12})?|\\.[0-9]{1,12}")) {
            double value = Double.parseDouble(text);
            if (value <= 1) {
                return value;
            }
        }
        throw new OptionError(option, "a probability from 0 to 1", text);
    }

    public static String probability(double value) {
        return BigDecimal.valueOf(value).stripTrailingZeros().toPlainString();
    }

    /** Parses disjoint sets of replicas, for example {@code {0,1}|{2,3}}. */
    static List<SortedSet<Integer>> groups(String option, String text, int replicas) {
        String expected = "groups of replicas such as {0,1}|{2,3}";
        List<SortedSet<Integer>> groups = new ArrayList<>();
        SortedSet<Integer> seen = new TreeSet<>();
        for (String group : text.split("\\|", -1)) {
            if (!group.startsWith("{") || !group.endsWith("}")) {
                throw new OptionError(option, expected, text);
            }
            SortedSet<Integer> members = new TreeSet<>();
            for (String member : group.substring(1, group.length() - 1).split(",", -1)) {
                int index = parseInt(option, member, 0, replicas - 1);
                if (!seen.add(index)) {
                    throw new OptionError(option, "each replica in one group only", text);
                }
                members.add(index);
            }
            groups.add(members);
        }
        if (groups.size() < 2) {
            throw new OptionError(option, expected + ", two at least", text);
        }
        return groups;
    }

    public static String groups(List<SortedSet<Integer>> groups) {
        StringBuilder text = new StringBuilder();
        for (SortedSet<Integer> group : groups) {
            text.append(text.length() == 0 ? "{" : "|{");
            String separator = "";
            for (int member : group) {
                text.append(separator).append(member);
                separator = ",";
            }
            text.append('}');
        }
        return text.toString();
    }

    /** Quotes a word for a shell, if necessary. */
    public static String quote(String word) {
        return word.matches("[A-Za-z0-9@%_=:,./+-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }
}
