package io.pbft.replica.table;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.service.Guard;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses tables with the permissions of a restricted client, under the rules that the host applies to a jar. */
class TablePermissionsTest {
    record Id(String bank, long number) {}

    record Payment(Id id, String payee, int amount) {}

    private static final Index<Payment> BY_PAYEE = Index.of("payee", String.class, Payment::payee);
    private static final Index<Payment> DEBITS =
            Index.of("payee-2", Integer.class, row -> row.amount() < 0 ? row.amount() : null);
    private static final Table<Id, Payment> PAYMENTS =
            Table.of("payments", Payment.class, Id.class, Payment::id, BY_PAYEE, DEBITS);
    private static final Table<Id, Payment> NEIGHBOR =
            Table.of("payment", Payment.class, Id.class, Payment::id, BY_PAYEE);
    private static final Index<Payment> NEWEST =
            Index.of("newest", Id.class, Payment::id).descending();
    private static final Table<Id, Payment> ORDERS =
            Table.of("orders", Payment.class, Id.class, Payment::id, BY_PAYEE, NEWEST);

    private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();

    private static Payment payment(String bank, long number) {
        return new Payment(new Id(bank, number), "bob", 1);
    }

    private List<StateView.Entry> entries() {
        return state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE);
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

    private void restrictedInJar(int level, Consumer<State> work, String prefix) {
        WorkMeter.run(JarRules.atLevel(level, WorkLimits.DEFAULT), () -> {
            restricted(work, prefix);
            return true;
        });
    }

    @Test
    void tableOfALevel7JarReachesItsEntriesWithThePrefixOfItsRows() {
        Consumer<State> work = own -> {
            PAYMENTS.insert(own, payment("west", 1));
            assertThatThrownBy(() -> PAYMENTS.insert(own, payment("west", 1))).hasMessageContaining("ALREADY_EXISTS");
            assertThat(PAYMENTS.rowsBy(BY_PAYEE, "bob").list(own))
                    .containsExactly(PAYMENTS.require(own, new Id("west", 1)));
            assertThat(PAYMENTS.delete(own, new Id("west", 1))).isPresent();
        };

        assertThatThrownBy(() -> restrictedInJar(6, work, "payments#west#")).hasMessageContaining("may not use");
        restrictedInJar(7, work, "payments#west#");
        restrictedInJar(7, work.andThen(own -> PAYMENTS.buildIndexes(own, 1)).andThen(PAYMENTS::drop), "pay");
        assertThat(entries()).isEmpty();
    }

    /** Returns the result or the error that a client with this prefix receives. */
    private String answer(int level, String prefix, Function<State, Object> query) {
        List<Object> result = new ArrayList<>();
        try {
            restrictedInJar(level, own -> result.add(query.apply(own)), prefix);
            return result.getFirst().toString();
        } catch (Rejection e) {
            return e.getMessage();
        }
    }

    private static Optional<String> cursorAfter(String parts) {
        return Optional.of(Base64.getUrlEncoder().encodeToString((parts + "\0").getBytes(UTF_8)));
    }

    @ParameterizedTest
    @ValueSource(ints = {7, 8})
    void answersOfAnIndexDependOnForeignRowsOnlyBelowLevel8(int level) {
        ORDERS.insert(state, new Payment(new Id("west", 1), "alice", 1));
        List<Function<State, Object>> queries = List.of(
                own -> ORDERS.rowsBy(BY_PAYEE, "bob").list(own),
                own -> ORDERS.rowsBy(BY_PAYEE, "bob", "east").list(own),
                own -> ORDERS.rowsBy(BY_PAYEE).from("b").until("c").list(own),
                own -> ORDERS.rowsBy(BY_PAYEE).page(own, Optional.empty(), 1),
                own -> ORDERS.rowsBy(BY_PAYEE, "bob").page(own, cursorAfter("e#0#"), 1),
                own -> ORDERS.rowsBy(NEWEST, "east").page(own, Optional.empty(), 1),
                own -> ORDERS.rowsBy(NEWEST).through("east").list(own));
        Supplier<List<String>> answers = () -> queries.stream()
                .map(query -> answer(level, "orders#west#", query))
                .toList();
        List<String> before = answers.get();
        ORDERS.insert(state, payment("east", 1));

        if (level == 7) {
            assertThat(answers.get()).doesNotContainAnyElementsOf(before);
        } else {
            assertThat(answers.get()).isEqualTo(before).allMatch(text -> text.startsWith("[NOT_PERMITTED]"));
        }
    }

