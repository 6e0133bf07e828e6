package io.pbft.replica.service;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * The state for a nested operation that can fail independently of the enclosing one. Writes can be rolled back, and
 * events are buffered until the operation succeeds. Not thread-safe.
 */
final class NestedTransaction implements State {
    private record UndoRecord(Bytes key, Optional<Bytes> value) {}

    private record Event(Bytes key, Bytes body) {}

    private final State state;
    private final int emittedBytesMax;
    private final Deque<UndoRecord> undoLog = new ArrayDeque<>();
    private final List<Event> events = new ArrayList<>();
    private int emittedBytes;

    NestedTransaction(State state, int emittedBytesMax) {
        this.state = state;
        this.emittedBytesMax = emittedBytesMax;
    }

    /** Emits the buffered events and returns their size in bytes. */
    int commit() {
        events.forEach(event -> state.emit(event.key(), event.body()));
        return emittedBytes;
    }

    /** Is free of charge, or a timer with many writes would fail every operation before which it fires. */
    void rollBack() {
        CallContext.current().runRollback(this::undoWrites);
    }

    private void undoWrites() {
        while (!undoLog.isEmpty()) {
            UndoRecord before = undoLog.pop();
            before.value().ifPresentOrElse(value -> state.put(before.key(), value), () -> state.delete(before.key()));
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return state.get(key);
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return state.scan(prefix, from, limit);
    }

    @Override
    public void put(Bytes key, Bytes value) {
        Optional<Bytes> before = state.get(key);
        state.put(key, value);
        undoLog.push(new UndoRecord(key, before));
    }

    @Override
    public boolean delete(Bytes key) {
        Optional<Bytes> before = state.get(key);
        boolean existed = state.delete(key);
        if (existed) {
            undoLog.push(new UndoRecord(key, before));
        }
        return existed;
    }

    @Override
    public SizeLimit sizeLimit() {
        return state.sizeLimit();
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        if (key.size() > Limits.KEY_BYTES_MAX || body.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException("an event's key has at most " + Limits.KEY_BYTES_MAX
                    + " bytes and its body " + Limits.VALUE_BYTES_MAX);
        }
        emittedBytes += Limits.EMITTED_EVENT_BYTES + key.size() + body.size();
        if (emittedBytes > emittedBytesMax) {
            throw new IllegalStateException("an operation of a timer emits at most " + emittedBytesMax + " bytes");
        }
        events.add(new Event(key, body));
    }
}
