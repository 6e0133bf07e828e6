package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;

/** A service that fails wherever the thread's context class loader is not that of its jar. */
public final class ContextProbe implements ServiceProvider, StateMachine {
    public ContextProbe() {
        check();
    }

    private static Bytes check() {
        if (!ContextProbe.class.getClassLoader().equals(Thread.currentThread().getContextClassLoader())) {
            throw new IllegalStateException("the context class loader belongs to the host");
        }
        return Bytes.utf8("own");
    }

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        check();
        return this;
    }

    @Override
    public void migrate(State state) {
        check();
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return check();
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return check();
    }
}
