package io.pbft.replica.host.timer;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.host.timer.ScheduledTimer.Failure;
import io.pbft.replica.service.ServiceState;
import io.pbft.replica.timer.TimerTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Stores the timers of all services in the replicated state. Each route has its own index, so the timers of a retired service
 * are skipped in one step. The error messages become replicated results, so they must not change.
 *
 * <pre>
 * KEY_PREFIX 'n' route name              -> a {@link ScheduledTimer}
 * KEY_PREFIX 'd' route time name         -> the key of that entry, while the timer is waiting
 * KEY_PREFIX 'f' route round time name   -> the key of that entry, if the timer has failed and kept its payload
 * KEY_PREFIX 'c' route                   -> {@link FailedTimers}
 * KEY_PREFIX 'h' service                 -> {@link TimerHold}
 * </pre>
 *
 * @param state the whole state, including these keys
 * @param route the prefix of the service whose timers are set and cancelled
 * @param earliestMillis the earliest deadline that a new timer gets
 * @param payer the {@link ScheduledTimer#payer} of new timers
 * @param onChange is called before each write
 * @param hasAlarms whether timer layers may rely on the schedule. It is false if a unit test calls a state machine directly.
 *     A layer then sees no alarm and fires its timers itself, but still updates the alarm for later calls through the test kit
 */
public record TimerSchedule(
        State state, Bytes route, long earliestMillis, int payer, Runnable onChange, boolean hasAlarms)
        implements ServiceTimers {
    private static final Bytes FF = Bytes.wrap(new byte[] {Service.NAMED});

    public static final Bytes KEY_PREFIX = TimerTable.KEY_PREFIX.concat(FF).concat(Bytes.utf8("pbft.timers/"));

    static final Bytes BY_NAME_PREFIX = KEY_PREFIX.concat(Bytes.utf8("n"));
    private static final Bytes BY_TIME_PREFIX = KEY_PREFIX.concat(Bytes.utf8("d"));
    private static final Bytes FAILED_PREFIX = KEY_PREFIX.concat(Bytes.utf8("f"));

    /** Creates a schedule for work that belongs to no client. */
    public TimerSchedule(State state) {
        this(state, Bytes.EMPTY, 0, SizeLimit.NO_CLIENT, () -> {}, true);
    }

    @Override
    public ServiceTimers within(Bytes prefix) {
        if (!prefix.equals(TimerTable.ALARM_ROUTE)) {
            return new TimerSchedule(state, route.concat(prefix), earliestMillis, payer, onChange, hasAlarms);
        }
        // An alarm has the deadline of a client's timer, which may be due in the running batch.
        return new TimerSchedule(state, route.concat(prefix), 0, SizeLimit.NO_CLIENT, onChange, hasAlarms);
    }

    @Override
    public void set(String name, long timeMillis, Bytes payload) {
        if (payload.size() > PAYLOAD_BYTES_MAX) {
            throw new IllegalArgumentException("a timer's payload has at most " + PAYLOAD_BYTES_MAX + " bytes, not "
                    + BoundedEncoding.sizeOf(payload));
        }
        cancel(name);
        long dueMillis = Math.max(timeMillis, earliestMillis);
        put(new ScheduledTimer(route, name, dueMillis, payer, false, payload, Optional.empty()));
    }

    /** Gives a waiting timer a deadline that may precede {@link #earliestMillis}, and puts a mark before its payload. */
    void bringForward(Bytes timerRoute, String name, long timeMillis, Bytes mark) {
        TimerSchedule own = new TimerSchedule(state, timerRoute, 0, payer, onChange, hasAlarms);
        own.find(name).ifPresent(timer -> own.set(name, timeMillis, mark.concat(timer.content())));
    }

    /** Makes the failed timers of this route's service due again. */
    public void retryFailed() {
        onChange.run();
        FailedTimers.retry(state, ScheduledTimer.serviceOf(route)::equals);
    }

    void recordFailure(ScheduledTimer timer, Bytes text, boolean keepsPayload) {
        remove(timer);
        if (keepsPayload) {
            long round = FailedTimers.add(state, timer.route(), 1);
            put(timer.asFailed(timer.content(), Optional.of(new Failure(round, text))));
        } else {
            put(timer.asFailed(text, Optional.empty()));
        }
    }

    private void put(ScheduledTimer timer) {
        onChange.run();
        Bytes key = nameKey(timer.route(), timer.name());
        state.put(key, timer.encode());
        if (timer.payload().isPresent()) {
            state.put(timeKey(timer), key);
        }
    }

    @Override
    public boolean cancel(String name) {
        Optional<ScheduledTimer> timer = find(name);
        timer.ifPresent(this::remove);
        return timer.isPresent();
    }

    void remove(ScheduledTimer timer) {
        onChange.run();
        state.delete(nameKey(timer.route(), timer.name()));
        state.delete(timeKey(timer));
        if (timer.failure().isPresent()) {
            FailedTimers.add(state, timer.route(), -1);
        }
    }

    @Override
    public Timer.Standing status(String name) {
        return find(name)
                .filter(timer -> hasAlarms || !timer.isAlarm())
                .map(timer -> TimerTable.status(
                        timer.failed(),
                        timer.timeMillis(),
                        timer.failure().map(Failure::text).orElse(timer.content())))
                .orElse(Timer.Standing.NONE);
    }

    private Optional<ScheduledTimer> find(String name) {
        Bytes encoded = Bytes.utf8(name);
        if (encoded.isEmpty()
                || encoded.size() > Timer.NAME_BYTES_MAX
                || !encoded.toUtf8().equals(name)) {
            throw new IllegalArgumentException(
                    "a timer's name must be 1 to " + Timer.NAME_BYTES_MAX + " bytes of valid Unicode text");
        }
        return state.get(nameKey(route, name)).map(ScheduledTimer::decode);
    }

    /** Returns the waiting or retried timer with the earliest deadline, unless it is held or its service is paused. */
    public Optional<ScheduledTimer> earliest(Predicate<String> isPaused) {
        List<ScheduledTimer> candidates = new ArrayList<>();
        for (FailedTimers failed : FailedTimers.all(state)) {
            ScheduledTimer oldest =
                    resolve(state.scan(keyOf(FAILED_PREFIX, failed.route()).toBytes(), Bytes.EMPTY, 1));
            if (oldest.failure().orElseThrow().round() < failed.round()) {
                candidates.add(oldest);
            }
        }
        List<StateView.Entry> first = state.scan(BY_TIME_PREFIX, Bytes.EMPTY, 1);
        while (!first.isEmpty()) {
            ScheduledTimer timer = resolve(first);
            candidates.add(timer);
            // No deadline is negative, so this key follows all timers of the route.
            first = state.scan(
                    BY_TIME_PREFIX,
                    keyOf(BY_TIME_PREFIX, timer.route()).toBytes().concat(FF),
                    1);
        }
        return candidates.stream()
                .filter(timer -> !isPaused.test(timer.service()) && !TimerHold.holds(state, timer))
                .reduce((earliest, timer) -> timer.timeMillis() < earliest.timeMillis() ? timer : earliest);
    }

    private ScheduledTimer resolve(List<StateView.Entry> index) {
        return ScheduledTimer.decode(state.get(index.get(0).value()).orElseThrow());
    }

    /** Returns the prefix of the entries of this route's waiting and failed timers. */
    public Bytes keyPrefix() {
        return keyOf(BY_NAME_PREFIX, route).toBytes();
    }

    static Bytes nameKey(Bytes route, String name) {
        return keyOf(BY_NAME_PREFIX, route).toBytes().concat(Bytes.utf8(name));
    }

    private static Bytes timeKey(ScheduledTimer timer) {
        WireWriter out = keyOf(timer.failure().isPresent() ? FAILED_PREFIX : BY_TIME_PREFIX, timer.route());
        timer.failure().ifPresent(failure -> out.i64(failure.round()));
        out.i64(timer.timeMillis());
        out.raw(Bytes.utf8(timer.name()));
        return out.toBytes();
    }

    /** Omits the unnamed route, so that a service keeps its timers if it later shares the cluster with named services. */
    static WireWriter keyOf(Bytes prefix, Bytes route) {
        WireWriter out = new WireWriter();
        out.raw(prefix);
        Bytes unnamed = ServiceState.UNNAMED_ROUTE;
        out.bytes(route.startsWith(unnamed) ? route.slice(unnamed.size(), route.size()) : route);
        return out;
    }
}
