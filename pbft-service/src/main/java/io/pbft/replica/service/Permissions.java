package io.pbft.replica.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.service.Traced;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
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
        if (isLimited(operation) && !checksOperations(next)) {
            throw new Denial(operation, UNTYPED);
        }
        return guard(next, operation);
    }

    /**
     * Like {@link #enforce}, for the state machine that a replica calls. Only here may an operation of a limited client cross
     * custom layers, and only if it names a service, so that the client cannot use the operations that such a layer adds.
     */
    public static StateMachine enforceOutermost(StateMachine outermost, Operation operation) {
        if (isLimited(operation)) {
            Bytes payload = operation.payloadView();
            StateMachine inner = outermost;
            while (inner instanceof Layer layer) {
                inner = layer.inner();
            }
            if (!checksOperations(inner)
                    || GrantedClients.reachesUnnamed(
                            Traced.is(payload) ? Traced.decode(payload).operation() : payload)) {
                throw new Denial(operation, UNTYPED);
            }
        }
        return guard(outermost, operation);
    }

    private static StateMachine guard(StateMachine next, Operation operation) {
        boolean isNeeded = !operation.rights().equals(Rights.ALL)
                && CallContext.current().guardsServices()
                && !next.checksPermissions();
        return isNeeded ? Guard.over(next) : next;
    }

    /** Checks a limit to operations for a test kit, which calls a typed service without {@link Services}. */
    public static void requireOperation(String service, Operation operation, Class<?> type) {
        if (isLimited(operation)) {
            requireOperation(withinService(service, operation), type);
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
        return operation.withRights(operation.rights().withStoredOperations(own));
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

    /** Returns whether a state machine is a typed service, or is code of pbft that calls {@link #enforce} again. */
    private static boolean checksOperations(StateMachine machine) {
        if (machine instanceof Guard || machine instanceof Timers || machine instanceof Bundles) {
            return checksOperations(((Layer) machine).inner());
        }
        return machine instanceof TypedDispatcher
                || machine instanceof JarHost.Machine
                || machine instanceof Services
                || machine instanceof Releases;
    }
}
