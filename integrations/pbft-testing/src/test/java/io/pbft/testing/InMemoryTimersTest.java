package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class InMemoryTimersTest {
    private static final Bytes FAIL = Bytes.utf8("fail");

    private final InMemoryState state = new InMemoryState();

    /** Emits the time of each call, and repeats the call after a second. */
    private final StateMachine clock = new StateMachine() {
        @Override
        public Bytes apply(Operation operation, State own) {
            own.emit(Bytes.utf8(Long.toString(operation.timeMillis())), Bytes.EMPTY);
            if (operation.isTimer() && operation.payload().equals(FAIL)) {
                throw new IllegalStateException("a bug");
            }
            own.timers().set("tick", operation.timeMillis() + 1_000, operation.payload());
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView own) {
            return Bytes.EMPTY;
        }
    };

    @Test
    void advancingTheTimeFiresEachTimerAtItsDeadline() {
        state.apply(clock, Operation.of(Bytes.EMPTY));
        state.advanceTo(clock, 2_500);
        state.apply(clock, Operation.of(Bytes.EMPTY));

        assertThat(state.events())
                .extracting(event -> event.key().toUtf8())
                .containsExactly("0", "1000", "2000", "2500");
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
    }

    @Test
    void exceptionOfATimerReachesTheTest() {
        state.apply(clock, Operation.of(FAIL));

        assertThatThrownBy(() -> state.advanceTo(clock, 5_000)).hasMessage("a bug");
        assertThat(state.timers().status("tick")).isEqualTo(new Timer.Standing(Timer.Phase.FAILED, 1_000, "a bug"));
        assertThat(state.events()).hasSize(1);
    }

    @Test
    void timerLayerThatATestCallsDirectlyStillFiresWithTheNextOperation() {
        StateMachine layer = Timers.over(clock);
        Operation ask = Operation.of(Timer.SERVICE.encode(new Timer.Ask("t")));
        layer.apply(ask.withPayload(Timer.SERVICE.encode(new Timer.Set("t", Duration.ZERO, FAIL))), state);

        assertThat(Timer.SERVICE.results().decode(layer.apply(ask, state)).phase())
                .isNotEqualTo(Timer.Phase.WAITING);
    }
}
