package io.pbft.testing;

import io.pbft.replica.server.Corruption;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.byzantine.LiveByzantineReplica;

/**
 * Injects Byzantine behavior into a replica to test a cluster's fault tolerance. Use this class for a replica that you
 * start with {@link io.pbft.replica.server.ReplicaServer}; a {@link TestCluster} has its own option.
 *
 * <pre>{@code
 * Corruption faults = Lies.of("equivocate+mute", 7, () -> System.exit(1));
 * ServerOptions options = ServerOptions.DEFAULT.withCorruption(faults);
 * }</pre>
 */
public final class Lies {
    private Lies() {}

    /**
     * Creates the fault injection for one replica.
     *
     * @param behaviours the behaviors, in the syntax of {@code pbft replica --byzantine}
     * @param seed the seed for random choices
     * @param crash called if the selected behavior crashes the replica
     * @throws IllegalArgumentException if a behavior is unknown
     */
    public static Corruption of(String behaviours, long seed, Runnable crash) {
        return new LiveByzantineReplica(BehaviourSpec.parseReplicaBehaviours("behaviours", behaviours), seed, crash);
    }
}
