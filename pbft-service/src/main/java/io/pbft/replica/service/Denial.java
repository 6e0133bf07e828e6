package io.pbft.replica.service;

import io.pbft.protocol.service.Rejection;
import io.pbft.replica.Operation;

/** Rejects an operation that exceeds its client's permissions. It names no key, because a key may be confidential. */
final class Denial extends Rejection {
    private static final long serialVersionUID = 1L;

    private final String problem;

    /** @param action completes the phrase "may not", for example "call Revoke" */
    Denial(Operation operation, String action) {
        this("client " + operation.client() + " may not " + action);
    }

    private Denial(String problem) {
        super(NOT_PERMITTED, problem + ". Check its permissions with 'pbft config'");
        this.problem = problem;
    }

    Denial inService(String name) {
        return name.isEmpty() ? this : new Denial(problem + " in the service " + name);
    }
}
