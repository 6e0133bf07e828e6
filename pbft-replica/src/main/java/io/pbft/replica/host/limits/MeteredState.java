package io.pbft.replica.host.limits;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.rules.FormatMeter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Charges the current {@link WorkMeter} for each access to the state. */
public final class MeteredState implements State {
    private static final int READ_STEPS = 200;
    private static final int SCAN_STEPS = 1_000;
    private static final int SCANNED_ENTRY_STEPS = 50;
    private static final int WRITE_STEPS = 500;
    private static final int TIMER_STEPS = READ_STEPS + 2 * WRITE_STEPS;

    /** A longer scan proceeds in pages, so that it cannot fill the heap before it is charged. */
    private static final int PAGE_ENTRIES = 64;

    private static final Bytes ZERO_BYTE = Bytes.wrap(new byte[1]);

    private final State state;
    private final Reads reads;
    private final Consumer<Bytes> onPut;
    private final Consumer<Bytes> onDelete;

    private MeteredState(State state, Consumer<Bytes> onPut, Consumer<Bytes> onDelete) {
        this.onDelete = onDelete;
        this.onPut = onPut;
        this.state = state;
        this.reads = new Reads(state);
    }

    public static State of(State state) {
        return of(state, key -> {}, key -> {});
    }

    /** Also reports the key after each put, and before each delete. */
    public static State of(State state, Consumer<Bytes> onPut, Consumer<Bytes> onDelete) {
        return new MeteredState(state, onPut, onDelete);
    }

    public static StateView ofView(StateView state) {
        return new Reads(state);
    }

    private static void charge(int steps, long bytes) {
        WorkMeter.charged().chargeData(steps + bytes / WorkMeter.BYTES_PER_STEP);
    }

    private record Reads(StateView state) implements StateView {
        @Override
        public Optional<Bytes> get(Bytes key) {
            Optional<Bytes> value = state.get(key);
            charge(READ_STEPS, (long) key.size() + value.map(Bytes::size).orElse(0));
            return value;
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            List<Entry> entries = new ArrayList<>();
            for (Bytes next = from;
                    ;
                    next = entries.get(entries.size() - 1).key().concat(ZERO_BYTE)) {
                charge(SCAN_STEPS, 0);
                List<Entry> page = state.scan(prefix, next, Math.min(PAGE_ENTRIES, limit - entries.size()));
                page.forEach(entry -> charge(
                        SCANNED_ENTRY_STEPS,
                        (long) entry.key().size() + entry.value().size()));
                entries.addAll(page);
                if (page.size() < PAGE_ENTRIES || entries.size() == limit) {
                    return List.copyOf(entries);
                }
            }
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return reads.get(key);
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return reads.scan(prefix, from, limit);
    }

    @Override
    public void put(Bytes key, Bytes value) {
        WorkMeter.current().addWrittenBytes((long) key.size() + value.size());
        // The bytes count twice, because the replica retains them and the old value until the operation ends.
        charge(WRITE_STEPS, 2L * key.size() + 2L * value.size());
        state.put(key, value);
        onPut.accept(key);
    }

    @Override
    public boolean delete(Bytes key) {
        charge(WRITE_STEPS, 2L * key.size());
        onDelete.accept(key);
        return state.delete(key);
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        // Events are free for a jar below feature level 5.
        FormatMeter.charge(READ_STEPS + (2L * key.size() + 2L * body.size()) / WorkMeter.BYTES_PER_STEP);
        state.emit(key, body);
    }

    @Override
    public SizeLimit sizeLimit() {
        return state.sizeLimit();
    }

    @Override
    public ServiceTimers timers() {
        return MeteredTimers.of(state.timers());
    }

    private record MeteredTimers(ServiceTimers timers) implements ServiceTimers {
        static ServiceTimers of(ServiceTimers timers) {
            return timers.equals(UNAVAILABLE) ? timers : new MeteredTimers(timers);
        }

        @Override
        public void set(String name, long timeMillis, Bytes payload) {
            charge(TIMER_STEPS, 2 * BoundedEncoding.sizeOf(payload));
            timers.set(name, timeMillis, payload);
        }

        @Override
        public boolean cancel(String name) {
            charge(TIMER_STEPS, 0);
            return timers.cancel(name);
        }

        @Override
        public Timer.Standing status(String name) {
            charge(READ_STEPS, 0);
            return timers.status(name);
        }

        @Override
        public ServiceTimers within(Bytes prefix) {
            return of(timers.within(prefix));
        }
    }
}
