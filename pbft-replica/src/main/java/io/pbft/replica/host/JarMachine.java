package io.pbft.replica.host;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.JarCode;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.timer.TablePace;
import io.pbft.replica.host.timer.TimerHold;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.service.JarHost;
import io.pbft.replica.service.Permissions;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.table.TableChanges;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the calls of a jar within its limits and with its class loader, and passes the timer of {@link TableChanges} to its
 * tables. Loops and calls count only in instrumented classes.
 *
 * @param rules is null if the jar was activated without limits
 * @param provider is null if the state machine has no tables to change
 * @param loader is null in a unit test, where an {@link Error} must reach the test
 */
public record JarMachine(
        StateMachine inner,
        @Nullable JarRules rules,
        @Nullable ServiceProvider provider,
        @Nullable ClassLoader loader) implements JarHost.Machine {
    /** Applies only the limits. */
    public JarMachine(StateMachine inner, JarRules rules) {
        this(inner, rules, null, null);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Bytes payload = operation.payloadView();
        if (operation.client() == FiredTimer.CLIENT
                && payload.startsWith(TableChanges.ROUTE)
                && provider != null
                && rules != null
                && rules.has(Feature.JAR_LEVELS)) {
            return changeTables(provider, rules, payload, state);
        }
        return run(() ->
                Permissions.enforce(inner, operation).apply(operation, rules == null ? state : MeteredState.of(state)));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return run(() -> Permissions.enforce(inner, operation)
                .query(operation, rules == null ? state : MeteredState.ofView(state)));
    }

    private Bytes run(Supplier<Bytes> call) {
        Supplier<Bytes> code = loader == null ? call : () -> JarCode.run(loader, call);
        if (rules == null) {
            return code.get();
        }
        CallWork.ofThisThread().raiseMinSteps(rules.minSteps());
        return WorkMeter.run(rules, code);
    }

    private static Bytes changeTables(ServiceProvider provider, JarRules rules, Bytes payload, State state) {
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
            return JarBehavior.CONTINUOUS_TABLE_WORK.applies() && TableChanges.isScheduled(state)
                    ? TablePace.UNFINISHED
                    : Bytes.EMPTY;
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
}
