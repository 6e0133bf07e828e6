package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;

/**
 * A state machine with typed operations and results. The determinism rules of {@link StateMachine} apply.
 *
 * @param <Q> the operation type
 * @param <R> the result type
 * @deprecated Extend {@link TypedService}, or implement {@link StateMachine} if the operations are not JSON. In a
 *     running cluster, switch only with a new version of the service.
 */
@Deprecated(since = "0.7.0")
public abstract class TypedStateMachine<Q, R> implements StateMachine {
    private final Service<Q, R> service;

    protected TypedStateMachine(Service<Q, R> service) {
        this.service = service;
    }

    /**
     * Executes an ordered operation. It must also handle reads, because a client orders a read if it does not receive
     * enough matching replies.
     *
     * @param operation the execution context; {@code query} was decoded from its payload
     */
    protected abstract R apply(Q query, Operation operation, State state);

    /** Runs a read-only query. */
    protected abstract R query(Q query, Operation operation, StateView state);

    @Override
    public final Bytes apply(Operation operation, State state) {
        return service.results().encode(apply(decodeOperation(operation), operation, state));
    }

    @Override
    public final Bytes query(Operation operation, StateView state) {
        return service.results().encode(query(decodeOperation(operation), operation, state));
    }

    private Q decodeOperation(Operation operation) {
        return service.operations().decode(operation.payload());
    }
}
