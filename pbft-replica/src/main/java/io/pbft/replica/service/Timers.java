package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Timer.Standing;
import io.pbft.replica.FailureText;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.timer.TimerTable;
import java.util.List;
import java.util.Optional;

/**
 * A layer that lets clients schedule operations with a {@link Timer}. Other operations pass through unchanged.
 *
 * <p>Timers use the agreed time, which advances only when operations are ordered. Before each operation, up to {@value
 * #DUE_MAX} due timers fire in order of their due time. On an idle cluster, timers therefore wait for the next
 * operation. A scheduled operation runs as the client that set the timer, with the permissions that the client had at
 * that time. If it fails, only that operation is rolled back, and the timer records the error.
 *
 * <p>Place this layer around {@link Services} or inside a named service. Its keys start with the bytes 0xFF 0xFF, which
 * the wrapped service cannot use.
 */
public final class Timers implements StateMachine {
    /** The maximum number of timers that fire before one operation. */
    private static final int DUE_MAX = 8;

    /** The event budget of all timers in a batch. It leaves capacity for the events of the batch's own operations. */
    private static final int EMITTED_BYTES_MAX = Limits.EMITTED_BYTES_MAX / 8 * 3;

    private static final int EACH_EMITS_MAX = Limits.EMITTED_BYTES_MAX / 16;

    private final StateMachine inner;

    private Timers(StateMachine inner) {
        this.inner = inner;
    }

    public static Timers over(StateMachine inner) {
        return new Timers(inner);
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        // Each timer is checked against the size limit separately. Otherwise a timer that grows the state would make
        // every
        // later operation fail, including the deletes that free space.
        state.sizeLimit().exempt(() -> fireDue(operation, state));
        return run(operation, state);
    }

    /** Returns the bytes that timers have emitted in this batch. */
    private int fireDue(Operation operation, State state) {
        TimerTable table = new TimerTable(state);
        List<TimerTable.Due> all = table.due(operation.timeMillis(), DUE_MAX);
        int before = all.isEmpty() ? 0 : table.emitted(operation.seq());
        int emitted = before;
        for (TimerTable.Due due : all) {
            if (emitted + EACH_EMITS_MAX > EMITTED_BYTES_MAX) {
                break;
            }
            Optional<TimerTable.Entry> timer = table.take(due);
            if (timer.isPresent()) {
                emitted += execute(due, timer.get(), operation, state);
            }
        }
        if (emitted > before) {
            table.emitted(operation.seq(), emitted);
        }
        return emitted;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices().stream()
                .map(service -> service.within(state -> OwnState.without(state, TimerTable.OWN)))
                .toList();
    }

    /** Runs a timer's operation and returns the bytes that it emitted. */
    private int execute(TimerTable.Due due, TimerTable.Entry timer, Operation now, State state) {
        Attempt attempt = new Attempt(state, EACH_EMITS_MAX);
        // The result is discarded, so no client's result budget applies.
        Operation scheduled = now.withPayload(timer.content())
                .withClient(due.client())
                .withRights(timer.rights())
                .withResultBytesMax(Limits.RESULT_BYTES_MAX);
        try {
            state.sizeLimit().enforce(() -> run(scheduled, attempt));
        } catch (Exception e) {
            attempt.undo();
            new TimerTable(state).failed(due, FailureText.describe(e));
            return 0;
        }
        return attempt.keep();
    }

    private Bytes run(Operation operation, State state) {
        if (!Timer.is(operation.payloadView())) {
            return inner.apply(operation, OwnState.without(state, TimerTable.OWN));
        }
        Timer asked = Timer.SERVICE.operations().decode(operation.payloadView());
        Standing standing = TimerTable.standing(state, operation.client(), asked.name());
        if (asked instanceof Timer.Cancel) {
            new TimerTable(state).forget(operation.client(), asked.name());
        } else if (asked instanceof Timer.Set set) {
            if (operation.rights().readOnly()) {
                throw new IllegalStateException("client " + operation.client() + " may only read");
            }
            standing = new TimerTable(state).set(set, operation);
        }
        return Timer.SERVICE.results().encode(standing);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        if (!Timer.is(operation.payloadView())) {
            return inner.query(operation, OwnState.without(state, TimerTable.OWN));
        }
        Timer asked = Timer.SERVICE.operations().decode(operation.payloadView());
        if (!(asked instanceof Timer.Ask)) {
            throw new IllegalArgumentException(
                    "this operation changes a timer, so it must be ordered: send it as a write");
        }
        return Timer.SERVICE.results().encode(TimerTable.standing(state, operation.client(), asked.name()));
    }
}
