package io.pbft.replica;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import java.util.List;

/**
 * The replicated application. Every replica runs the same operations in the same order on the same state, so {@link
 * #apply} and {@link #query} must be deterministic and depend only on their arguments. Use {@link
 * Operation#timeMillis()} instead of a clock and {@link Operation#newRandom()} for randomness. Do not use threads,
 * keep state in fields, or depend on the iteration order of a hash table.
 *
 * <p>A field may cache data of the state only if every call validates it against the state, for example with a stored
 * digest. A rollback or a state transfer changes the state without notice, and the cache must never affect a result.
 *
 * <p>If a method throws an exception, the operation is rolled back and the client receives the outcome FAILED with the
 * exception's message. That message must therefore be deterministic too. For JDK exceptions other than {@link
 * IllegalArgumentException} and {@link IllegalStateException}, the client receives only the class name, because their
 * messages differ between Java versions. An {@link Error} halts the replica, and so does an exception that wraps a
 * {@link VirtualMachineError}. Never catch a stack overflow, because it may not occur on the other replicas.
 *
 * <p>The replica enforces the permissions of clients, as described for {@link #checksPermissions}.
 *
 * <p>The replica calls the state machine from one thread at a time.
 */
public interface StateMachine {
    /**
     * Runs an ordered operation.
     *
     * @return the result, at most {@link io.pbft.protocol.Limits#RESULT_BYTES_MAX} bytes
     */
    Bytes apply(Operation operation, State state);

    /** Runs a read-only query. {@link Operation#seed()} is zero, because queries are not ordered. */
    Bytes query(Operation operation, StateView state);

    /**
     * Returns the {@link Releases} in this state machine, so that administrators can activate their versions. Only
     * layers override this method. A layer returns the services of the state machine that it wraps, mapped with {@link
     * VersionedService#within} if it passes on a different view of the state.
     */
    default List<VersionedService> versionedServices() {
        return List.of();
    }

    /**
     * Returns whether this state machine interprets {@link Operation#rights()} itself. Otherwise, from feature level 7 on, the
     * replica wraps it in a {@link io.pbft.replica.service.Guard}, which passes the operations of a read-only client to {@link
     * #query} and rejects the keys outside a client's prefixes. The result must be constant.
     *
     * <p>The default is true only for a {@link Releases} and the layers around one, because it guards each of its versions.
     */
    default boolean checksPermissions() {
        return !versionedServices().isEmpty();
    }
}
