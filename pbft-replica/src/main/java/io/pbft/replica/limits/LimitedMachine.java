package io.pbft.replica.limits;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;

/** Runs each call of a state machine within limits. Loops and calls count only in instrumented classes. */
public record LimitedMachine(StateMachine inner, WorkLimits limits) implements StateMachine {
    @Override
    public Bytes apply(Operation operation, State state) {
        return WorkMeter.run(limits, () -> inner.apply(operation, MeteredState.of(state)));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return WorkMeter.run(limits, () -> inner.query(operation, MeteredState.ofView(state)));
    }
}
