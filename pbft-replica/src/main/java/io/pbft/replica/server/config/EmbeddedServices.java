package io.pbft.replica.server.config;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;

/** Reports at the first start that a cluster will not run the embedded or unpinned services of this replica. */
public final class EmbeddedServices {
    private EmbeddedServices() {}

    /**
     * Refuses the first start of a founding replica if the founders have excluded its services. Any other start, including a
     * rejoin, is allowed, because the cluster may confirm all outcomes by now, and the replica cannot know that before it has
     * caught up. The same applies to a successor or a restored cluster, whose setting is in its initial state. Such a replica
     * refuses the calls to these services instead.
     *
     * @throws ConfigException if the services would be refused
     */
    public static void requireAllowed(
            int id, ClusterConfig cluster, ReplicaFolder folder, StateMachine machine, boolean rejoins) {
        InitialServices declared = ClusterIds.initialServices(cluster.clusterId());
        boolean isFounder =
                cluster.era().base().seq() == 0 && cluster.replica(id).isPresent();
        if (isFounder
                && !rejoins
                && !declared.embedded()
                && DirectoryMarkers.hasNeverStarted(folder)
                && EmbeddedCode.existsIn(machine)) {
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
