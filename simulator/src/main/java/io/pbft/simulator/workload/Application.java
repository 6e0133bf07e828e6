package io.pbft.simulator.workload;

import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import java.util.List;
import java.util.Optional;

/** The replicated application of a run: its state machine, its operations and the specification of its results. */
public interface Application {
    /**
     * Creates the state machine for one process of a replica.
     *
     * @param node the replica's name in traces
     * @param correct whether its state must match that of its peers
     */
    StateMachine newMachine(String node, boolean correct);

    /**
     * Returns operation {@code number} of the run. It is called once, when client {@code number % clients} submits the
     * operation.
     */
    Call generateCall(long number);

    /**
     * Receives the outcome of an operation, so that later operations can depend on it.
     *
     * @param response the result, or empty if the operation was rejected or its outcome is unknown
     */
    default void onCallEnded(Call call, Optional<KeyModel.Response> response) {}

    /** Returns whether a read bypasses ordering. */
    boolean isFastRead(long number);

    /** The name of the service whose versions administrators activate. */
    default String versionedService() {
        return WorkloadVersions.SERVICE_NAME;
    }

    /** Returns the pinned jars of consecutive versions of the service, if it has any. The first is active from the start. */
    default List<JarVersion> jars() {
        return List.of();
    }

    /** Gives a replica all {@link #jars}. Until then, it has only the first. */
    default void installJars(String node) {}

    /** Returns a custom specification, or empty if results are checked against {@link KeyModel}. */
    Optional<Specification> specification();
}
