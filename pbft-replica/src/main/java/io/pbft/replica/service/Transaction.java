package io.pbft.replica.service;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import java.nio.charset.StandardCharsets;

/** The context of a handler that may write. If the handler throws, all of its changes are rolled back. */
public final class Transaction extends QueryContext implements State {
    private final State state;

    Transaction(Operation operation, State state) {
        super(operation, state);
        this.state = state;
    }

    /**
     * Emits a record as an event. A subscriber decodes it with {@link io.pbft.protocol.service.Format#tolerantExactJson},
     * for the record or for a sealed interface that it implements.
     */
    public void emit(String key, Object event) {
        state.emit(utf8(key), TypedOperations.encode(event));
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        state.emit(key, body);
    }

    private static Bytes utf8(String text) {
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(text)) {
            throw new IllegalArgumentException(
                    "Cannot use the name " + text + ", because it has an unpaired surrogate.");
        }
        return Bytes.utf8(text);
    }

    @Override
    public void put(Bytes key, Bytes value) {
        state.put(key, value);
    }

    @Override
    public boolean delete(Bytes key) {
        return state.delete(key);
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
