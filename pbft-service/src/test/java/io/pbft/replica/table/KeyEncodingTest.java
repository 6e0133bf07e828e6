package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The expected texts are stored data, so they must never change. */
class KeyEncodingTest {
    record Key(String text, long number, Instant time, Bytes bytes) {}

    record Row(Key key, DayOfWeek day) {}

    record Chain(Chain next) {}

    private static final Index<Row> BY_DAY = Index.of("day", DayOfWeek.class, Row::day);
    private static final Table<Key, Row> ROWS = Table.of("rows", Row.class, Key.class, Row::key, BY_DAY);
    private static final Key KEY = new Key("a b#", 7, Instant.parse("2026-01-31T12:00:00.500Z"), Bytes.fromHex("00ff"));
    private static final String PARTS = "a%20b%23#0000000000000000007#2026-01-31T12:00:00.500000000Z#00ff#";

    private final State state = new MapState();

    private static String encode(Object value) {
        return KeyType.of(value.getClass()).encode(value).toUtf8();
    }

    private List<String> entries() {
        return state.scan(Bytes.EMPTY, Bytes.EMPTY, 99).stream()
                .map(entry -> entry.key().toUtf8() + " " + entry.value().toUtf8())
                .toList();
    }

    @Test
    void partsHaveTheSpecifiedEncoding() {
        assertThat(Stream.of(
                                "",
                                "\0\n$%&\u00e4\ud83d\ude00",
                                true,
                                DayOfWeek.FRIDAY,
                                new UUID(-1, 1),
                                LocalDate.of(1, 2, 3))
                        .map(KeyEncodingTest::encode))
                .containsExactly(
                        "#",
                        "%00%0A%24%25&\u00e4\ud83d\ude00#",
                        "true#",
                        "FRIDAY#",
                        "ffffffff-ffff-ffff-0000-000000000001#",
                        "0001-02-03#");
        assertThat(Stream.of(Long.MIN_VALUE, -1, (byte) 0, (short) 12, Long.MAX_VALUE)
                        .map(KeyEncodingTest::encode))
                .containsExactly(
                        "-0000000000000000000#",
                        "-9223372036854775807#",
                        "0000000000000000000#",
                        "0000000000000000012#",
                        "9223372036854775807#");
        assertThat(encode(Instant.EPOCH.minusNanos(1))).isEqualTo("1969-12-31T23:59:59.999999999Z#");
    }

    @Test
    void descendingAndUniqueIndexHasTheSpecifiedEncoding() {
        Table.of("rows", Row.class, Key.class, Row::key, BY_DAY.unique().descending())
                .put(state, new Row(KEY, DayOfWeek.MONDAY));

        assertThat(entries())
                .startsWith(
                        "_index#rows#day#b2b0b1bbbea6dc#" + PARTS + " ",
                        "_table#rows# text,integer,instant,bytes;day=text:descending:unique");
        assertThatThrownBy(Index.of("a".repeat(55), Key.class, Row::key)::unique)
                .hasMessageContaining("at most 54 characters");
    }

    @Test
    void descendingKeysSortInTheOppositeOrder() {
        Random random = new Random(1);
        KeyType ascending = KeyType.of(Key.class);
        KeyType descending = ascending.reversed();
        List<Key> keys = Stream.generate(() -> new Key(
                        random.nextBoolean() ? "" : randomText(random),
                        random.nextLong() >> (random.nextBoolean() ? 63 : random.nextInt(64)),
                        Instant.ofEpochSecond(random.nextInt(-1, 1), random.nextInt(2)),
                        Bytes.fromHex("00ff00".substring(0, 2 * random.nextInt(4)))))
                .limit(2_000)
                .toList();

        assertThat(keys.stream().sorted(Comparator.comparing(key -> descending.encode(key))))
                .containsExactlyElementsOf(keys.stream()
                        .sorted(Comparator.comparing((Key key) -> ascending.encode(key))
                                .reversed())
                        .toList());
    }

    @Test
    void entriesHaveTheSpecifiedEncoding() {
        ROWS.put(state, new Row(KEY, DayOfWeek.MONDAY));

        assertThat(entries())
                .containsExactly(
                        "_index#rows#day#MONDAY#" + PARTS + " ",
                        "_table#rows# text,integer,instant,bytes;day=text",
                        "rows#" + PARTS + " {\"key\":{\"text\":\"a b#\",\"number\":7,"
                                + "\"time\":\"2026-01-31T12:00:00.500Z\",\"bytes\":\"AP8=\"},\"day\":\"MONDAY\"}");

        Index<Row> added = Index.of("added", Integer.class, row -> 1);
        Table.of("rows", Row.class, Key.class, Row::key, BY_DAY, added).put(state, new Row(KEY, DayOfWeek.MONDAY));
        assertThat(entries())
                .contains(
                        "_build#rows#added# _index#rows#added#",
                        "_table#rows# text,integer,instant,bytes;added=integer;day=text");
    }

