package io.pbft.replica.driver;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.service.Layer;
import java.util.List;
import java.util.Optional;

/**
 * Measures the work of a query, so that a query with a short result cannot compute or scan for free. Not
 * thread-safe.
 */
final class QueryMeter implements Layer {
    /** The charge for a lookup and for each entry of a scan, in addition to the bytes that they return. */
    static final int ACCESS_BYTES = 64;

    private final StateMachine inner;
    private long bytesRead;

    QueryMeter(StateMachine inner) {
        this.inner = inner;
    }

    /** Returns the cost of the last query in bytes. A step of a service with work limits counts as one byte. */
    int costBytes() {
        return (int) Math.min(Math.max(bytesRead, CallWork.ofThisThread().meteredSteps()), Integer.MAX_VALUE / 2);
    }

    @Override
    public StateMachine inner() {
        return inner;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        throw new IllegalStateException("Only queries are metered.");
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        bytesRead = 0;
        return inner.query(operation, new StateView() {
            @Override
            public Optional<Bytes> get(Bytes key) {
                Optional<Bytes> value = state.get(key);
                bytesRead += ACCESS_BYTES + value.map(Bytes::size).orElse(0);
                return value;
            }

            @Override
            public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
                List<Entry> entries = state.scan(prefix, from, limit);
                bytesRead += ACCESS_BYTES;
                for (Entry entry : entries) {
                    bytesRead +=
                            ACCESS_BYTES + entry.key().size() + entry.value().size();
                }
                return entries;
            }
        });
    }
}
