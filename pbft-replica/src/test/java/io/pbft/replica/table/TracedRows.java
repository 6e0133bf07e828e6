package io.pbft.replica.table;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.replica.limits.CallContext;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The types and the seeded values of {@link ExecutionTrace}. In a jar, constructors, accessors and key functions cost steps,
 * so here they log each call. Their bytecode is not metered, because it depends on the compiler.
 */
final class TracedRows {
    static final StringBuilder LOG = new StringBuilder();

    static final Index<Row> BY_OWNER = Index.of("owner", String.class, TracedRows::ownerKey);
    static final Index<Row> BY_TIME = Index.of("time", Stamp.class, row -> new Stamp(row.status(), row.updated()));

    /** A row is in all three tables under the same key. */
    static final List<Table<Long, Row>> TABLES = List.of(
            Table.of("plain", Row.class, Long.class, TracedRows::rowKey),
            Table.of("indexed", Row.class, Long.class, TracedRows::rowKey, BY_OWNER),
            Table.of("twice", Row.class, Long.class, TracedRows::rowKey, BY_OWNER, BY_TIME));

    private static final List<String> TEXTS =
            List.of("", "a b#%", " padded ", "\"\\\n\0", "é€😀", "\ud800", "omitted", "faulty", "endless", "\uFFFD");
    private static final List<Long> WHOLE = List.of(0L, -1L, 9L, 10L, Long.MAX_VALUE, Long.MIN_VALUE, 1L << 31);
    private static final List<String> TOKENS = List.of(
            ("0 -0 -1 -1 - 00 01 -01 +1 1. .5 1.0 1e2 1E+2 1e 1e1000 0x1 1_0 127 128 -129 32768 2147483647 2147483648"
                            + " 99999999999999 -99999999999999 999999999999999 0.999999999999999"
                            + " 999999999999999999 -999999999999999999 9223372036854775807 9223372036854775808"
                            + " -9223372036854775808 -9223372036854775809 ٣ 1٣ null true false nul [] {} [null]"
                            + " {\"type\":\"Dot\"} {\"type\":1} \"1\" \"-0\" \"01\" \"\" \"-\" \"\\ud800\" \"\\u0069d\""
                            + " \"type\" \"id\" \"owner\" \"Row\" \"Dot\" \"Line\" \"FROZEN\" \"frozen\" \"note\" "
                            + "9".repeat(499) + " -" + "9".repeat(499) + " " + "9".repeat(500) + " " + "9".repeat(501))
                    .split(" ", -1));
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]|\\\\.)*\"|[-+.\\w]+");
    private static final String CHARACTERS = "{}[],:\"\\ \t\n-+.0159eETtZz\0\u007f\u0080\u00c3\u00ff";

    enum Status {
        ACTIVE,
        FROZEN
    }

    record Stamp(Status status, Instant time) {
        @Override
        public Instant time() {
            return log("Stamp.time", time);
        }
    }

    record Address(String city, int postcode) {
        Address {
            log("new Address", city);
            if (postcode == 13) {
                throw new IllegalStateException("unlucky");
            }
        }

        @Override
        public int postcode() {
            return log("postcode", postcode);
        }
    }

    record Names(Map<String, Long> names) {}

    sealed interface Shape {}

    record Dot() implements Shape {}

    record Line(byte width, Map<Long, Short> parts, Set<Instant> times, Optional<Shape> next) implements Shape {
        Line {
            log("new Line", width);
        }
    }

    record Amounts(BigInteger whole, BigDecimal decimal, double real, boolean flag, Bytes raw) implements Shape {}

    record Row(
            long id,
            String owner,
            long balance,
            Status status,
            Instant updated,
            List<String> tags,
            Address address,
            Optional<Shape> shape,
            @Nullable String note) {
        Row {
            log("new Row", id);
            if (balance == -1) {
                throw new IllegalArgumentException("the balance is negative");
            }
            owner = owner.strip();
        }

        @Override
        public long id() {
            return log("id", id);
        }

        @Override
        public String owner() {
            return log("owner", owner);
        }

        @Override
        public List<String> tags() {
            return log("tags", tags);
        }
    }

    private final Random random;

    TracedRows(Random random) {
        this.random = random;
    }

    /** Logs an event with the steps that precede it, and returns the value. */
    static <T> T log(String event, T value) {
        LOG.append(event).append('@').append(CallContext.current().dataSteps()).append(' ');
        return value;
    }

    private static Long rowKey(Row row) {
        return log("rowKey", row.id());
    }

    private static @Nullable String ownerKey(Row row) {
        String owner = log("ownerKey", row.owner());
        if (owner.equals("faulty")) {
            throw new IllegalArgumentException("no key");
        }
        FormatMeter.charge(owner.equals("endless") ? FormatMeter.ALL_STEPS : 0);
        return owner.equals("omitted") ? null : owner;
    }

    <T> T pick(List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    private boolean isRare() {
        return random.nextInt(12) == 0;
    }

    long key() {
        return isRare() ? pick(WHOLE) : random.nextInt(40);
    }

    String text() {
        return isRare() ? pick(TEXTS) : "owner-" + random.nextInt(4);
    }

    /** Returns a row that its constructors accept. A few such rows cannot be encoded or indexed. */
    Row row(long id) {
        List<String> tags = new ArrayList<>();
        for (int i = random.nextInt(3); i > 0; i--) {
            tags.add(random.nextInt(100) == 0 ? null : text());
        }
        return new Row(
                id,
                text(),
                Math.abs(key()),
                pick(List.of(Status.values())),
                instant(),
                tags,
                new Address(text(), 100 + random.nextInt(100_000)),
                Optional.ofNullable(random.nextInt(3) == 0 ? shape() : null),
                isRare() ? text() : null);
    }

    private Shape shape() {
        return switch (random.nextInt(3)) {
            case 0 -> new Dot();
            case 1 ->
                new Line(
                        (byte) random.nextInt(),
                        Map.of(key(), (short) random.nextInt()),
                        Set.of(instant()),
                        Optional.ofNullable(random.nextBoolean() ? shape() : null));
            default ->
                new Amounts(
                        BigInteger.valueOf(random.nextLong()).pow(isRare() ? 27 : 2),
                        BigDecimal.valueOf(key(), random.nextInt(4)),
                        random.nextInt(1_000) / 8.0,
                        random.nextBoolean(),
                        Bytes.utf8(text()));
        };
    }

    /** Covers the years 0 to 9999, both ends of that range, and all lengths of the fraction. */
    Instant instant() {
        long first = Instant.parse("0000-01-01T00:00:00Z").getEpochSecond();
        long end = Instant.parse("+10000-01-01T00:00:00Z").getEpochSecond();
        long second = isRare()
                ? pick(List.of(first, 0L, end)) + random.nextInt(3) - 1
                : first + Math.floorMod(random.nextLong(), end - first);
        int unit = pick(List.of(1, 1_000, 100_000, 1_000_000, 1_000_000_000));
        return Instant.ofEpochSecond(
                second - (isRare() ? Math.floorMod(second, 60) : 0),
                random.nextInt(1_000_000_000 / unit) * (long) unit);
    }

    /** Returns the JSON of a time whose fields are often just out of range. */
    String timeJson() {
        return String.format(
                Locale.ROOT,
                "\"%04d-%02d-%02d%s%02d:%02d%s%s%s\"",
                pick(List.of(0, 1900, 1969, 2000, 2023, 2024, 9999, random.nextInt(10_100))),
                random.nextInt(14),
                random.nextBoolean() ? 28 + random.nextInt(5) : random.nextInt(28),
                isRare() ? pick(List.of("t", " ")) : "T",
                random.nextInt(25),
                pick(List.of(0, 0, 7, 30, 59, 59, 60)),
                pick(List.of(":00", ":00", ":07", ":42", ":59", ":60", "")),
                ("." + pick(List.of("0000000000", "1234567891", "0500000000")))
                        .substring(0, Math.max(0, random.nextInt(16) - 4)),
                random.nextInt(4) == 0 ? pick(List.of("z", "", "+00:00", "-01:30", "+18:01", "ZZ")) : "Z");
    }

    /** Replaces a token or a byte, inserts or deletes a byte, or repeats or omits the text between two commas. */
    Bytes mutate(Bytes json) {
        String text = new String(json.toByteArray(), StandardCharsets.ISO_8859_1);
        int from = random.nextInt(text.length() + 1);
        int to = Math.min(text.length(), from + random.nextInt(2));
        String part = random.nextInt(4) == 0 ? "" : "" + CHARACTERS.charAt(random.nextInt(CHARACTERS.length()));
        List<MatchResult> tokens = TOKEN.matcher(text).results().toList();
        int kind = random.nextInt(5);
        if (kind < 2 && !tokens.isEmpty()) {
            MatchResult token = pick(tokens);
            from = token.start();
            to = token.end();
            part = new String(Bytes.utf8(pick(TOKENS)).toByteArray(), StandardCharsets.ISO_8859_1);
        } else if (kind == 2 && text.indexOf(',', from) >= 0) {
            from = text.indexOf(',', from);
            to = Math.max(from, text.indexOf(',', from + 1));
            part = text.substring(from, to).repeat(2 * random.nextInt(2));
        }
        return Bytes.wrap((text.substring(0, from) + part + text.substring(to)).getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Returns an object with up to 20 names, which may repeat in different spellings, or a value near the depth limit. */
    Bytes irregularJson() {
        List<String> members = new ArrayList<>();
        for (int i = random.nextInt(21); i > 0; i--) {
            String start = pick(List.of("a", "\\u0061", "é", "\\u00e9", "😀", "\\ud83d\\ude00", "\\n", "\\\\"));
            members.add("\"" + start + random.nextInt(40) + "\"" + pick(List.of(":", " :\t")) + key());
        }
        int depth = isRare() ? 125 + random.nextInt(5) : 1;
        String unknown =
                "[".repeat(depth) + pick(List.of("", "{}", "\"\\ud800\"", "\"\\é\"", "1e3")) + "]".repeat(depth);
        String json = "{\"names\":{" + String.join(",", members) + "},\"unknown\":" + unknown + "}";
        return Bytes.utf8((isRare() ? "\uFEFF" : "") + (isRare() ? " " : json));
    }

    /** Returns the row's JSON with white space, which sometimes makes it longer than a typical row. */
    Bytes withSpaces(Bytes json) {
        return Bytes.utf8(json.toUtf8().replace(",", "," + " \n".repeat(isRare() ? 150 : 1)));
    }

    Bytes token() {
        return Bytes.utf8(pick(TOKENS));
    }
}
