package io.pbft.protocol.membership;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The part of an era's configuration that proposals change. Replicas, clients and reviewers derive the next one alike. */
public record EraConfig(
        long era, List<ReplicaInfo> replicas, ProtocolParameters parameters, RecoveryPolicy recovery, Charter charter) {
    public EraConfig {
        replicas = List.copyOf(replicas);
    }

    public static EraConfig of(ClusterConfig cluster) {
        return new EraConfig(
                cluster.era().number(),
                cluster.replicas(),
                cluster.parameters(),
                cluster.era().recovery(),
                cluster.charter());
    }

    public static EraConfig of(Plan plan) {
        return new EraConfig(plan.era(), plan.replicas(), plan.parameters(), plan.recovery(), plan.charter());
    }

    /** Returns the keys of the replicas, their recovery agents and the organizations. */
    public List<PublicKey> keys() {
        return Stream.of(
                        replicas.stream().map(ReplicaInfo::publicKey),
                        recovery.agents().stream().map(RecoveryPolicy.Agent::key),
                        charter.keys().stream())
                .flatMap(keys -> keys)
                .toList();
    }

    /** Returns the keys of a later era that do not have the same role in this era. */
    public List<PublicKey> newKeysIn(EraConfig next) {
        Map<String, PublicKey> assigned = next.keysByRole();
        keysByRole().forEach(assigned::remove);
        return List.copyOf(assigned.values());
    }

    private Map<String, PublicKey> keysByRole() {
        Map<String, PublicKey> keys = new TreeMap<>();
        replicas.forEach(replica -> keys.put("replica " + replica.id(), replica.publicKey()));
        recovery.agents().forEach(agent -> keys.put("agent " + agent.replica(), agent.key()));
        for (Organization organization : charter.organizations()) {
            keys.put("approver " + organization.name(), organization.approvalKey());
            keys.put("operator " + organization.name(), organization.operatorKey());
        }
        return keys;
    }

    /** Returns the keys that must be unused for replicas to accept a proposal, which must be applicable. */
    public List<PublicKey> keysAssignedBy(Proposal proposal) {
        if (proposal.kind() == Action.Kind.ERA) {
            return newKeysIn(preview(proposal));
        }
        return proposal.actions().stream()
                .filter(action -> !(action instanceof Action.UpdateClient update
                        && update.before().key().equals(update.after().key())))
                .flatMap(action -> ClientRecord.introducedBy(action).stream())
                .map(ClientRecord::key)
                .toList();
    }

    /** Describes the first key that a proposal assigns twice, or that is in this era or among the {@code used} keys. */
    public Optional<String> reusedKeyProblem(Proposal proposal, List<PublicKey> used) {
        Set<PublicKey> seen = new HashSet<>(used);
        seen.addAll(keys());
        return keysAssignedBy(proposal).stream()
                .filter(key -> !seen.add(key))
                .findFirst()
                .map(key -> "the key " + key + " is or was already in use. Its owner must generate a new key, and a"
                        + " returning organization must run 'pbft org create' in a new directory");
    }

    /**
     * Returns the plan that follows this era if the proposal is adopted. It does not check the approvals.
     *
     * @param timeMillis the agreed time of the adoption, which the plan records as {@link Plan#validUntilMillis}
     * @throws IllegalArgumentException if the proposal cannot be applied, with the reason
     */
    public Plan apply(Proposal.Approved approved, long timeMillis) {
        NextEra next = new NextEra(this, timeMillis);
        approved.proposal().actions().forEach(next::apply);
        return next.toPlan(approved);
    }

    /**
     * Returns the result of a proposal for a reviewer. New recovery agents have the registration time 0.
     *
     * @throws IllegalArgumentException if the proposal cannot be applied, with the reason
     */
    public EraConfig preview(Proposal proposal) {
        return of(apply(new Proposal.Approved(proposal, List.of()), 0));
    }
}
