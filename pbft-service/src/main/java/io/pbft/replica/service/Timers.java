package io.pbft.replica.service;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Timer.Standing;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.FailureText;
import io.pbft.replica.timer.TimerTable;
import java.util.List;

/**
 * A layer that lets clients schedule operations with a {@link Timer}. Other operations pass through unchanged.
 *
 * <p>A scheduled operation runs as the client that set the timer, with the permissions that the client had at that time. If it
 * fails, it is rolled back, and the timer records the error. In a cluster with a charter, the timers of a revoked client are
 * discarded when they are due. From feature level 8 on, a client that is limited to operations cannot set a timer. A service
 * needs no layer for its own deadlines; see {@link State#timers}.
 *
 * <p>From feature level 4 on, these timers fire like a service's own: in a separate transaction at the start of a batch, also in
 * an idle cluster. Before that, or if an outer layer does not forward {@link State#timers}, up to {@value
 * #FIRED_PER_OPERATION_MAX} due timers fire as part of the next operation, and are rolled back if that operation fails.
 *
 * <p>Place this layer around {@link Services} or inside a named service. Its keys start with the bytes 0xFF 0xFF, which
 * the wrapped service cannot use.
 */
public final class Timers implements Layer {
    /** The maximum number of timers that fire before one operation. */
    private static final int FIRED_PER_OPERATION_MAX = 8;

    /** The event budget of all timers in a batch. It leaves capacity for the events of the batch's own operations. */
    private static final int EMITTED_BYTES_MAX = Limits.EMITTED_BYTES_MAX / 8 * 3;

    private static final int TIMER_EMITTED_BYTES_MAX = Limits.EMITTED_BYTES_MAX / 16;

    private final StateMachine inner;

    private Timers(StateMachine inner) {
        this.inner = inner;
    }

    /**
     * Adds this layer to a state machine.
     *
     * @deprecated Use {@link Transaction#setTimer} or {@link State#timers}. They do not take over the waiting timers of
     *     this layer, so keep the layer while it has any.
     */
    @Deprecated(since = "0.7.0")
    public static Timers over(StateMachine inner) {
        return new Timers(inner);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (operation.client() == FiredTimer.CLIENT) {
            return operation.payloadView().startsWith(TimerTable.ALARM_ROUTE)
                    ? onAlarm(operation, state)
                    : inner.apply(operation, ServiceState.hidingPrefix(state, TimerTable.KEY_PREFIX));
        }
        if (new TimerTable(state).hasWaitingAlarm()) {
            return dispatchOperation(operation, state);
        }
        // Each timer is checked separately against the size limit and its owner's quota. Otherwise a timer that grows
        // the state would make every later operation fail, including the deletes that free space.
        state.sizeLimit().chargeTo(SizeLimit.NO_CLIENT, () -> fireDueTimers(operation, state));
        return dispatchOperation(operation, state);
    }

    /** Fires the earliest timer. If it fails, the replica rolls this call back, and repeats it with the error text. */
    private Bytes onAlarm(Operation alarm, State state) {
        TimerTable table = new TimerTable(state);
        Bytes failed = TimerTable.ALARM_ROUTE.concat(TimerTable.ALARM_FAILED);
        Bytes payload = alarm.payloadView();
        Bytes result = Bytes.EMPTY;
        for (TimerTable.DueTimer due : table.dueTimers(alarm.timeMillis(), 1)) {
            int owner = due.client();
            result = state.sizeLimit().chargeTo(owner, () -> {
                TimerTable.Entry timer = table.removeDue(due).orElseThrow();
                if (payload.startsWith(failed)) {
                    table.recordFailure(
                            due, payload.slice(failed.size(), payload.size()).toUtf8());
                } else if (!alarm.revokedClients().contains(owner)) {
                    Operation scheduled =
                            alarm.withPayload(timer.content()).withClient(owner).withRights(timer.rights());
                    return state.sizeLimit()
                            .enforce(() -> CallContext.current()
                                    .runNested(alarm, scheduled, true, () -> dispatchOperation(scheduled, state)));
                }
                return Bytes.EMPTY;
            });
        }
        TimerTable.updateAlarm(state, Bytes.EMPTY);
        return result;
    }

