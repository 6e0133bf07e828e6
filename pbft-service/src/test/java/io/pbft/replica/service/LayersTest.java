package io.pbft.replica.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Rights;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LayersTest {
    private static final Bytes KEY = Bytes.utf8("key");
    private static final Timer.Ask ASK = new Timer.Ask("t");

    private final State state = new MapState();
    private final StateMachine machine =
            Bundles.over(Timers.over(Services.of(new KvStateMachine()).with("kv", new KvStateMachine())));

    private Bytes apply(Bytes payload, long timeMillis) {
        return machine.apply(Operation.of(payload).withTimeMillis(timeMillis), state);
    }

    private Timer.Standing timer(Timer asked, long timeMillis) {
        return Timer.SERVICE.results().decode(apply(Timer.SERVICE.encode(asked), timeMillis));
    }

    private Optional<String> value(Bytes key) {
        Operation get = Operation.of(new KvOperation.Get(key).encode());
        return ((KvResult.Value) KvResult.decode(machine.query(get, state)))
                .value()
                .map(Bytes::toUtf8);
    }

    private static Bytes put(String value) {
        return new KvOperation.Put(KEY, Bytes.utf8(value)).encode();
    }

    @Test
    void bundleSpansServicesAndReturnsResultsInOrder() {
        Bytes other = Service.prefix("kv").concat(new KvOperation.Increment(KEY, 7).encode());
        List<Bytes> results = Bundle.results(apply(Bundle.of(List.of(put("1"), other)), 1));
        assertThat(results.stream().map(KvResult::decode))
                .containsExactly(new KvResult.Done(), new KvResult.Incremented(7));
        assertThat(value(KEY)).contains("1");
    }

    @Test
    void malformedBundleIsRejectedWithAMessage() {
        for (String bytes : new String[] {"fe", "fe00000002", "fe0000000100000002ab", "fe7fffffff", "fe0000000000"}) {
            assertThatThrownBy(() -> apply(Bytes.fromHex(bytes), 1))
                    .as(bytes)
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageStartingWith("this is no bundle");
        }
        assertThatThrownBy(() -> Bundle.of(List.of())).hasMessageContaining("1 to 1024 operations, not 0");
    }

    @Test
    void timerFiresWhenDue() {
        Timer.Set set = new Timer.Set("t", Duration.ofMillis(100), put("late"));
        assertThat(timer(set, 1_000)).isEqualTo(new Timer.Standing(Timer.Phase.WAITING, 1_100, ""));
        timer(ASK, 1_099);
        assertThat(value(KEY)).isEmpty();
        assertThat(timer(ASK, 1_100)).isEqualTo(Timer.Standing.NONE);
        assertThat(value(KEY)).contains("late");
    }

    @Test
    void postponedOrCancelledTimerDoesNotFire() {
        Timer.Set set = new Timer.Set("t", Duration.ofMillis(100), put("late"));
        timer(set, 1_000);
        timer(set, 1_090);
        assertThat(timer(ASK, 1_150).timeMillis()).isEqualTo(1_190);
        assertThat(timer(new Timer.Cancel("t"), 1_180).phase()).isEqualTo(Timer.Phase.WAITING);
        assertThat(timer(ASK, 5_000)).isEqualTo(Timer.Standing.NONE);
        assertThat(value(KEY)).isEmpty();
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10)).isEmpty();
    }

    /** The scheduled operation is a bundle, so the bundle layer must be inside the timer layer. */
    @Test
    void failedTimerOperationIsRolledBackAndRecordsItsError() {
        StateMachine twoSteps = Timers.over(Bundles.over(new KvStateMachine()));
        Bytes wrong = Bundle.of(List.of(put("half"), new KvOperation.Increment(KEY, 1).encode()));
        Operation set = Operation.of(Timer.SERVICE.encode(new Timer.Set("t", Duration.ZERO, wrong)));
        twoSteps.apply(set, state);
        Operation ask = Operation.of(Timer.SERVICE.encode(ASK));
        assertThat(Timer.SERVICE.results().decode(twoSteps.apply(ask, state)))
                .isEqualTo(new Timer.Standing(Timer.Phase.FAILED, 0, "the value is not a number in decimal digits"));
        assertThat(value(KEY)).isEmpty();
    }

    @Test
    void timersArePerClientAndFireInOrder() {
        Bytes set = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(10), put("first")));
        Bytes later = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(20), put("second")));
        machine.apply(Operation.of(later).withClient(1), state);
        machine.apply(Operation.of(set).withClient(2), state);
        machine.apply(Operation.of(Timer.SERVICE.encode(new Timer.Cancel("t"))).withClient(3), state);
        timer(ASK, 15);
        assertThat(value(KEY)).contains("first");
        timer(ASK, 20);
        assertThat(value(KEY)).contains("second");
    }

    /** Otherwise the missing timer would make every later operation fail. */
    @Test
    void timerCanCancelOrPostponeAnotherDueTimer() {
        timer(new Timer.Set("a", Duration.ofMillis(1), Timer.SERVICE.encode(new Timer.Cancel("b"))), 1);
        timer(new Timer.Set("b", Duration.ofMillis(2), put("cancelled")), 1);
        Timer.Set off = new Timer.Set("d", Duration.ofDays(1), put("put off"));
        timer(new Timer.Set("c", Duration.ofMillis(3), Timer.SERVICE.encode(off)), 1);
        timer(new Timer.Set("d", Duration.ofMillis(4), put("too early")), 1);
        assertThat(timer(new Timer.Ask("b"), 100)).isEqualTo(Timer.Standing.NONE);
        assertThat(value(KEY)).isEmpty();
        assertThat(timer(new Timer.Ask("d"), 100).phase()).isEqualTo(Timer.Phase.WAITING);
        timer(ASK, 100 + Duration.ofDays(1).toMillis());
        assertThat(value(KEY)).contains("put off");
    }

    /** Otherwise the timers of other clients could make an operation in the same batch fail. */
    @Test
    void timersLeaveEventBudgetForTheBatch() {
        for (int i = 0; i < 20; i++) {
            Bytes late = new KvOperation.Put(Bytes.utf8("late" + i), Bytes.wrap(new byte[200_000])).encode();
            timer(new Timer.Set("t" + i, Duration.ofMillis(10), late), 1);
        }
        Operation ask = Operation.of(Timer.SERVICE.encode(ASK)).withTimeMillis(20);
        for (int i = 0; i < 5; i++) {
            machine.apply(ask.withSeq(7), state);
        }
        assertThat(state.scan(Bytes.utf8("late"), Bytes.EMPTY, 100)).hasSize(14);
        machine.apply(ask.withSeq(8), state);
        assertThat(state.scan(Bytes.utf8("late"), Bytes.EMPTY, 100)).hasSize(20);
    }

    @Test
    void readOnlyClientCannotSetTimers() {
        Bytes set = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofDays(1), put("late")));
        Operation reader = Operation.of(set).withRights(new Rights(true, List.of()));
        assertThatThrownBy(() -> machine.apply(reader, state)).hasMessage("client 0 may only read");
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10)).isEmpty();
    }

    /** Results stay in memory until the bundle completes, so the limit must be checked early. */
    @Test
    void bundleWithOversizedResultsFailsEarly() {
        StateMachine counting = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State view) {
                view.put(KEY, view.get(KEY).orElse(Bytes.EMPTY).concat(Bytes.utf8("x")));
                return Bytes.wrap(new byte[Limits.RESULT_BYTES_MAX / 4]);
            }

            @Override
            public Bytes query(Operation operation, io.pbft.checkpoint.StateView view) {
                return Bytes.EMPTY;
            }
        };
        Operation many = Operation.of(Bundle.of(java.util.Collections.nCopies(Bundle.OPERATIONS_MAX, KEY)));
        assertThatThrownBy(() -> Bundles.over(counting).apply(many, state))
                .hasMessage("the results of a bundle have at most 262144 bytes together: ask in several");
        assertThat(value(KEY)).contains("xxxxx");
    }

    @Test
    void timerRunsWithThePermissionsOfItsClient() {
        Rights other = new Rights(false, List.of(Bytes.utf8("other")));
        Bytes set = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(1), put("stolen")));
        machine.apply(Operation.of(set).withRights(other), state);
        assertThat(timer(ASK, 1).failure()).isEqualTo("client 0 may not use keys that begin like this one");
        assertThat(value(KEY)).isEmpty();
    }

    @Test
    void timerEntriesAreHiddenFromTheService() {
        Bytes entry = Bytes.fromHex("ffff6e");
        StateMachine around = Timers.over(new KvStateMachine());
        Operation put = Operation.of(new KvOperation.Put(entry, KEY).encode());
        assertThatThrownBy(() -> around.apply(put, state)).hasMessageContaining("belongs to");
        timer(new Timer.Set("t", Duration.ofDays(1), KEY), 1);
        Operation scan = Operation.of(new KvOperation.Scan(Bytes.EMPTY, Optional.empty(), 9).encode());
        assertThat(KvResult.decode(around.query(scan, state))).isEqualTo(new KvResult.Entries(List.of(), false));
    }

    @Test
    void guardEnforcesPermissionsForAnyService() {
        StateMachine guarded = Guard.over(new StateMachine() {
            @Override
            public Bytes apply(Operation operation, io.pbft.checkpoint.State view) {
                view.put(operation.payload(), KEY);
                return KEY;
            }

            @Override
            public Bytes query(Operation operation, io.pbft.checkpoint.StateView view) {
                return view.get(operation.payload()).orElse(Bytes.EMPTY);
            }
        });
        Operation own = Operation.of(Bytes.utf8("own/1")).withRights(new Rights(false, List.of(Bytes.utf8("own/"))));
        guarded.apply(own, state);
        assertThatThrownBy(() -> guarded.apply(own.withPayload(KEY), state))
                .hasMessageContaining("may not use these keys");
        assertThatThrownBy(() -> guarded.query(own.withPayload(KEY), state))
                .hasMessageContaining("may not use these keys");

        Operation reader = own.withRights(new Rights(true, List.of()));
        assertThat(guarded.apply(reader, state)).as("ordered read").isEqualTo(KEY);
        assertThat(guarded.apply(reader.withPayload(Bytes.utf8("new")), state)).isEqualTo(Bytes.EMPTY);
        assertThat(state.get(Bytes.utf8("new"))).isEmpty();
    }
}
