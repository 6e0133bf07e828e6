package io.pbft.simulator.workload;

import io.pbft.replica.StateMachine;
import java.util.Optional;

/** The replicated application of a run: its state machine, its operations and the specification of its results. */
public interface Application {
    /**
     * Creates the state machine for one process of a replica.
     *
     * @param node the replica's name in traces
     * @param correct whether its state must match that of its peers
     */
    StateMachine machine(String node, boolean correct);

    /** Returns operation {@code number} of the run, which does not depend on the outcome of any other operation. */
    Call call(long number);

    /** Returns whether a read bypasses ordering. */
    boolean fast(long number);

    /** The name of the service whose versions administrators activate. */
    default String versionedService() {
        return Versions.SERVICE;
    }

    /** Returns a custom specification, or empty if results are checked against {@link KeyModel}. */
    Optional<Specification> specification();
}
