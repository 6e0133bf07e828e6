package io.pbft.client.admin.internal;

import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import java.util.List;
import java.util.OptionalLong;

/**
 * The effect of submitted actions, or the effect that a dry run expects.
 *
 * @param configuration the number of the configuration that contains the change, or 0 if there is none yet. It is empty if the
 *     replicas do not report one for this kind of change
 * @param client the ID of the added client, or -1
 * @param timers the number of cancelled timers
 * @param replicas the members after a plan, or an empty list for other changes
 */
public record Outcome(
        boolean changed, OptionalLong configuration, int client, long timers, List<ReplicaInfo> replicas) {
    public static Outcome of(boolean changed) {
        return new Outcome(changed, OptionalLong.empty(), -1, 0, List.of());
    }

    public static Outcome of(boolean changed, long configuration) {
        return new Outcome(changed, OptionalLong.of(configuration), -1, 0, List.of());
    }

    public Outcome withClient(int id) {
        return new Outcome(changed, configuration, id, timers, replicas);
    }

    public Outcome withTimers(long count) {
        return new Outcome(changed, configuration, client, count, replicas);
    }

    public Outcome withReplicas(List<ReplicaInfo> members) {
        return new Outcome(changed, configuration, client, timers, members);
    }
}