    @Test
    void clientPagesThroughAnIndexRangeThatLiesWithinItsPrefixes() {
        Stream.of(payment("east", 1), payment("west", 1), payment("west", 2), payment("western", 1))
                .forEach(row -> ORDERS.insert(state, row));
        for (Range<Payment> range : List.of(ORDERS.rowsBy(NEWEST, "west"), ORDERS.rowsBy(BY_PAYEE, "bob", "west"))) {
            Consumer<State> work = own -> {
                Page<Payment> first = range.page(own, Optional.empty(), 1);
                Page<Payment> last = range.page(own, first.next(), 1);
                assertThat(last.next()).isEmpty();
                assertThat(List.of(first.rows().getFirst(), last.rows().getFirst()))
                        .containsExactlyInAnyOrder(payment("west", 1), payment("west", 2));
            };
            Stream.of("orders#west#", "orders#we", "orders#").forEach(prefix -> restrictedInJar(8, work, prefix));
        }
        assertThat(answer(8, "orders#", own -> ORDERS.rowsBy(BY_PAYEE).list(own).size()))
                .isEqualTo("4");
    }

    @Test
    void foreignRowInAPermittedRangeFailsThePageAndNoCursorFindsItsKey() {
        ORDERS.insert(state, new Payment(new Id("east", 1), "west", 1));
        Range<Payment> range = ORDERS.rowsBy(BY_PAYEE, "west");

        for (Optional<String> cursor : List.of(Optional.<String>empty(), cursorAfter("e#0#"), cursorAfter("f#0#"))) {
            assertThat(answer(8, "orders#west#", own -> range.page(own, cursor, 1)))
                    .startsWith("[NOT_PERMITTED]");
        }
    }

    @Test
    void boundCannotFindTheKeyOfAForeignRow() {
        ORDERS.insert(state, new Payment(new Id("east", 1), "west", 1));
        Payment own = new Payment(new Id("west", 1), "west", 1);
        ORDERS.insert(state, own);
        Range<Payment> range = ORDERS.rowsBy(BY_PAYEE, "west");

        for (Range<Payment> probe : List.of(range.from("e"), range.from("f"), range.until("e"), range.through("e"))) {
            assertThat(answer(8, "orders#west#", probe::list)).startsWith("[NOT_PERMITTED]");
        }
        assertThat(answer(8, "orders#west#", range.from("west").through("west")::list))
                .isEqualTo(List.of(own).toString());
        assertThat(answer(7, "orders#west#", range.until("e")::list)).isEqualTo("[]");
    }

    @Test
    void cursorOfALevel7JarContinuesAtLevel8() {
        Stream.of(1, 2, 3).forEach(number -> ORDERS.insert(state, payment("west", number)));
        for (Range<Payment> range : List.of(ORDERS.rows(), ORDERS.rowsBy(BY_PAYEE), ORDERS.rowsBy(NEWEST, "west"))) {
            Function<State, Object> next =
                    own -> range.page(own, Optional.empty(), 1).next().orElseThrow();
            String old = answer(7, "orders#", next);

            assertThat(answer(8, "orders#", next)).isNotEqualTo(old);
            assertThat(answer(
                            8,
                            "orders#",
                            own -> range.page(own, Optional.of(old), 9).rows()))
                    .isEqualTo(range.list(state).subList(1, 3).toString());
        }
        assertThat(answer(7, "orders#", own -> ORDERS.rows().page(own, Optional.of("null"), 9)))
                .isEqualTo(new Page<>(List.of(), Optional.empty()).toString());
    }

    @Test
    void exemptionOfATableOpensNoOtherEntry() {
        PAYMENTS.insert(state, payment("west", 1));
        PAYMENTS.insert(state, payment("east", 1));
        NEIGHBOR.insert(state, payment("west", 1));
        Bytes layout = Bytes.utf8("_table#payments#");
        List<Consumer<State>> forbidden = List.of(
                own -> own.get(layout),
                own -> own.put(Bytes.utf8("_own"), Bytes.EMPTY),
                own -> own.scan(PAYMENTS.rowsBy(BY_PAYEE).prefix(), Bytes.EMPTY, 1),
                own -> PAYMENTS.rowsBy(BY_PAYEE, "bob").list(own),
                own -> PAYMENTS.delete(own, new Id("east", 1)),
                PAYMENTS::drop,
                own -> NEIGHBOR.rowsBy(BY_PAYEE, "nobody").list(own),
                own -> {
                    Index<Payment> prying = Index.of("payee", String.class, row -> "" + own.get(layout));
                    Table.of("payments", Payment.class, Id.class, Payment::id, prying)
                            .put(own, payment("west", 2));
                },
                own -> PAYMENTS.get(
                        new StateView() {
                            @Override
                            public Optional<Bytes> get(Bytes key) {
                                return own.get(key.equals(layout) ? Bytes.utf8("_own") : key);
                            }

                            @Override
                            public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
                                return own.scan(prefix, from, limit);
                            }
                        },
                        new Id("west", 1)));
        List<StateView.Entry> before = entries();

        for (Consumer<State> work : forbidden) {
            Consumer<State> allowed = own -> PAYMENTS.require(own, new Id("west", 1));
            restrictedInJar(7, allowed, "payments#west#");
            assertThatThrownBy(() -> restrictedInJar(7, allowed.andThen(work), "payments#west#"))
                    .hasMessageContaining("may not use");
        }
        assertThat(entries()).isEqualTo(before);
    }
}
