package io.pbft.replica.service;

import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.CallContext;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/** Internal. Applies a client's permissions wherever the host or a layer of pbft passes an operation to a state machine. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Permissions {
    private static final String UNTYPED = "use untyped operations";

    private Permissions() {}

    /**
     * Returns the state machine to call for an operation, which is {@code next} or a {@link Guard} over it. It rejects a client
     * that is limited to operations, unless the code of pbft will check that limit. This holds for a jar of any feature level.
     */
    public static StateMachine enforce(StateMachine next, Operation operation) {
        if (operation.rights().equals(Rights.ALL)) {
            return next;
        }
        if (isLimited(operation) && !checksOperations(next)) {
            throw new Denial(operation, UNTYPED);
        }
        return CallContext.current().guardsServices() && !next.checksPermissions() ? Guard.over(next) : next;
    }

    /** Keeps a limited client from the unnamed service, and from the operations that a custom layer around all services adds. */
    public static void requireNamedService(Operation operation) {
        if (isLimited(operation) && GrantedClients.reachesUnnamed(operation.payloadView())) {
            throw new Denial(operation, UNTYPED);
        }
    }

    /** Removes the operations of all other services from the rights, because a typed service may run under any name. */
    static Operation withinService(String name, Operation operation) {
        List<String> own = operation.rights().operations().stream()
                .filter(allowed -> allowed.startsWith(name + "/"))
                .toList();
        if (own.isEmpty()) {
            throw new Denial(operation, "call any operation");
        }
        return operation.withRights(operation.rights().withOperations(own));
    }

    /** Checks the record whose handler is about to run, so that no second parser can disagree about its name. */
    static void requireOperation(Operation operation, Class<?> type) {
        if (isLimited(operation)
                && operation.rights().operations().stream()
                        .noneMatch(allowed -> allowed.endsWith("/" + type.getSimpleName()))) {
            throw new Denial(operation, "call " + type.getSimpleName());
        }
    }

    static boolean isLimited(Operation operation) {
        return !operation.rights().operations().isEmpty();
    }

    /** Returns whether a state machine is a typed service, or calls {@link #enforce} again for each service in it. */
    private static boolean checksOperations(StateMachine machine) {
        if (machine instanceof Guard || machine instanceof Timers || machine instanceof Bundles) {
            return checksOperations(((Layer) machine).inner());
        }
        return machine instanceof TypedDispatcher
                || machine instanceof JarHost.Machine
                || Services.find(machine).isPresent()
                || !machine.versionedServices().isEmpty();
    }
}
