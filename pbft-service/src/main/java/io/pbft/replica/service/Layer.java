package io.pbft.replica.service;

import io.pbft.replica.StateMachine;

/**
 * A state machine that passes operations on to a different one. A layer around {@link Services} must implement this interface,
 * or the replica cannot find their pinned jars. A layer inside a service or a jar does not need it.
 */
public interface Layer extends StateMachine {
    /** Returns the state machine that this layer wraps. */
    StateMachine inner();
}
