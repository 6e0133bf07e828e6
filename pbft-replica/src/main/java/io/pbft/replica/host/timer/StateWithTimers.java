package io.pbft.replica.host.timer;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The state as a state machine sees it from feature level 4 on. It offers the timers, and hides the keys that store them. */
public record StateWithTimers(TimerSchedule timers) implements State {
    /** The first key after the hidden ones. Their prefix ends with a slash, which precedes the digit 0. */
    private static final Bytes AFTER_TIMERS = TimerSchedule.KEY_PREFIX
            .slice(0, TimerSchedule.KEY_PREFIX.size() - 1)
            .concat(Bytes.utf8("0"));

    /** Creates the state for a call of {@code payer}, whose new timers are due no earlier than {@code earliestMillis}. */
    public StateWithTimers(State state, long earliestMillis, int payer, Runnable onChange) {
        this(new TimerSchedule(state, Bytes.EMPTY, earliestMillis, payer, onChange, true));
    }

    private static boolean isHidden(Bytes key) {
        return key.startsWith(TimerSchedule.KEY_PREFIX);
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return timers.state().get(key).filter(value -> !isHidden(key));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        List<Entry> found = timers.state().scan(prefix, from, limit);
        int visible = 0;
        while (visible < found.size() && !isHidden(found.get(visible).key())) {
            visible++;
        }
        return visible == found.size()
                ? found
                : Stream.concat(
                                found.stream().limit(visible),
                                timers.state().scan(prefix, AFTER_TIMERS, limit - visible).stream())
                        .toList();
    }

    @Override
    public void put(Bytes key, Bytes value) {
        timers.state().put(requireVisible(key), value);
    }

    @Override
    public boolean delete(Bytes key) {
        return timers.state().delete(requireVisible(key));
    }

    private static Bytes requireVisible(Bytes key) {
        if (isHidden(key)) {
            throw new IllegalArgumentException("this key is reserved for timers");
        }
        return key;
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        timers.state().emit(key, body);
    }

    @Override
    public SizeLimit sizeLimit() {
        return timers.state().sizeLimit();
    }
}
