package io.pbft.simulator.check;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Checks the plans that replicas accept from recovery agents (rule: recovery keys). It shares only limits with the replica.
 * Stateless.
 */
final class KeyRenewalCheck {
    private KeyRenewalCheck() {}

    /**
     * Returns the rule that an accepted renewal breaks, if any.
     *
     * @param before the plan of the era that the renewal ends
     * @param used the keys of all past and present replicas, clients and administrators
     */
    static Optional<String> findViolation(
            Plan before, Plan.Approved approved, int replica, long timeMillis, Set<PublicKey> used) {
        Plan plan = approved.plan();
        RecoveryPolicy.Agent was = before.recovery().agent(replica).orElse(null);
        RecoveryPolicy.Agent is = plan.recovery().agent(replica).orElse(null);
        if (was == null
                || is == null
                || approved.approvals().stream()
                        .noneMatch(approval -> approval.signerKey().equals(was.key()))) {
            return Optional.of("is not signed with that replica's recovery key");
        }
        if (!unchangeableFields(before, replica).equals(unchangeableFields(plan, replica))) {
            return Optional.of("changes more than that replica's key");
        }
        if (plan.replicas().stream().anyMatch(member -> member.id() == replica && used.contains(member.publicKey()))) {
            return Optional.of("reuses a key");
        }
        long earliest = before.recovery().nextRenewalMillis(was);
        if (timeMillis < earliest || is.renewedMillis() < earliest) {
            return Optional.of("comes less than half a period after the previous one");
        }
        return is.renewedMillis() > timeMillis + KeyRenewal.slackMillis(before.parameters())
                ? Optional.of("names a time in the future")
                : Optional.empty();
    }

    /** Returns everything in a plan that the replica's recovery key must leave unchanged. */
    private static List<Object> unchangeableFields(Plan plan, int replica) {
        List<Object> rest = new ArrayList<>(List.of(
                plan.parameters(),
                plan.recovery().periodSeconds(),
                plan.recovery().keyLifetimeSeconds()));
        plan.replicas().forEach(member -> rest.add(member.id() == replica ? member.address() : member));
        plan.recovery().agents().forEach(member -> rest.add(member.replica() == replica ? member.key() : member));
        return rest;
    }
}
