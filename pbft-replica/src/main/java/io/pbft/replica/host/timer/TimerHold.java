package io.pbft.replica.host.timer;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;

/**
 * Keeps the order of a service's timers while one of them needs a building index (rule: held timers). The entry exists only
 * during the background work of a jar from feature level 6 on. It has no effect unless the timer of that work is waiting, so a
 * hold cannot outlast a failed build.
 *
 * @param builder the key of the timer that does the work, which is never held
 * @param isActive whether a timer has needed an index
 */
public record TimerHold(Bytes builder, boolean isActive) {
    private static final Bytes PREFIX = TimerSchedule.KEY_PREFIX.concat(Bytes.utf8("h"));

    /** Releases a service's timers. They can be held again while the named timer of this schedule is waiting. */
    public static void reset(TimerSchedule schedule, String builder) {
        new TimerHold(TimerSchedule.nameKey(schedule.route(), builder), false)
                .store(schedule.state(), ScheduledTimer.serviceOf(schedule.route()));
    }

    /** Returns whether this failure makes the timer wait instead of fail. */
    public static boolean excuses(StateView state, ScheduledTimer timer, Bytes failure) {
        return Rejection.codeOf(failure.toUtf8()).equals(Optional.of(ServiceCondition.BUILDING_CODE))
                && covering(state, timer).isPresent();
    }

    public static boolean isActiveFor(StateView state, String service) {
        return read(state, service).filter(TimerHold::isActive).isPresent();
    }

    static boolean holds(StateView state, ScheduledTimer timer) {
        return covering(state, timer).filter(TimerHold::isActive).isPresent();
    }

    static void activate(State state, String service) {
        new TimerHold(read(state, service).orElseThrow().builder, true).store(state, service);
    }

    private static Optional<TimerHold> covering(StateView state, ScheduledTimer timer) {
        return read(state, timer.service())
                .filter(hold -> !hold.builder.equals(TimerSchedule.nameKey(timer.route(), timer.name())));
    }

    private static Optional<TimerHold> read(StateView state, String service) {
        return state.get(PREFIX.concat(Bytes.utf8(service)))
                .map(WireReader::new)
                .map(in -> new TimerHold(in.bytes("builder", Limits.KEY_BYTES_MAX), in.bool("isActive")))
                .filter(hold -> hold.isBuilding(state));
    }

    private boolean isBuilding(StateView state) {
        return state.get(builder)
                .filter(timer -> !ScheduledTimer.decode(timer).failed())
                .isPresent();
    }

    private void store(State state, String service) {
        Bytes key = PREFIX.concat(Bytes.utf8(service));
        WireWriter out = new WireWriter();
        out.bytes(builder);
        out.bool(isActive);
        state.sizeLimit().chargeTo(SizeLimit.NO_CLIENT, () -> {
            if (!isBuilding(state)) {
                return state.delete(key);
            }
            state.put(key, out.toBytes());
            return true;
        });
    }
}
