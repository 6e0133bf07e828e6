package io.pbft.replica.service;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import io.pbft.replica.table.RecentReads;
import java.time.Instant;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;

/** The context of a handler that may write. If the handler throws, all of its changes are rolled back. */
public final class Transaction extends QueryContext implements State, RecentReads.Owner {
    private final State state;
    private final Set<Class<?>> timerTypes;
    private final RecentReads recentReads = RecentReads.forNewOperation();

    Transaction(Operation operation, State state, Set<Class<?>> timerTypes) {
        super(operation, state);
        this.state = state;
        this.timerTypes = timerTypes;
    }

    /**
     * Passes a record to its {@code onTimer} handler at the deadline, and replaces any timer of that name. {@link ServiceTimers}
     * describes the guarantees. Later versions of the service must keep a handler for the records of waiting timers.
     */
    public void setTimer(String name, Instant deadline, Object timer) {
        if (!timerTypes.contains(timer.getClass())) {
            throw new IllegalArgumentException("Cannot set the timer. Register a handler with onTimer for "
                    + timer.getClass().getName() + ".");
        }
        // Round up, so that the handler's time is never before the deadline.
        long millis = deadline.plusNanos(999_999).toEpochMilli();
        timers().set(name, millis, encode(TypedOperations.formatOf(timer), timer, ServiceTimers.PAYLOAD_BYTES_MAX));
    }

    /** Deletes a waiting or failed timer, and returns whether it existed. */
    public boolean cancelTimer(String name) {
        return timers().cancel(name);
    }

    /**
     * Emits a record as an event. A subscriber decodes it with {@link io.pbft.protocol.service.Format#tolerantExactJson},
     * for the record or for a sealed interface that it implements.
     */
    public void emit(String key, Object event) {
        state.emit(utf8(key), encode(TypedOperations.formatOf(event), event, Limits.VALUE_BYTES_MAX));
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        state.emit(key, body);
    }

    private static Bytes utf8(String text) {
        Bytes bytes = Bytes.utf8(text);
        if (!bytes.toUtf8().equals(text)) {
            throw new IllegalArgumentException(
                    "Cannot use the name " + text + ", because it has an unpaired surrogate.");
        }
        return bytes;
    }

    @Override
    public void put(Bytes key, Bytes value) {
        recentReads.forget(key);
        state.put(key, value);
    }

    @Override
    public boolean delete(Bytes key) {
        recentReads.forget(key);
        return state.delete(key);
    }

    /** Internal. */
    @Override
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public RecentReads recentReads() {
        return recentReads;
    }

    @Override
    public SizeLimit sizeLimit() {
        return state.sizeLimit();
    }

    @Override
    public ServiceTimers timers() {
        return state.timers();
    }
}
