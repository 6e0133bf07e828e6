package io.pbft.replica;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jetbrains.annotations.ApiStatus;

/**
 * Gives the replica access to a {@link Releases} that may be wrapped in layers. Applications need this type only to
 * write a layer of their own; see {@link StateMachine#versionedServices()}.
 *
 * @param name the name that administrators use to activate a version
 * @param versions the versions that this build contains, in ascending order
 * @param listed whether the error of {@link #find} for an unknown name lists this service. That error is a replicated
 *     result, so a service that receives its first {@link Releases} in a rolling upgrade must not be listed
 */
public record VersionedService(String name, List<Integer> versions, Activation activation, boolean listed) {
    /**
     * The key that stores the active version, relative to the state that the {@link Releases} receives. It cannot
     * collide with a key of a named service, because service names are never empty.
     */
    public static final Bytes ACTIVE_VERSION_KEY = Bytes.wrap(new byte[] {(byte) 0xFF, 0});

    /** Runs the migrations between two versions. If it throws, the caller must roll back the state. */
    @FunctionalInterface
    public interface Activation {
        /**
         * Activates version {@code to}, or only reads the active version if {@code to} is 0.
         *
         * @return the version that is active afterwards
         * @throws IllegalStateException if {@code from} is not the active version
         */
        int activate(int from, int to, State state);
    }

    public VersionedService {
        versions = List.copyOf(versions);
    }

    /** Creates a listed service. */
    public VersionedService(String name, List<Integer> versions, Activation activation) {
        this(name, versions, activation, true);
    }

    /**
     * Returns the service of the given name in a state machine.
     *
     * @throws IllegalStateException unless there is exactly one
     */
    public static VersionedService find(StateMachine machine, String name) {
        return find(machine.versionedServices(), name);
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static VersionedService find(List<VersionedService> all, String name) {
        List<VersionedService> found =
                all.stream().filter(service -> service.name.equals(name)).toList();
        if (found.size() == 1) {
            return found.get(0);
        }
        // These messages become replicated results. Rewording them makes replicas diverge during a rolling upgrade.
        List<String> names = all.stream()
                .filter(VersionedService::listed)
                .map(VersionedService::name)
                .toList();
        if (found.isEmpty() && names.isEmpty()) {
            throw unversionedException();
        }
        if (found.isEmpty()) {
            throw new IllegalStateException(
                    "the replicas run the service \"" + String.join("\" and \"", names) + "\", not \"" + name + "\"");
        }
        throw new IllegalStateException("several services are named \"" + name + "\"; give each Releases its own name");
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static IllegalStateException unversionedException() {
        return new IllegalStateException("the replicas run a service without versions");
    }

    /** Returns the active version. */
    public int activeVersion(State state) {
        return activation.activate(0, 0, state);
    }

    /**
     * Returns this service as seen from outside a layer that restricts the state.
     *
     * @param view maps the layer's state to the state that the layer passes to the wrapped state machine
     */
    public VersionedService within(UnaryOperator<State> view) {
        return new VersionedService(
                name, versions, (from, to, state) -> activation.activate(from, to, view.apply(state)), listed);
    }
}
