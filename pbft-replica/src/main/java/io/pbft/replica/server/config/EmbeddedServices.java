package io.pbft.replica.server.config;

import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.Services;
import java.util.stream.Stream;

/**
 * Detects the embedded and unpinned services of this replica. The answer may differ between replicas, so it serves only to advise
 * operators, and must never affect a replicated result.
 */
public final class EmbeddedServices {
    private EmbeddedServices() {}

    /** Returns whether a state machine has a service that is neither built in nor a pinned jar. */
    public static boolean existIn(StateMachine machine) {
        if (machine instanceof Layer layer) {
            return existIn(layer.inner());
        }
        if (machine instanceof Services services) {
            return existIn(services.unnamed())
                    || services.classPathServiceNames().stream().anyMatch(name -> !name.isEmpty() && !isBuiltIn(name));
        }
        return !(machine instanceof KvStateMachine);
    }

    private static boolean isBuiltIn(String name) {
        return Stream.of(BuiltInService.values())
                .anyMatch(service -> service.serviceName().equals(name));
    }

    /**
     * Refuses the first start of a founding replica if the founders have excluded its services. Any other start, including a
     * rejoin, is allowed, because the cluster may confirm all outcomes by now, and the replica cannot know that before it has
     * caught up. The same applies to a successor, whose setting is in its initial state.
     *
     * @throws ConfigException if the services would run without confirmed outcomes
     */
    public static void requireAllowed(
            int id, ClusterConfig cluster, ReplicaFolder folder, StateMachine machine, boolean rejoins) {
        InitialServices declared = ClusterIds.initialServices(cluster.clusterId());
        boolean isFounder = cluster.era().number() == 0
                && cluster.era().predecessor().isEmpty()
                && cluster.replica(id).isPresent();
        if (isFounder
                && !rejoins
                && !declared.embedded()
                && DirectoryMarkers.hasNeverStarted(folder)
                && existIn(machine)) {
            throw new ConfigException(
                    folder.path().toString(),
                    "",
                    "cannot start with an embedded service or an unpinned jar, because the cluster was created for"
                            + " built-in services and pinned jars only, and would not confirm that service's outcomes."
                            + " Use a pinned jar, or create the cluster with --services "
                            + declared.withEmbedded(true).toOption()
                            + ". If the cluster has already activated pbft-outcomes=2, start once with --rejoin");
        }
    }
}
