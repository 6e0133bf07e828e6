package io.pbft.replica.service;

import io.pbft.replica.StateMachine;

/**
 * A state machine that passes operations on to a different one. A layer around {@link Services} must implement this interface,
 * or the replica cannot find their pinned jars. A layer inside a service or a jar needs it only to keep its own keys
 * outside the checks of {@link Guard}.
 */
public interface Layer extends StateMachine {
    /** Returns the state machine that this layer wraps. */
    StateMachine inner();

    /** Leaves the checks to the wrapped state machine if that has them. The layer's own keys are then unrestricted. */
    @Override
    default boolean checksPermissions() {
        return inner().checksPermissions();
    }
}