    /** Returns the bytes that timers have emitted in this batch. */
    private int fireDueTimers(Operation operation, State state) {
        TimerTable table = new TimerTable(state);
        List<TimerTable.DueTimer> all = table.dueTimers(operation.timeMillis(), FIRED_PER_OPERATION_MAX);
        int before = all.isEmpty() ? 0 : table.emittedBytes(operation.seq());
        int emitted = before;
        int index = 0;
        for (TimerTable.DueTimer due : all) {
            if (emitted + TIMER_EMITTED_BYTES_MAX > EMITTED_BYTES_MAX) {
                break;
            }
            // The size distinguishes this layer from one inside a named service, which sees a shorter payload.
            Operation now =
                    operation.nested(--index).nested(operation.payloadView().size());
            emitted += state.sizeLimit().chargeTo(due.client(), () -> fireTimer(due, now, state));
        }
        if (emitted > before) {
            table.emittedBytes(operation.seq(), emitted);
        }
        return emitted;
    }

    @Override
    public StateMachine inner() {
        return inner;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices().stream()
                .map(service -> service.within(state -> ServiceState.hidingPrefix(state, TimerTable.KEY_PREFIX)))
                .toList();
    }

    /** Removes a timer, runs its operation and returns the bytes that it emitted. */
    private int fireTimer(TimerTable.DueTimer due, Operation now, State state) {
        TimerTable.Entry timer = new TimerTable(state).removeDue(due).orElse(null);
        if (timer == null || now.revokedClients().contains(due.client())) {
            return 0;
        }
        NestedTransaction attempt = new NestedTransaction(state, TIMER_EMITTED_BYTES_MAX);
        // The result is discarded, so no client's result budget applies.
        Operation scheduled = now.withPayload(timer.content())
                .withClient(due.client())
                .withRights(timer.rights())
                .withResultBytesMax(Limits.RESULT_BYTES_MAX);
        try {
            // An error that escaped would restore the timer, which would then fail every later operation.
            CallContext.current()
                    .runSeparately(() -> state.sizeLimit()
                            .enforce(() -> CallContext.current()
                                    .runNested(now, scheduled, true, () -> dispatchOperation(scheduled, attempt))));
        } catch (Exception e) {
            attempt.rollBack();
            new TimerTable(state).recordFailure(due, FailureText.describe(e));
            return 0;
        }
        return attempt.commit();
    }

    private Bytes dispatchOperation(Operation operation, State state) {
        if (!Timer.is(operation.payloadView())) {
            return Permissions.enforce(inner, operation)
                    .apply(operation, ServiceState.hidingPrefix(state, TimerTable.KEY_PREFIX));
        }
        Timer requested = Timer.SERVICE.operations().decode(operation.payloadView());
        Standing status = TimerTable.status(state, operation.client(), requested.name());
        switch (requested) {
            case Timer.Set set -> {
                if (operation.rights().readOnly()) {
                    throw new IllegalStateException("client " + operation.client() + " may only read");
                }
                // Even a permitted record can carry any data, because no handler checks it until the timer fires.
                if (Permissions.isLimited(operation) && CallContext.current().deniesLimitedTimers()) {
                    throw new Denial(operation, "set timers");
                }
                status = new TimerTable(state).set(set, operation);
            }
            case Timer.Cancel(String name) -> new TimerTable(state).remove(operation.client(), name);
            case Timer.Ask _ -> {}
        }
        if (!(requested instanceof Timer.Ask)) {
            TimerTable.updateAlarm(state, Bytes.EMPTY);
        }
        return Timer.SERVICE.results().encode(status);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        if (!Timer.is(operation.payloadView())) {
            return Permissions.enforce(inner, operation)
                    .query(operation, ServiceState.hidingPrefix(state, TimerTable.KEY_PREFIX));
        }
        Timer requested = Timer.SERVICE.operations().decode(operation.payloadView());
        if (!(requested instanceof Timer.Ask)) {
            throw new IllegalArgumentException(
                    "this operation changes a timer, so it must be ordered: send it as a write");
        }
        return Timer.SERVICE.results().encode(TimerTable.status(state, operation.client(), requested.name()));
    }
}
