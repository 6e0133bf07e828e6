package io.pbft.client.runtime;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.util.Optional;

/** Decides whether a client's trust in one replica carries over to a later era (rule: trusted replica). */
public final class TrustedReplica {
    private TrustedReplica() {}

    /**
     * Returns whether the ID still names the same replica, because a different organization could reuse it. The replica
     * must keep its key, or else both its host and the recovery agent that renews its keys.
     */
    public static boolean isSameIn(int id, ClusterConfig before, ClusterConfig after) {
        ReplicaInfo old = before.replica(id).orElseThrow();
        Optional<?> agent = agentKey(id, before);
        return after.replica(id)
                .filter(now -> now.publicKey().equals(old.publicKey())
                        || (now.host().equals(old.host()) && agent.isPresent() && agent.equals(agentKey(id, after))))
                .isPresent();
    }

    private static Optional<?> agentKey(int id, ClusterConfig cluster) {
        return cluster.era().recovery().agent(id).map(RecoveryPolicy.Agent::key);
    }
}
