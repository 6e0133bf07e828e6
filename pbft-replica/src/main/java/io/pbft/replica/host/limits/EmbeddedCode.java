package io.pbft.replica.host.limits;

import io.pbft.protocol.BuiltInService;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.Services;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Detects the embedded and unpinned services of this replica. The answer may differ between replicas, so it must never
 * decide whether a batch is confirmed.
 */
public final class EmbeddedCode {
    private static final Set<String> OWN_LAYER_PACKAGES =
            Set.of("io.pbft.replica.service", "io.pbft.replica.server.config", "io.pbft.micrometer");

    private EmbeddedCode() {}

    /** Returns whether a state machine has a service that is neither built in nor a pinned jar. */
    public static boolean existsIn(StateMachine machine) {
        return switch (machine) {
            case Layer layer -> existsIn(layer.inner());
            case Services services ->
                existsIn(services.unnamed())
                        || services.classPathServiceNames().stream()
                                .anyMatch(name -> !name.isEmpty() && !isBuiltIn(name));
            default -> !(machine instanceof KvStateMachine);
        };
    }

    /** Like {@link #existsIn}, but also counts a user's layer around the built-in services, which can change their results. */
    public static boolean existsInServiceOrLayer(StateMachine machine) {
        return switch (machine) {
            case Layer layer ->
                !OWN_LAYER_PACKAGES.contains(layer.getClass().getPackageName())
                        || existsInServiceOrLayer(layer.inner());
            case Services services -> existsIn(services) || existsInServiceOrLayer(services.unnamed());
            default -> existsIn(machine);
        };
    }

    public static boolean isBuiltIn(String name) {
        return Stream.of(BuiltInService.values())
                .anyMatch(service -> service.serviceName().equals(name));
    }

    /**
     * Returns the failure of a call to such a service while the cluster {@linkplain ClusterRules#refusesEmbedded
     * refuses} it.
     */
    public static IllegalStateException refusal() {
        // This message becomes a replicated result, so it must not change.
        return new IllegalStateException(
                "this cluster runs embedded services and unpinned jars only with confirmed outcomes."
                        + " An administrator can turn them on with: pbft upgrade activate --service pbft-outcomes=2");
    }
}
