package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.RecoveryPolicy.Agent;
import java.util.List;
import java.util.Optional;

/**
 * Defines the only {@link Plan} that a recovery key may sign, which gives its replica a new key
 * (rule: recovery keys). Replicas apply this definition when they execute a plan, and clients when they follow transition proofs.
 */
public final class KeyRenewal {
    /** A renewal expires this long after the time that it names, so a delayed copy cannot take effect later. */
    public static final long VALID_MILLIS = 60_000;

    /** The name in the {@link ServiceChange} that activates pruning in an older cluster. No service can have this name. */
    public static final String PRUNING_SERVICE = "#renewal-pruning";

    private KeyRenewal() {}

    /**
     * Returns the agent whose recovery key is the only signer of a plan. Under a charter, the replica's new key must sign
     * too, so that an agent cannot block an admission by claiming the newcomer's key. Does not verify the signatures.
     */
    public static Optional<Agent> signingAgent(RecoveryPolicy policy, Plan.Approved approved) {
        List<PublicKey> signers =
                approved.approvals().stream().map(Change.Approval::signerKey).toList();
        return policy.agents().stream()
                .filter(agent -> signers.size() == signerCount(approved.plan()) && signers.contains(agent.key()))
                .filter(agent -> !approved.plan().charter().exists()
                        || approved.plan().replicas().stream()
                                .anyMatch(member ->
                                        member.id() == agent.replica() && signers.contains(member.publicKey())))
                .findFirst();
    }

    private static int signerCount(Plan plan) {
        return plan.charter().exists() ? 2 : 1;
    }

    /** Signs a renewal with the keys that {@link #signingAgent} requires. */
    public static Plan.Approved approve(Plan plan, Digest clusterId, Signer recoveryKey, Signer newKey) {
        return plan.approve(clusterId, List.of(recoveryKey, newKey).subList(0, signerCount(plan)));
    }

    /**
     * Returns the plan that follows {@code current} and gives {@code replica} the key {@code next}.
     *
     * @param leader the first primary of the new era, which must be a different replica
     */
    public static Plan buildPlan(Plan current, int replica, PublicKey next, int leader, long timeMillis) {
        List<ReplicaInfo> replicas = current.replicas().stream()
                .map(member ->
                        member.id() == replica ? new ReplicaInfo(replica, member.host(), member.port(), next) : member)
                .toList();
        ProtocolParameters parameters = current.parameters();
        RecoveryPolicy policy = current.recovery().withRenewal(replica, timeMillis);
        return new Plan(current.era() + 1, replicas, parameters, leader, timeMillis + VALID_MILLIS, policy)
                .withCharter(current.charter());
    }

    /** Returns the tolerance for a renewal's time. It exceeds the one clock skew by which a primary can shift the agreed time. */
    public static long slackMillis(ProtocolParameters parameters) {
        return 2L * parameters.clockSkewMillis();
    }

    /** Returns the time of the agent's last renewal according to {@code plan}, or 0 if the plan has no such agent. */
    public static long renewedMillis(Plan plan, Agent agent) {
        return plan.recovery().agent(agent.replica()).map(Agent::renewedMillis).orElse(0L);
    }

    /**
     * Returns whether {@code plan} changes no member, key or recovery setting except for the key of the agent's replica
     * and the time of its renewal. It does not compare addresses and parameters, because a client's {@code cluster.json}
     * may have different ones.
     */
    public static boolean replacesOnlyOwnKey(List<ReplicaInfo> before, RecoveryPolicy policy, Agent agent, Plan plan) {
        if (before.size() != plan.replicas().size()) {
            return false;
        }
        for (int i = 0; i < before.size(); i++) {
            ReplicaInfo old = before.get(i);
            ReplicaInfo next = plan.replicas().get(i);
            boolean changed = !old.publicKey().equals(next.publicKey());
            if (old.id() != next.id() || changed != (old.id() == agent.replica())) {
                return false;
            }
        }
        return plan.recovery().equals(policy.withRenewal(agent.replica(), renewedMillis(plan, agent)));
    }

    /** Returns whether {@code plan} is a renewal of {@code current} by the agent, including addresses, parameters and charter. */
    public static boolean isRenewalOf(Plan current, Agent agent, Plan plan) {
        return replacesOnlyOwnKey(current.replicas(), current.recovery(), agent, plan)
                && addresses(plan).equals(addresses(current))
                && plan.parameters().equals(current.parameters())
                && plan.charter().equals(current.charter())
                && plan.proposal().isEmpty()
                && plan.firstPrimary() != agent.replica()
                && plan.validUntilMillis() == renewedMillis(plan, agent) + VALID_MILLIS;
    }

    private static List<List<Object>> addresses(Plan plan) {
        return plan.replicas().stream()
                .map(replica -> List.<Object>of(replica.host(), replica.port()))
                .toList();
    }

    /** Returns whether the operation has the form of a renewal, which is all that an agent may submit. */
    public static boolean agentMaySend(AdminOperation operation) {
        return operation instanceof AdminOperation.AdoptPlan adopt
                && adopt.plan().approvals().size() == signerCount(adopt.plan().plan());
    }
}
