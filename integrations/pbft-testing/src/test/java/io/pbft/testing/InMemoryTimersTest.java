package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Timers;
import io.pbft.replica.service.TypedService;
import java.time.Duration;
import java.time.Instant;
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

    static final class Offer extends TypedService {
        record Open(Instant deadline, boolean withHandler) implements Command<Boolean> {}

        record Expire(String reason) {}

        Offer() {
            super("offer");
            onCommand(Open.class, (open, tx) -> {
                boolean existed = tx.cancelTimer("offer");
                tx.setTimer("offer", open.deadline(), open.withHandler() ? new Expire("late") : open);
                return existed;
            });
            onTimer(Expire.class, (expire, tx) -> tx.emit(tx.caller() + " " + tx.now(), expire));
        }
    }

    @Test
    void typedTimerReachesItsHandlerWhichNoClientCanCall() {
        Offer offer = new Offer();
        assertThat(state.call(offer, new Offer.Open(Instant.ofEpochSecond(1), true)))
                .isFalse();
        assertThat(state.call(offer, new Offer.Open(Instant.ofEpochSecond(2, 1), true)))
                .isTrue();
        assertThatThrownBy(() -> state.call(offer, new Offer.Open(Instant.EPOCH, false)))
                .hasMessageContaining("onTimer");

        state.advanceTo(offer, Instant.ofEpochSecond(9));

        assertThat(state.events())
                .extracting(event -> event.key().toUtf8())
                .containsExactly("pbft:timer 1970-01-01T00:00:02.001Z");
        Operation forged = Operation.of(state.events().get(0).body());
        assertThatThrownBy(() -> state.apply(offer.create(), forged)).hasMessageContaining("INVALID_OPERATION");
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

    @Test
    void timerThatATestSetsDirectlyFiresBeforeALaterOneThatItSetThroughTheState() {
        StateMachine layer = Timers.over(clock);
        state.apply(layer, timerOperation(new Timer.Set("late", Duration.ofSeconds(9), Bytes.EMPTY)));
        layer.apply(timerOperation(new Timer.Set("early", Duration.ofSeconds(1), Bytes.EMPTY)), state);

        state.apply(layer, timerOperation(new Timer.Ask("early")).withTimeMillis(1_000));

        assertThat(state.events()).extracting(event -> event.key().toUtf8()).containsExactly("1000");
    }

    private static Operation timerOperation(Timer timer) {
        return Operation.of(Timer.SERVICE.encode(timer));
    }
}
