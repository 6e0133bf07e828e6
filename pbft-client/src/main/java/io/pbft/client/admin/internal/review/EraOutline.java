package io.pbft.client.admin.internal.review;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.HeapEstimate;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The parts of an era that can make it risky.
 *
 * @param recovered the replicas that have a recovery agent
 */
public record EraOutline(
        List<ReplicaInfo> replicas,
        ProtocolParameters parameters,
        Action.SetRecovery schedule,
        Set<Integer> recovered,
        Charter charter) {

    static EraOutline of(EraConfig era) {
        RecoveryPolicy recovery = era.recovery();
        return new EraOutline(
                era.replicas(),
                era.parameters(),
                new Action.SetRecovery(recovery.periodSeconds(), recovery.keyLifetimeSeconds()),
                recovery.agents().stream().map(RecoveryPolicy.Agent::replica).collect(Collectors.toSet()),
                era.charter());
    }

    /** Returns the era that the actions start, or empty if they start none or cannot be applied. */
    public static Optional<EraOutline> after(List<Action> actions, ClusterConfig cluster) {
        List<Action> changes =
                actions.stream().filter(Action.Era.class::isInstance).toList();
        EraConfig before = EraConfig.of(cluster);
        if (changes.isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(
                    cluster.charter().exists()
                            ? of(before.preview(new Proposal(
                                    cluster.clusterId(), cluster.charter().id(), 0, 0, changes)))
                            : of(before).changedByAdministrators(changes));
        } catch (IllegalArgumentException reportedByTheSubmission) {
            return Optional.empty();
        }
    }

    /** Unlike a proposal, such a change has no owners, and may name a replica that is still joining. */
    private EraOutline changedByAdministrators(List<Action> changes) {
        Map<Integer, ReplicaInfo> members = new TreeMap<>();
        replicas.forEach(replica -> members.put(replica.id(), replica));
        int[] values = ParameterValues.toArray(parameters);
        Action.SetRecovery nextSchedule = schedule;
        Set<Integer> agents = new HashSet<>(recovered);
        for (Action change : changes) {
            if (change instanceof Action.AddReplica add) {
                members.put(add.replica().id(), add.replica());
            } else if (change instanceof Action.RemoveReplica remove) {
                members.remove(remove.id());
            } else if (change instanceof Action.MoveReplica(int id, String host, int port)) {
                members.computeIfPresent(id, (_, old) -> new ReplicaInfo(id, host, port, old.publicKey()));
            } else if (change instanceof Action.SetParameter(String name, int value)
                    && ParameterValues.names().contains(name)) {
                values[ParameterValues.names().indexOf(name)] = value;
            } else if (change instanceof Action.SetRecovery set) {
                nextSchedule = set;
            } else if (change instanceof Action.SetRecoveryAgent set) {
                agents.add(set.replica());
            } else if (change instanceof Action.RemoveRecoveryAgent remove) {
                agents.remove(remove.replica());
            }
        }
        return new EraOutline(
                List.copyOf(members.values()), ParameterValues.fromArray(values), nextSchedule, agents, charter);
    }

    public boolean needsMoreHeapThan(ClusterConfig before) {
        int clients = before.clients().size();
        return HeapEstimate.bytes(parameters, clients) > HeapEstimate.bytes(before.parameters(), clients);
    }

    /** Returns the members that take their ledgers with them. */
    public List<Integer> departingLedgers(ClusterConfig before) {
        return before.era().members().ids().stream()
                .filter(id ->
                        before.parameters().hasLedger() && replicas.stream().noneMatch(next -> next.id() == id))
                .toList();
    }
}
