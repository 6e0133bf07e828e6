package io.pbft.replica.host.environment;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** An entry of {@code substitutions.txt}, which explains the steps. The loader applies this table, and the scan reads it. */
public record Substitution(Topic topic, List<String> steps) {
    /** The entries by member, in the form "owner.name(parameters)result". */
    static final Map<String, Substitution> TABLE = read();

    /** A call of an inherited static method names the subclass, as in {@code ZoneOffset.systemDefault()}. */
    private static final Map<String, String> SUPERCLASSES = Map.of(
            "java/text/DecimalFormat", "java/text/NumberFormat",
            "java/text/SimpleDateFormat", "java/text/DateFormat",
            "java/time/ZoneOffset", "java/time/ZoneId",
            "java/util/GregorianCalendar", "java/util/Calendar");

    /** The reason why the original member can differ between machines. */
    public enum Topic {
        LOCALE,
        TIME_ZONE,
        /** The zone of the dates in a {@code MessageFormat}. Few messages have one, so the scan does not report it. */
        MESSAGE_ZONE,
        CHARSET,
        LINE_SEPARATOR,
        /** Output that may contain the line separator. */
        LINE_ENDING,
        MATH,
        IMMUTABLE_COLLECTION,
        HASH_TABLE,
        LOGGER
    }

    /** @param member a method in the form "owner.name(parameters)result" */
    public static Optional<Substitution> of(String member) {
        int dot = member.indexOf('.');
        String parent = SUPERCLASSES.get(member.substring(0, dot));
        return Optional.ofNullable(
                TABLE.get(parent == null || TABLE.containsKey(member) ? member : parent + member.substring(dot)));
    }

    private static Map<String, Substitution> read() {
        Map<String, Substitution> table = new HashMap<>();
        try (InputStream in = Objects.requireNonNull(Substitution.class.getResourceAsStream("substitutions.txt"))) {
            String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            Stream.of(text.split("\n\r?\n")).skip(1).forEach(paragraph -> {
                List<String> words =
                        List.of(paragraph.lines().findFirst().orElseThrow().split(" "));
                Substitution entry = new Substitution(Topic.valueOf(words.get(0)), words.subList(1, words.size()));
                paragraph.lines().skip(1).forEach(member -> table.put(member, entry));
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return table;
    }
}
