package io.pbft.audit.trial;

import io.pbft.audit.determinism.HandlerCount;
import io.pbft.checkpoint.State;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.Service;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.host.schema.StoredValues;
import io.pbft.replica.host.timer.ScheduledTimer;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.limits.LimitExceededException;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Fires each stored timer of a service with its new version. Unlike a sample, such a timer will also fire in the cluster, so a
 * single crash is a fault. No sample runs in between, because it could cancel the timer.
 */
final class WaitingTimers {
    private static final Pattern RECORD = Pattern.compile("\\{\"type\":\"([^\"]+)\"");

    final Map<String, HandlerCount> counts = new TreeMap<>();

    /** The first crash and the first coded rejection of each handler. */
    final Map<String, String> crashes = new TreeMap<>();

    final Map<String, String> rejections = new TreeMap<>();

    private final Set<String> pending = new HashSet<>();

    /** @param state the state of the trial, directly after the activation */
    void fire(String service, ActivationTrial trial, State state, Runnable afterBatch) {
        TimerSchedule schedule = (TimerSchedule) new TimerSchedule(state).within(Service.prefix(service));
        new StoredValues(
                        state,
                        schedule.keyPrefix(),
                        entry ->
                                pending.add(ScheduledTimer.decode(entry.value()).name()))
                .decode(Long.MAX_VALUE);
        if (!pending.isEmpty()) {
            trial.setListener(call -> call.timer()
                    .filter(timer -> timer.service().equals(service))
                    .ifPresent(timer -> count(timer, call)));
            trial.finishBuilds(service, afterBatch);
            trial.passDeadlinesWhile(service, () -> !pending.isEmpty(), afterBatch);
        }
    }

    private void count(FiredTimer timer, ActivationTrial.Effects call) {
        Optional<String> failure =
                call.failure().map(cause -> call.result().content().toUtf8());
        String code = failure.flatMap(Rejection::codeOf).orElse(Rejection.REJECTED);
        // A timer that needs a building index fires again.
        if (code.equals(ServiceCondition.BUILDING_CODE) || !pending.remove(timer.name())) {
            return;
        }
        Matcher type = RECORD.matcher(timer.payload().toUtf8());
        String handler = "waiting timer" + (type.lookingAt() ? " " + type.group(1) : "");
        boolean exceedsLimit = call.failure().orElse(null) instanceof LimitExceededException;
        boolean crashed = exceedsLimit || (failure.isPresent() && code.equals(Rejection.REJECTED));
        counts.merge(handler, new HandlerCount(handler, 1, crashed ? 1 : 0), HandlerCount::plus);
        failure.ifPresent(text -> (crashed ? crashes : rejections)
                .putIfAbsent(handler, "the " + handler + " with the name " + timer.name() + " fails with " + text));
        if (exceedsLimit) {
            // Each further timer could also run up to the limit.
            pending.clear();
        }
    }
}
