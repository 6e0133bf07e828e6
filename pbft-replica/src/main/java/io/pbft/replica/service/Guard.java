package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A layer that holds clients to the rights that administrators granted them ({@code pbft client add --read-only --prefix P}),
 * whatever the service behind it is. A client that may only read is answered by {@link StateMachine#query} alone. One that is
 * limited to some keys reads and writes no others: an operation that touches one fails, and is undone.
 *
 * <p>The keys are those of the service behind it, as it names them. So it stands right around a service, inside of {@link
 * Timers} and {@link Services}, whose own keys no client was granted. For the same reason it belongs inside each version of
 * a {@link io.pbft.replica.Releases}.
 */
public final class Guard implements StateMachine {
    private final StateMachine inner;

    private Guard(StateMachine inner) {
        this.inner = inner;
    }

    public static Guard over(StateMachine inner) {
        return new Guard(inner);
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        // A read that was ordered comes here, too.
        return operation.rights().readOnly()
                ? query(operation, state)
                : inner.apply(operation, new Covered(operation, state, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return inner.query(operation, new Covered(operation, state, null));
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices();
    }

    /** The state, as far as a client's rights go. */
    private static final class Covered implements State {
        private final Operation operation;
        private final StateView state;
        private final @Nullable State writable;

        /** @param writable the same state as the one before; null for a query */
        Covered(Operation operation, StateView state, @Nullable State writable) {
            this.operation = operation;
            this.state = state;
            this.writable = writable;
        }

        @Override
        public Optional<Bytes> get(Bytes key) {
            requireCovered(key);
            return state.get(key);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            requireCovered(prefix);
            return state.scan(prefix, from, limit);
        }

        @Override
        public void put(Bytes key, Bytes value) {
            writable(key).put(key, value);
        }

        @Override
        public boolean delete(Bytes key) {
            return writable(key).delete(key);
        }

        @Override
        public void emit(Bytes key, Bytes body) {
            writable(key).emit(key, body);
        }

        private State writable(Bytes key) {
            requireCovered(key);
            if (writable == null) {
                throw new IllegalStateException("a query changes nothing");
            }
            return writable;
        }

        private void requireCovered(Bytes start) {
            if (!operation.rights().cover(start)) {
                throw new IllegalStateException(
                        "client " + operation.client() + " may not use keys that begin like this one");
            }
        }
    }
}
