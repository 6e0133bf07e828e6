package io.pbft.replica.host.timer;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.table.TableChanges;
import java.util.function.UnaryOperator;

/**
 * Lets the background work on tables use an idle cluster (rule: table pace). A step in a batch without operations makes the
 * timer <i>early</i>, which means due in the next millisecond. If an early timer fires in a batch with operations, it runs no
 * step and returns to the regular interval.
 */
public final class TablePace {
    /** The result of a step that leaves work. A jar below feature level 8 never returns it. */
    public static final Bytes UNFINISHED = Bytes.utf8("unfinished");

    /** Starts the payload of an early timer. No table's name starts with it. */
    private static final Bytes EARLY = Bytes.utf8("+");

    private TablePace() {}

    static boolean paces(ScheduledTimer timer) {
        return Service.withoutPrefix(timer.route()).equals(TableChanges.ROUTE);
    }

    /**
     * Runs or postpones the step of a timer that has just been removed from the schedule.
     *
     * @param schedule gives new timers the regular interval
     * @param call passes a payload to the state machine
     */
    static Bytes fire(
            ScheduledTimer timer, TimerSchedule schedule, long nowMillis, boolean isIdle, UnaryOperator<Bytes> call) {
        Bytes content = timer.content();
        boolean isEarly = content.startsWith(EARLY);
        Bytes payload = isEarly ? content.slice(EARLY.size(), content.size()) : content;
        if (isEarly && !isIdle) {
            schedule.within(timer.route()).set(timer.name(), 0, payload);
            return Bytes.EMPTY;
        }
        Bytes result = call.apply(payload);
        if (isIdle && result.equals(UNFINISHED)) {
            // A deadline of now would fire again in this batch, which would lengthen its pause.
            schedule.bringForward(timer.route(), timer.name(), nowMillis + 1, EARLY);
        }
        return result;
    }
}
