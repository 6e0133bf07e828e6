package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;

/** Sets a timer in its first operation. The timer fails in the first version, and otherwise stores its payload. */
public final class TimedEcho implements ServiceProvider, StateMachine {
    private static final Bytes STATUS = Bytes.utf8("status");
    private static final Bytes CORRECTED = Bytes.utf8("corrected");

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public void migrate(State state) {
        state.put(CORRECTED, CORRECTED);
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (operation.isTimer()) {
            if (state.get(CORRECTED).isEmpty()) {
                throw new IllegalArgumentException("the first version cannot pay");
            }
            state.put(STATUS, operation.payload());
        } else if (state.get(STATUS).isEmpty()) {
            state.put(STATUS, Bytes.utf8("open"));
            state.timers().set("escrow", 0, Bytes.utf8("paid"));
        }
        return query(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return state.get(STATUS).orElse(Bytes.EMPTY);
    }
}
