package io.pbft.replica.service;

import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.CallContext;
import org.jetbrains.annotations.ApiStatus;

/** Internal. Applies a client's permissions wherever the host or a layer of pbft passes an operation to a state machine. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Permissions {
    private Permissions() {}

    /** Returns the state machine to call for an operation, which is {@code next} or a {@link Guard} over it. */
    public static StateMachine enforce(StateMachine next, Operation operation) {
        if (operation.rights().equals(Rights.ALL)) {
            return next;
        }
        return CallContext.current().guardsServices() && !next.checksPermissions() ? Guard.over(next) : next;
    }
}
