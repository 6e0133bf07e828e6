package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import java.time.Duration;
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

    /** Counts to the number in the payload, and reads the state for each multiple of 1,000. */
    public static final class Counter implements ServiceProvider, StateMachine {
        @Override
        public String name() {
            return "counter";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.EMPTY);
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            for (int left = Integer.parseInt(operation.payload().toUtf8()); left > 0; left--) {
                if (left % 1_000 == 0) {
                    var unused = state.get(operation.payloadView());
                }
            }
            return Bytes.EMPTY;
        }
    }

    @Test
    void workLimitsCoverStateAccessesAlwaysAndLoopsInReloadedClasses() {
        state.setLimits(new WorkLimits(1_000_000, 500));
        Operation manyReads = Operation.of(Bytes.utf8("9000000"));
        assertThatThrownBy(() -> state.apply(new Counter(), manyReads)).hasMessageContaining("1000000 steps");
        assertThat(state.get(manyReads.payload())).isEmpty();

        Operation longLoop = Operation.of(Bytes.utf8("2000000"));
        assertThat(state.query(new Counter(), longLoop)).isEqualTo(Bytes.EMPTY);
        StateMachine reloaded =
                PinnedJar.ofClass("counter", 1, Counter.class).newProvider().create();
        assertThatThrownBy(() -> state.query(reloaded, longLoop)).hasMessageContaining("1000000 steps");
    }

    /** An embedded state machine has no limits on a replica, and had none in the test kit of release 0.5.0. */
    @Test
    void stateMachineHasNoWorkLimitsUnlessTheTestSetsThem() {
        Operation manyReads = Operation.of(Bytes.utf8("60000000"));
        assertThat(state.apply(new Counter(), manyReads)).isEqualTo(Bytes.EMPTY);
        assertThat(state.query(new Counter(), manyReads)).isEqualTo(Bytes.EMPTY);

        state.setLimits(WorkLimits.DEFAULT);
        assertThatThrownBy(() -> state.apply(new Counter(), manyReads)).hasMessageContaining("10000000 steps");
    }

    /** Without a replica's schedule, the layer fires its timers inside the next operation. */
    @Test
    void timerInsideAnOperationHasItsOwnLimitAndAFreeRollback() {
        state.setLimits(WorkLimits.DEFAULT);
        StateMachine layer = Timers.over(new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State own) {
                for (int i = 0; !operation.payload().isEmpty(); i++) {
                    own.put(Bytes.utf8("key" + i), Bytes.EMPTY);
                }
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView own) {
                return Bytes.EMPTY;
            }
        });
        layer.apply(Operation.of(Timer.SERVICE.encode(new Timer.Set("t", Duration.ZERO, ACCOUNT))), state);
        state.apply(layer, Operation.of(Bytes.EMPTY).withTimeMillis(1));
        assertThat(state.get(Bytes.utf8("key0"))).isEmpty();
        Bytes status = state.query(layer, Operation.of(Timer.SERVICE.encode(new Timer.Ask("t"))));
        assertThat(Timer.SERVICE.results().decode(status).phase()).isEqualTo(Timer.Phase.FAILED);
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
