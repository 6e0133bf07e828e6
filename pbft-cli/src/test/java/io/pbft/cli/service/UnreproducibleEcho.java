package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;

/** A service whose outcomes depend on a system property, so that replicas agree and a later run differs. */
public final class UnreproducibleEcho implements ServiceProvider, StateMachine {
    public static final String PROPERTY = "pbft.test.outcome";

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    /** Stores the property under the payload. The result of "hidden" does not reveal it, and "fixed" ignores it. */
    @Override
    public Bytes apply(Operation operation, State state) {
        String key = operation.payload().toUtf8();
        Bytes value = Bytes.utf8(key.equals("fixed") ? key : System.getProperty(PROPERTY, "different"));
        state.put(operation.payload(), value);
        return key.equals("hidden") ? Bytes.EMPTY : value;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return state.get(operation.payload()).orElse(Bytes.EMPTY);
    }
}
