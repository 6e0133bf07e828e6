package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import org.junit.jupiter.api.Test;

class InMemoryStateTest {
    private static final Bytes ACCOUNT = Bytes.utf8("account/a");

    private final InMemoryState state = new InMemoryState();

    @Test
    void operationSeesPreparedEntriesAndRecordsItsEvents() {
        state.put(ACCOUNT, Bytes.utf8("41"));
        assertThat(state.apply(new Ledger(1), Operation.of(ACCOUNT)).toUtf8()).isEqualTo("42");
        assertThat(state.query(new Ledger(1), Operation.of(ACCOUNT)).toUtf8()).isEqualTo("42");
        assertThat(state.events()).containsExactly(new InMemoryState.Event(ACCOUNT, Bytes.utf8("42")));
        assertThat(state.delete(ACCOUNT)).isTrue();
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10)).isEmpty();
    }

    @Test
    void failedMigrationIsRolledBackAndRethrown() {
        RuntimeException failure = new ArithmeticException("overflow");
        Releases bank = Releases.of("bank", 1, new Ledger(1)).with(2, new Ledger(100), migrated -> {
            Ledger.toCents(migrated);
            migrated.emit(ACCOUNT, Bytes.EMPTY);
            throw failure;
        });
        state.put(ACCOUNT, Bytes.utf8("1"));
        assertThatThrownBy(() -> state.activate(bank, "bank", 2)).isSameAs(failure);
        assertThat(state.events()).isEmpty();
        assertThat(state.apply(bank, Operation.of(ACCOUNT)).toUtf8()).isEqualTo("2");
    }

    @Test
    void enforcesTheLimitsOfAReplica() {
        assertThatThrownBy(() -> state.put(Bytes.EMPTY, ACCOUNT)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> state.put(ACCOUNT, Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX + 1])))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void rejectsUnknownServicesAndVersions() {
        assertThatThrownBy(() -> state.activate(Ledger.releases("bank"), "shop", 2))
                .hasMessageContaining("\"bank\", not \"shop\"");
        assertThatThrownBy(() -> state.activate(Ledger.releases("bank"), "bank", 3))
                .hasMessageContaining("only versions [1, 2]");
    }

    private static final class Drawing implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return operation.newRandom().nextBytes(16);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            throw new IllegalArgumentException("invalid", new StackOverflowError());
        }
    }

    @Test
    void repeatedOperationGetsDifferentButReproducibleRandomValues() {
        InMemoryState fresh = new InMemoryState();
        Operation operation = Operation.of(Bytes.EMPTY);
        assertThat(fresh.apply(new Drawing(), operation))
                .isNotEqualTo(fresh.apply(new Drawing(), operation))
                .isEqualTo(new InMemoryState().apply(new Drawing(), operation));
    }

    @Test
    void wrappedStackOverflowIsNoOrdinaryFailure() {
        assertThatThrownBy(() -> new InMemoryState().query(new Drawing(), Operation.of(Bytes.EMPTY)))
                .isInstanceOf(StackOverflowError.class);
    }
}
