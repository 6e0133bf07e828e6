package io.pbft.replica.host.timer;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.function.Predicate;

/**
 * Summarizes the failed timers of one route that have kept their payload. Each activation starts a new <i>round</i>, and the
 * timers that failed in earlier rounds are due again. An activation therefore writes only this entry, regardless of their
 * number. The entry exists while the count is positive.
 */
public record FailedTimers(Bytes route, long round, long count) {
    private static final Bytes PREFIX = TimerSchedule.KEY_PREFIX.concat(Bytes.utf8("c"));

    /** Returns the summaries in the whole state. */
    public static List<FailedTimers> all(StateView state) {
        return state.scan(PREFIX, Bytes.EMPTY, Integer.MAX_VALUE).stream()
                .map(entry -> decode(entry.value()))
                .toList();
    }

    /** Makes the failed timers of the selected services due again. */
    public static void retry(State state, Predicate<String> services) {
        for (FailedTimers failed : all(state)) {
            if (services.test(failed.service())) {
                new FailedTimers(failed.route, failed.round + 1, failed.count).store(state);
            }
        }
    }

    /** Changes the count of a route, and returns its current round. */
    static long add(State state, Bytes route, int timers) {
        FailedTimers old = state.get(key(route)).map(FailedTimers::decode).orElse(new FailedTimers(route, 0, 0));
        new FailedTimers(route, old.round, old.count + timers).store(state);
        return old.round;
    }

    public String service() {
        return ScheduledTimer.serviceOf(route);
    }

    private static Bytes key(Bytes route) {
        return TimerSchedule.keyOf(PREFIX, route).toBytes();
    }

    private void store(State state) {
        WireWriter out = new WireWriter();
        out.bytes(route);
        out.i64(round);
        out.i64(count);
        state.sizeLimit().chargeTo(SizeLimit.NO_CLIENT, () -> {
            if (count == 0) {
                return state.delete(key(route));
            }
            state.put(key(route), out.toBytes());
            return true;
        });
    }

    private static FailedTimers decode(Bytes value) {
        WireReader in = new WireReader(value);
        return new FailedTimers(in.bytes("route", Limits.KEY_BYTES_MAX), in.i64("round"), in.i64("count"));
    }
}
