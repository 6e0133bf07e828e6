package io.pbft.replica.limits;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;

/** Runs each call of a state machine within limits. Loops and calls count only in instrumented classes. */
public record LimitedMachine(StateMachine inner, JarRules rules) implements StateMachine {
    /** Applies the rules of a new activation. */
    public LimitedMachine(StateMachine inner, WorkLimits limits) {
        this(inner, JarRules.newest(limits));
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        CallWork.ofThisThread().raiseMinSteps(rules.minSteps());
        return WorkMeter.run(rules, () -> inner.apply(operation, MeteredState.of(state)));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        CallWork.ofThisThread().raiseMinSteps(rules.minSteps());
        return WorkMeter.run(rules, () -> inner.query(operation, MeteredState.ofView(state)));
    }
}
