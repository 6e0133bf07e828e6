package io.pbft.checkpoint.testing;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;

/** Forwards every call to another state. A test overrides the calls that it observes or fails. */
public abstract class ForwardingState implements State {
    private final State target;

    protected ForwardingState(State target) {
        this.target = target;
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return target.get(key);
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return target.scan(prefix, from, limit);
    }

    @Override
    public void put(Bytes key, Bytes value) {
        target.put(key, value);
    }

    @Override
    public boolean delete(Bytes key) {
        return target.delete(key);
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        target.emit(key, body);
    }

    @Override
    public SizeLimit sizeLimit() {
        return target.sizeLimit();
    }
}