    static String randomText(Random random) {
        int[] alphabet = {0, ' ', '#', '$', '%', '&', '2', '3', 'a', 0xff, 0xffff, 0x10000};
        int[] points = random.ints(random.nextInt(3), 0, alphabet.length)
                .map(i -> alphabet[i])
                .toArray();
        return new String(points, 0, points.length);
    }

    static int compareText(String left, String right) {
        return Arrays.compare(left.codePoints().toArray(), right.codePoints().toArray());
    }

    @Test
    void encodedKeysCompareLikeTheirValues() {
        Random random = new Random(1);
        long[] numbers = {Long.MIN_VALUE, -10, -9, -1, 0, 9, 10, Long.MAX_VALUE};
        long[] nanos = {Long.MIN_VALUE, -1, 0, 1, 500_000_000, 1_000_000_000};
        List<Key> keys = Stream.generate(() -> new Key(
                        randomText(random),
                        numbers[random.nextInt(numbers.length)],
                        Instant.EPOCH.plusNanos(nanos[random.nextInt(nanos.length)]),
                        Bytes.utf8(randomText(random))))
                .limit(5_000)
                .distinct()
                .toList();
        KeyType type = KeyType.of(Key.class);

        assertThat(keys.stream()
                        .sorted(Comparator.comparing(Key::text, KeyEncodingTest::compareText)
                                .thenComparingLong(Key::number)
                                .thenComparing(Key::time)
                                .thenComparing(Key::bytes))
                        .map(key -> type.encode(key))
                        .toList())
                .isSorted()
                .doesNotHaveDuplicates();
    }

    @Test
    void valuesWithoutAUniqueSortedEncodingAreRejected() {
        assertThatThrownBy(() -> encode("\ud83d")).hasMessageContaining("unpaired surrogate");
        assertThatThrownBy(() -> encode(Instant.MAX)).hasMessageContaining("years 0 to 9999");
        assertThatThrownBy(() -> encode(LocalDate.of(-1, 1, 1))).hasMessageContaining("years 0 to 9999");
        assertThatThrownBy(() -> encode(new Key(null, 0, Instant.EPOCH, Bytes.EMPTY)))
                .hasMessageContaining("null");
        assertThatThrownBy(() -> encode(1.5)).hasMessageContaining("cannot contain the type Double");
        assertThatThrownBy(() -> KeyType.of(Chain.class)).hasMessageContaining("cannot contain the type Chain");
        assertThatThrownBy(() -> ROWS.rows("a", "7")).hasMessageContaining("part 2");
        assertThatThrownBy(() -> ROWS.rows(KEY).from(1)).hasMessageContaining("part 1");
        assertThatThrownBy(() -> Table.of("_index", Row.class, Key.class, Row::key))
                .hasMessageContaining("a letter");
        assertThatThrownBy(() -> Table.of("a", Row.class, Key.class, Row::key, BY_DAY, BY_DAY))
                .hasMessageContaining("same name");
        assertThatThrownBy(() -> Tables.of(ROWS, ROWS.withDeferredIndexBuilds()))
                .hasMessageContaining("same name");
    }

    @Test
    void auditorNamesARowByTheJsonOfItsParts() {
        ROWS.put(state, new Row(KEY, DayOfWeek.MONDAY));
        Bytes stored = Bytes.utf8("rows#" + PARTS);
        RowName name = new RowName("rows", "[\"a b#\", 7, \"2026-01-31T13:00:00.5+01:00\", \"AP8=\"]");
        Optional<Bytes> layout = state.get(name.layoutKey());

        assertThat(name.storedKey(layout)).isEqualTo(stored);
        assertThat(Stream.of("[]", "a b#", "[\"a b#\",7]")).allMatch(key -> new RowName("rows", key).matches(stored));
        assertThat(Stream.of("a", "[\"a b#\",8]", "[\"a b#\",\"7\"]"))
                .noneMatch(key -> new RowName("rows", key).matches(stored));
        assertThat(new RowName("row", "[]").matches(stored)).isFalse();
        assertThatThrownBy(() -> new RowName("rows", "a b#").storedKey(layout))
                .hasMessageContaining("the parts [text,integer,instant,bytes]");
        assertThatThrownBy(() -> new RowName("rows", "[1,2,3,4]").storedKey(layout))
                .hasMessageContaining("the parts");
        for (String malformed : List.of("[1", "[1]2", "[[1]]", "[1.5]", "[null]", "{\"text\":\"a\"}")) {
            assertThatThrownBy(() -> new RowName("rows", malformed)).hasMessageContaining("as a JSON array");
        }
    }
}
