package io.pbft.replica.service;

import io.pbft.crypto.Bytes;
import io.pbft.replica.StateMachine;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Lets the {@code pbft} command run your service with {@code --service FILE.jar}. The command finds providers through
 * {@link java.util.ServiceLoader}, so a provider needs a public constructor without parameters, and the jar must list
 * its class name in {@code META-INF/services/io.pbft.replica.service.ServiceProvider}.
 *
 * <p>The service runs as one of the named {@link Services} alongside the built-in ones.
 */
public interface ServiceProvider {
    /** Returns the name that clients pass to {@link io.pbft.protocol.service.Service#named}. It must never change. */
    String name();

    /**
     * Creates a new state machine. If it contains a {@link io.pbft.replica.Releases}, that must have the service's
     * name. Otherwise the state machine counts as version 1. Use {@link Guard} to enforce the permissions of clients.
     */
    StateMachine create();

    /**
     * Generates an operation for {@code pbft sim}, encoded as a client would send it to the named service. The result
     * must depend only on the arguments. By default there is none, and the service cannot be simulated.
     *
     * @param number the position of the operation in the simulated run
     */
    default Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        return Optional.empty();
    }

    /** Generates a read-only query like {@link #sampleOperation}. By default, the simulation sends no queries. */
    default Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
        return Optional.empty();
    }
}
