package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Page;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Guard;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TableTest {
    record Id(String bank, long number) {}

    record Payment(Id id, String payee, int amount) {}

    record Listing(Page<Payment> page) {}

    private static final Index<Payment> BY_PAYEE = Index.of("payee", String.class, Payment::payee);
    private static final Index<Payment> DEBITS =
            Index.of("payee-2", Integer.class, row -> row.amount() < 0 ? row.amount() : null);
    private static final Table<Id, Payment> PLAIN = Table.of("payments", Payment.class, Id.class, Payment::id);
    private static final Table<Id, Payment> PAYMENTS =
            Table.of("payments", Payment.class, Id.class, Payment::id, BY_PAYEE, DEBITS);
    private static final Table<Id, Payment> NEIGHBOR =
            Table.of("payment", Payment.class, Id.class, Payment::id, BY_PAYEE);

    private final State state = new MapState();

    private static Payment payment(String bank, long number) {
        return new Payment(new Id(bank, number), "bob", 1);
    }

    private List<StateView.Entry> entries() {
        return state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE);
    }

    private List<Payment> allPages(Range<Payment> range, int limit) {
        List<Payment> rows = new ArrayList<>();
        Optional<String> cursor = Optional.empty();
        do {
            Page<Payment> page = range.page(state, cursor, limit);
            assertThat(page.rows().size()).isBetween(cursor.isEmpty() ? 0 : 1, limit);
            rows.addAll(page.rows());
            cursor = page.next();
        } while (cursor.isPresent());
        return rows;
    }

    /** The indexes are also removed and added at random, and built in small steps between the writes. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void rowsAndIndexesMatchAModel(int seed) {
        Random random = new Random(seed);
        TreeMap<Id, Payment> model = new TreeMap<>(
                Comparator.comparing(Id::bank, KeyEncodingTest::compareText).thenComparingLong(Id::number));
        List<String> names = Stream.generate(() -> KeyEncodingTest.randomText(random))
                .limit(6)
                .toList();
        int indexChecks = 0;
        for (int step = 0; step < 1_000; step++) {
            Table<Id, Payment> table = random.nextInt(100) == 0 ? PLAIN : PAYMENTS;
            String name = names.get(random.nextInt(names.size()));
            Id id = new Id(names.get(random.nextInt(names.size())), random.nextInt(-4, 4));
            Payment row = new Payment(id, name, random.nextInt(-3, 3));
            switch (random.nextInt(4)) {
                case 0 -> assertThat(table.delete(state, id)).isEqualTo(Optional.ofNullable(model.remove(id)));
                case 1 -> NEIGHBOR.put(state, row);
                default -> model.put(id, table.put(state, row));
            }
            assertThat(table.get(state, id)).isEqualTo(Optional.ofNullable(model.get(id)));
            int low = random.nextInt(-4, 4);
            int high = random.nextInt(-4, 4);
            int limit = random.nextInt(1, 5);
            assertThat(allPages(table.rows(name).from(low).until(high), limit))
                    .isEqualTo(model.values().stream()
                            .filter(p -> p.id().bank().equals(name) && p.id().number() >= low && p.id().number() < high)
                            .toList());
            if (PAYMENTS.buildIndexes(state, random.nextInt(1, 9))) {
                indexChecks++;
                assertThat(allPages(PAYMENTS.rowsBy(BY_PAYEE, name), limit))
                        .isEqualTo(model.values().stream()
                                .filter(p -> p.payee().equals(name))
                                .toList());
                assertThat(allPages(PAYMENTS.rowsBy(DEBITS).through(high), limit))
                        .isEqualTo(model.values().stream()
                                .filter(p -> p.amount() < 0 && p.amount() <= high)
                                .sorted(Comparator.comparingInt(Payment::amount))
                                .toList());
            }
        }
        assertThat(indexChecks).isBetween(300, 990);
        assertThat(PAYMENTS.rows().list(state)).containsExactlyElementsOf(model.values());
        NEIGHBOR.drop(state);
        model.keySet().forEach(id -> PAYMENTS.delete(state, id));
        assertThat(PAYMENTS.buildIndexes(state, 1_000)).isTrue();
        assertThat(entries()).extracting(entry -> entry.key().toUtf8()).containsExactly("_table#payments#");
    }

    @Test
    void failedWritesChangeNothing() {
        Id id = PAYMENTS.insert(state, payment("west", 1)).id();
        List<StateView.Entry> before = entries();

        assertThatThrownBy(() -> PAYMENTS.insert(state, new Payment(id, "eve", 2)))
                .hasMessage("[ALREADY_EXISTS] the row payments#west#0000000000000000001# already exists");
        assertThatThrownBy(() -> PAYMENTS.update(state, new Id("west", 2), row -> row))
                .hasMessageContaining("[NOT_FOUND]");
        assertThatThrownBy(() -> PAYMENTS.update(state, id, row -> payment("east", 1)))
                .hasMessageContaining("cannot change the key");
        assertThatThrownBy(() -> PAYMENTS.put(state, new Payment(id, "x".repeat(Table.KEY_BYTES_MAX), -1)))
                .hasMessageContaining("at most 1024 bytes, not 1025");
        assertThatThrownBy(() -> PAYMENTS.put(state, new Payment(id, "x".repeat(Table.ROW_BYTES_MAX), -1)))
                .hasMessageContaining("at most 131072 bytes");
        assertThatThrownBy(() -> restricted(own -> PAYMENTS.delete(own, id), "payments#", "_table#"))
                .hasMessageContaining("may not use");
        assertThat(entries()).isEqualTo(before);
    }

    private void restricted(Consumer<State> work, String... prefixes) {
        StateMachine service = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State own) {
                work.accept(own);
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView view) {
                throw new UnsupportedOperationException();
            }
        };
        Rights rights = new Rights(false, Stream.of(prefixes).map(Bytes::utf8).toList());
        Guard.over(service).apply(Operation.of(Bytes.EMPTY).withRights(rights), state);
    }

    @Test
    void clientWithAPrefixReachesOnlyItsOwnRows() {
        String west = PAYMENTS.rows("west").prefix().toUtf8();
        restricted(own -> PAYMENTS.insert(own, payment("west", 1)), west, "_");
        PAYMENTS.insert(state, payment("western", 1));

        restricted(
                own -> assertThat(PAYMENTS.rowsBy(BY_PAYEE, "bob", "west").list(own))
                        .hasSize(1),
                west,
                "_");
        List<Consumer<State>> forbidden = List.of(
                own -> PAYMENTS.get(own, new Id("western", 1)),
                own -> PAYMENTS.put(own, payment("east", 1)),
                own -> PAYMENTS.rows().list(own),
                own -> PAYMENTS.rowsBy(BY_PAYEE, "bob").list(own));
        forbidden.forEach(
                work -> assertThatThrownBy(() -> restricted(work, west, "_")).hasMessageContaining("may not use"));
    }

    @Test
    void noCursorLeavesTheRange() {
        for (String bank : List.of("east", "west", "western")) {
            IntStream.range(0, 9).forEach(number -> PAYMENTS.put(state, payment(bank, number)));
        }
        Range<Payment> range = PAYMENTS.rows("west").from(3).until(6);
        List<Payment> allowed = range.list(state);
        Stream<String> forged = Stream.of("", "#\0", "0".repeat(9_000) + "#\0", "~#\0")
                .map(Bytes::utf8)
                .map(key -> Base64.getUrlEncoder().encodeToString(key.toByteArray()));
        Stream<String> foreign = IntStream.range(1, 9)
                .mapToObj(limit -> PAYMENTS.rows("east")
                        .page(state, Optional.empty(), limit)
                        .next()
                        .orElseThrow());

        assertThat(allowed).hasSize(3);
        Stream.concat(forged, foreign)
                .forEach(cursor -> assertThat(range.page(state, Optional.of(cursor), Integer.MAX_VALUE)
                                .rows())
                        .isSubsetOf(allowed));
        assertThatThrownBy(() -> range.page(state, Optional.of("?"), 1)).hasMessageContaining("cursor is invalid");
        assertThatThrownBy(() -> range.page(state, Optional.empty(), 0)).hasMessageContaining("at least 1");
    }

    @Test
    void cursorBelongsToItsTableIndexAndDirection() {
        Index<Payment> reversed = BY_PAYEE.descending();
        Index<Payment> twin = Index.of("twin", String.class, Payment::payee);
        Table<Id, Payment> later = Table.of("payments", Payment.class, Id.class, Payment::id, reversed, twin);
        IntStream.range(0, 3).forEach(number -> PAYMENTS.put(state, payment("west", number)));
        Optional<String> cursor = PAYMENTS.rowsBy(BY_PAYEE, "bob")
                .page(state, Optional.empty(), 1)
                .next();

        for (Range<Payment> foreign : List.of(
                PAYMENTS.rows(),
                PAYMENTS.rowsBy(BY_PAYEE),
                NEIGHBOR.rowsBy(BY_PAYEE, "bob"),
                later.rowsBy(twin, "bob"),
                later.rowsBy(reversed, "bob"))) {
            assertThatThrownBy(() -> foreign.page(state, cursor, 1)).hasMessageContaining("cursor is invalid");
        }
        for (String text : List.of("null", "undefined1", "_w", "AA", "0".repeat(9_000))) {
            assertThatThrownBy(() -> PAYMENTS.rows().page(state, Optional.of(text), 1))
                    .hasMessageContaining("cursor is invalid");
        }
    }

    @Test
    void pageTravelsInJsonAndItsCursorSurvivesTheDeletionOfItsRow() {
        IntStream.range(0, 3).forEach(number -> PAYMENTS.put(state, payment("west", number)));
        Format<Listing> format = Format.exactJson(Listing.class);
        Page<Payment> first = format.decode(
                        format.encode(new Listing(PAYMENTS.rows().page(state, Optional.empty(), 2))))
                .page();
        first.rows().forEach(row -> PAYMENTS.delete(state, row.id()));

        assertThat(PAYMENTS.rows().page(state, first.next(), 1))
                .isEqualTo(new Page<>(List.of(payment("west", 2)), Optional.empty()));
    }

    @Test
    void pageOfLargeRowsFitsIntoAResult() {
        IntStream.range(0, 5).forEach(n -> PLAIN.put(state, new Payment(new Id("west", n), "x".repeat(50_000), 1)));

        assertThat(PLAIN.rows().page(state, Optional.empty(), 100).rows()).hasSize(2);
        assertThat(allPages(PLAIN.rows(), 100)).hasSize(5);
    }

    @Test
    void costOfAPageDependsOnlyOnItsRows() {
        IntStream.range(0, 2_000).forEach(number -> PAYMENTS.put(state, payment("west", number)));
        IntStream.range(0, 1_000).forEach(number -> PAYMENTS.delete(state, new Id("west", number)));

        for (Range<Payment> range : List.of(PAYMENTS.rows("west"), PAYMENTS.rowsBy(BY_PAYEE, "bob", "west"))) {
            Optional<String> middle = range.page(state, Optional.empty(), 500).next();
            AccessCounter counter = new AccessCounter();
            assertThat(range.page(counter.wrap(state), Optional.empty(), 10).rows())
                    .hasSize(10);
            assertThat(range.page(counter.wrap(state), middle, 10).rows()).hasSize(10);
            assertThat(range.until(1_010).list(counter.wrap(state))).hasSize(10);
            assertThat(counter.entriesAccessed).isLessThan(3 * 30);
        }
    }
}
