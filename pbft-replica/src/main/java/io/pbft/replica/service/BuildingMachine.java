package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.MeteredState;
import io.pbft.replica.limits.WorkMeter;
import io.pbft.replica.table.TableChanges;
import io.pbft.replica.timer.TimerHold;
import io.pbft.replica.timer.TimerSchedule;
import java.util.function.Supplier;

/** Passes the timer of {@link TableChanges} to a jar's tables, and every other call to its state machine. */
record BuildingMachine(StateMachine inner, ServiceProvider provider, JarRules rules) implements StateMachine {
    @Override
    public Bytes apply(Operation operation, State state) {
        Bytes payload = operation.payloadView();
        if (operation.client() != FiredTimer.CLIENT || !payload.startsWith(TableChanges.ROUTE)) {
            return inner.apply(operation, state);
        }
        String previous =
                payload.view(TableChanges.ROUTE.size(), payload.size()).toUtf8();
        Supplier<Bytes> step = () -> {
            int builds = JarBehavior.WAITS_FOR_BUILDS.applies() ? TableChanges.countBuilds(state) : 0;
            boolean hasEnded = new TableChanges(provider.tables()).onTimer(MeteredState.of(state), previous);
            if (hasEnded || (builds > 0 && TableChanges.countBuilds(state) < builds)) {
                releaseTimers(state);
            }
            if (hasEnded && state.timers() instanceof TimerSchedule schedule) {
                // A timer may have failed only because its index was not complete yet.
                schedule.retryFailed();
            }
            return Bytes.EMPTY;
        };
        // A step limits itself, and must outlast a row that uses up the limit of an operation.
        return WorkMeter.runMigration(
                rules, () -> JarCode.run(provider.getClass().getClassLoader(), step));
    }

    /** Lets the held timers try again. If one still lacks its index, it renews the hold. */
    static void releaseTimers(State own) {
        if (JarBehavior.WAITS_FOR_BUILDS.applies()
                && own.timers().within(TableChanges.ROUTE) instanceof TimerSchedule schedule) {
            TimerHold.reset(schedule, TableChanges.TIMER_NAME);
        }
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return inner.query(operation, state);
    }
}
