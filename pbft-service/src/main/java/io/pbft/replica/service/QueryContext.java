package io.pbft.replica.service;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.replica.Operation;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.CallWork;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The state, the caller and the time for a handler of a {@link TypedService}. It is valid only during that call. */
public sealed class QueryContext implements StateView permits Transaction {
    private final Operation operation;
    private final StateView state;

    /** A layer inside the jar may compress or split a value, so the size limits apply only without one. */
    private final boolean isBounded = CallContext.current().isCalledByReplica();

    QueryContext(Operation operation, StateView state) {
        this.operation = operation;
        this.state = state;
    }

    final Bytes encode(Format<Object> format, Object value, int bytesMax) {
        if (isBounded) {
            return BoundedEncoding.encode(format, value, bytesMax);
        }
        return CallWork.ofThisThread().hasBudget()
                ? BoundedEncoding.encodeForLayer(format, value)
                : format.encode(value);
    }

    /**
     * Returns the caller's {@linkplain Operation#organization organization}, or {@code client:ID} if it has none. The caller of a
     * timer is {@code pbft:timer}.
     */
    public final String caller() {
        return operation.client() == FiredTimer.CLIENT
                ? "pbft:timer"
                : operation.organization().orElse("client:" + operation.client());
    }

    /** Returns the time on which the replicas have agreed. */
    public final Instant now() {
        return Instant.ofEpochMilli(operation.timeMillis());
    }

    /** Returns the rest of the context, such as the cluster's organizations and random values. */
    public final Operation operation() {
        return operation;
    }

    @Override
    public final Optional<Bytes> get(Bytes key) {
        return state.get(key);
    }

    @Override
    public final List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return state.scan(prefix, from, limit);
    }
}
