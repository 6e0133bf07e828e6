package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.service.Guard;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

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
