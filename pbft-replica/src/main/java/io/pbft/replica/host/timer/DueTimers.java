package io.pbft.replica.host.timer;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.replica.Operation;
import io.pbft.replica.core.Input;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.limits.LimitExceededException;
import io.pbft.replica.timer.TimerTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Fires the timers at the start of a batch. Replicas, replays and the test kits share this code. */
public final class DueTimers {
    /** No further timer fires after this many bytes of events, which leaves most of the budget to the operations. */
    private static final int EMITTED_BYTES_MAX = Limits.EMITTED_BYTES_MAX / 4;

    /** Runs work atomically. */
    @FunctionalInterface
    public interface Transactions {
        /**
         * Passes the whole state to {@code work}, and rolls its writes back if it throws.
         *
         * @param index the position of the timer among those of the batch
         */
        Input.Result run(int index, ScheduledTimer timer, Function<State, Bytes> work);
    }

    private DueTimers() {}

    /**
     * Fires the timers that are due at the time of {@code context}, up to the limits of one batch.
     *
     * @param current the whole state, whose reads count against no budget
     * @param budget the budget of the batch, or null if it has none
     * @param earliest returns the next waiting timer of the current state
     */
    public static List<Input.TimerResult> fire(
            StateView current,
            Operation context,
            @Nullable WorkBudget budget,
            Supplier<Optional<ScheduledTimer>> earliest,
            BiFunction<Operation, State, Bytes> machine,
            Transactions transactions) {
        return fire(current, context, budget, true, false, earliest, machine, transactions);
    }

    /**
     * Like the overload, with the parameters that only a cluster varies.
     *
     * @param keepsPayloads whether a failed timer can fire again, which needs feature level 5
     * @param isIdle whether the batch has no operation for the state machine
     */
    public static List<Input.TimerResult> fire(
            StateView current,
            Operation context,
            @Nullable WorkBudget budget,
            boolean keepsPayloads,
            boolean isIdle,
            Supplier<Optional<ScheduledTimer>> earliest,
            BiFunction<Operation, State, Bytes> machine,
            Transactions transactions) {
        List<Input.TimerResult> fired = new ArrayList<>();
        long emittedBytes = 0;
        while (fired.size() < ServiceTimers.FIRED_PER_BATCH_MAX && emittedBytes < EMITTED_BYTES_MAX) {
            ScheduledTimer timer = earliest.get().orElse(null);
            if (timer == null || timer.timeMillis() > context.timeMillis()) {
                break;
            }
            if (budget != null && !budget.tryBegin(FiredTimer.CLIENT)) {
                break;
            }
            CallWork.ofThisThread().reset();
            int index = fired.size();
            Operation call = context.withClient(FiredTimer.CLIENT).nested(-1 - index);
            Function<Bytes, Input.Result> deliver = payload -> transactions.run(index, timer, state -> {
                long repeatMillis = call.timeMillis() + ServiceTimers.REPEAT_MILLIS_MIN;
                StateWithTimers own = new StateWithTimers(state, repeatMillis, timer.owner(), () -> {});
                own.timers().remove(timer);
                UnaryOperator<Bytes> apply =
                        bytes -> machine.apply(call.withPayload(timer.route().concat(bytes)), own);
                // The limits do not apply, because a client could otherwise prevent an expiry by filling its quota.
                return state.sizeLimit()
                        .exempt(() -> TablePace.paces(timer)
                                ? TablePace.fire(timer, own.timers(), call.timeMillis(), isIdle, apply)
                                : apply.apply(payload));
            });
            Input.Result result = deliver.apply(timer.content());
            ServiceCallTracker.ofThisThread().onResult(result.outcome());
            if (result.outcome() != Outcome.EXECUTED && TimerHold.excuses(current, timer, result.content())) {
                // The rollback has restored the timer, so it keeps its position.
                transactions.run(index, timer, state -> {
                    TimerHold.activate(state, timer.service());
                    return Bytes.EMPTY;
                });
            } else if (result.outcome() != Outcome.EXECUTED && !isFailureRecordedByLayer(timer, result, deliver)) {
                transactions.run(index, timer, state -> {
                    new TimerSchedule(state).recordFailure(timer, result.content(), keepsPayloads);
                    return Bytes.EMPTY;
                });
            }
            if (budget != null) {
                budget.end(0);
            }
            for (Input.Event event : result.events()) {
                emittedBytes += Limits.EMITTED_EVENT_BYTES
                        + event.key().size()
                        + event.body().size();
            }
            Bytes operation = new FiredTimer(timer.service(), timer.name(), timer.content()).encode();
            fired.add(new Input.TimerResult(timer.timeMillis(), operation, result));
            if (result.outcome() != Outcome.EXECUTED && LimitExceededException.isText(result.content())) {
                // The next timers probably have the same bug, and together they would pause the cluster.
                break;
            }
        }
        return fired;
    }

    /** The failure of an alarm is that of one client's timer, so the alarm must continue with the next one. */
    private static boolean isFailureRecordedByLayer(
            ScheduledTimer timer, Input.Result failure, Function<Bytes, Input.Result> deliver) {
        return timer.isAlarm()
                && deliver.apply(TimerTable.ALARM_FAILED.concat(failure.content()))
                                .outcome()
                        == Outcome.EXECUTED;
    }
}
