package io.pbft.replica.service;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.table.TableAccess;
import io.pbft.replica.table.Tables;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A layer that enforces client permissions ({@code pbft client add --read-only --prefix P}) for any service. Operations
 * of a read-only client are passed only to {@link StateMachine#query}. If a client is restricted to key prefixes, an
 * operation that reads or writes any other key fails and is rolled back.
 *
 * <p>From feature level 7 on, the replica adds this layer to each service that {@linkplain StateMachine#checksPermissions lacks
 * its own checks}, and a denial has the code {@link io.pbft.protocol.service.Rejection#NOT_PERMITTED}.
 *
 * <p>Prefixes refer to the keys of the wrapped service. Place this layer directly around the service and inside {@link
 * Timers} and {@link Services}, because clients have no permissions for the keys of those layers. For the same reason,
 * it belongs inside each version of a {@link io.pbft.replica.Releases}.
 */
public final class Guard implements Layer {
    private static final Tables NO_TABLES = Tables.of();

    private final StateMachine inner;
    private final Tables tables;

    /** @param tables the tables that a denial can name */
    Guard(StateMachine inner, Tables tables) {
        this.inner = inner;
        this.tables = tables;
    }

    public static Guard over(StateMachine inner) {
        return new Guard(inner, NO_TABLES);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        // Ordered reads also arrive here, so a read-only client cannot simply be rejected.
        return operation.rights().readOnly()
                ? query(operation, state)
                : inner.apply(operation, new RestrictedState(operation, state, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return inner.query(operation, new RestrictedState(operation, state, null));
    }

    @Override
    public StateMachine inner() {
        return inner;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices();
    }

    /** A view of the state that rejects keys outside the client's permissions. */
    private final class RestrictedState implements State {
        private final Operation operation;
        private final StateView state;
        private final @Nullable State writable;

        /** {@code writable} is the same object as {@code state}, or null for a query. */
        RestrictedState(Operation operation, StateView state, @Nullable State writable) {
            this.operation = operation;
            this.state = state;
            this.writable = writable;
        }

        @Override
        public Optional<Bytes> get(Bytes key) {
            requirePermitted(key);
            return state.get(key);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            requirePermitted(prefix);
            return state.scan(prefix, from, limit);
        }

        @Override
        public void put(Bytes key, Bytes value) {
            requireWritable(key).put(key, value);
        }

        @Override
        public boolean delete(Bytes key) {
            return requireWritable(key).delete(key);
        }

        @Override
        public void emit(Bytes key, Bytes body) {
            requireWritable(key).emit(key, body);
        }

        @Override
        public SizeLimit sizeLimit() {
            return writable == null ? SizeLimit.NONE : writable.sizeLimit();
        }

        @Override
        public ServiceTimers timers() {
            return writable == null ? ServiceTimers.UNAVAILABLE : writable.timers();
        }

        private State requireWritable(Bytes key) {
            requirePermitted(key);
            if (writable == null) {
                throw new IllegalStateException("a query changes nothing");
            }
            return writable;
        }

        private void requirePermitted(Bytes start) {
            if (!operation.rights().cover(start) && !TableAccess.isExempt(start, operation.rights())) {
                throw CallContext.current().guardsServices()
                        ? new Denial(
                                operation,
                                "use these "
                                        + tables.nameOf(start)
                                                .map(name -> "rows of the table " + name)
                                                .orElse("keys"))
                        : new IllegalStateException(
                                "client " + operation.client() + " may not use keys that begin like this one");
            }
        }
    }
}
