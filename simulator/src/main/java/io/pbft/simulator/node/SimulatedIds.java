package io.pbft.simulator.node;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.FeatureLevel;
import java.util.List;

/**
 * Chooses the ID of a simulated cluster, whose last byte selects the feature level. Random decisions depend on digests, and
 * therefore on the ID.
 */
public final class SimulatedIds {
    private SimulatedIds() {}

    /** The lowest level uses an ID without a generation, like the oldest clusters. */
    static Digest atLevel(int level, Digest start) {
        return level == FeatureLevel.BASE ? start : ClusterIds.withGeneration(start, level);
    }

    /** Returns the same genesis with the ID for a feature level. */
    public static ClusterConfig atLevel(int level, ClusterConfig genesis) {
        byte[] bytes = genesis.clusterId().toBytes().toByteArray();
        bytes[Digest.SIZE - 1] = (byte) level;
        Digest id = Digest.copyOf(bytes, 0, Digest.SIZE);
        Era era = Era.first(id, genesis.replicas().size())
                .withCharter(genesis.charter())
                .withGenesisJars(genesis.era().genesisJars());
        return new ClusterConfig(id, genesis.replicas(), List.of(), genesis.parameters(), Administrators.NONE, era);
    }
}
