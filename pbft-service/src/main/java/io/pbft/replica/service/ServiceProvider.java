package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.replica.StateMachine;
import io.pbft.replica.table.Tables;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * The entry point of a service's jar; see {@link PinnedJar}. A provider needs a public constructor without parameters, and the
 * jar must list its class name in {@code META-INF/services/io.pbft.replica.service.ServiceProvider}.
 *
 * <p>The service runs as one of the named {@link Services} alongside the built-in ones.
 */
public interface ServiceProvider {
    /** Returns the name that clients pass to {@link io.pbft.protocol.service.Service#named}. It must never change. */
    String name();

    /**
     * Creates a new state machine. See {@link StateMachine#checksPermissions} for the permissions of clients.
     *
     * <p>In a pinned jar, it must not contain a {@link io.pbft.replica.Releases}. In any other jar, it may contain one with the
     * service's name, and otherwise counts as version 1.
     */
    StateMachine create();

    /**
     * Converts the data of the previous version when this pinned jar is activated. It must be deterministic, and is not called
     * for a new service. If it throws, all replicas roll it back and the previous version stays active.
     *
     * <p>It runs again for every later jar that still overrides it, so prefer {@link TypedService#onMigration}.
     *
     * @param state all keys of the service, including those of layers such as {@link Timers}
     */
    default void migrate(State state) {}

    /**
     * Returns the typed service whose migration an activation runs, and whose timers it checks. Override this method and {@link
     * #tables} in a provider that wraps a typed service, unless its layers change the stored keys or values.
     */
    default Optional<TypedService> typedService() {
        return this instanceof TypedService typed ? Optional.of(typed) : Optional.empty();
    }

    /** Returns all tables of this version. Its activation checks them and builds their indexes after {@link #migrate}. */
    default Tables tables() {
        return Tables.of();
    }

    /**
     * Generates an operation for {@code pbft sim}, encoded as a client would send it to the named service. The result
     * must depend only on the arguments. By default there is none, and the service cannot be simulated.
     *
     * @param number the position of the operation in the simulated run
     */
    default Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        return Optional.empty();
    }

    /** Generates an operation like {@link #sampleOperation(long, RandomGenerator)}, for a service that uses organizations. */
    default Optional<Bytes> sampleOperation(long number, RandomGenerator random, List<String> organizations) {
        return sampleOperation(number, random);
    }

    /** Generates a read-only query like {@link #sampleOperation}. By default, the simulation sends no queries. */
    default Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
        return Optional.empty();
    }

    /** Generates a query like {@link #sampleQuery(long, RandomGenerator)}, for a service that uses organizations. */
    default Optional<Bytes> sampleQuery(long number, RandomGenerator random, List<String> organizations) {
        return sampleQuery(number, random);
    }
}
