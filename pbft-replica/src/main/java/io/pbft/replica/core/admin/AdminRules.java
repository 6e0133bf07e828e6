package io.pbft.replica.core.admin;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.protocol.membership.TimerCancellation;
import java.util.List;

/** Decides whether an administrative operation is approved and valid. It changes no state. */
final class AdminRules {
    /** The number of administrators that must sign a change. */
    private final int requiredApprovals;

    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState reconfiguration;

    AdminRules(
            int requiredApprovals,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState reconfiguration) {
        this.requiredApprovals = requiredApprovals;
        this.registrations = registrations;
        this.history = history;
        this.reconfiguration = reconfiguration;
    }

    AdminResult.Verdict validate(Change.Approved approved, long timeMillis) {
        Registration next = approved.change().registration();
        Registration before = registrations.get(next.id());
        if (hasCharter()) {
            return AdminResult.Verdict.PROPOSAL_REQUIRED;
        }
        if (!isApproved(approved.approvals())) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        if (timeMillis > approved.change().validUntilMillis()) {
            return AdminResult.Verdict.TOO_LATE;
        }
        if ((before == null ? 0 : before.configuration()) != next.configuration()
                || (before != null && !before.active())) {
            return AdminResult.Verdict.OUTDATED;
        }
        Integer owner = registrations.ownerIdOf(next.key());
        boolean isOwnKey = owner != null && owner == next.id();
        if (next.active() && (reconfiguration.isKeyReserved(next.key()) || (owner != null && !isOwnKey))) {
            return AdminResult.Verdict.KEY_IN_USE;
        }
        if (before != null && !next.active() && !before.key().equals(next.key())) {
            // The check for a used key above skips revocations, so a revocation could name the key of a different node.
            // The index by key would then point to whichever node was indexed last. That is the revoked node on a
            // replica that executed the change, but the node with the higher ID on a replica that loaded a checkpoint.
            // The two replicas could then reach different verdicts.
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        // Client IDs are assigned consecutively, so that a listing of the clients has no gaps.
        int free = registrations.nextClientId();
        boolean possible = next.isAdministrator()
                ? before != null && next.active()
                : before != null || (next.active() && next.id() == free && free < Limits.CLIENTS_MAX);
        return possible && next.owner().isEmpty() ? AdminResult.Verdict.DONE : AdminResult.Verdict.NOT_POSSIBLE;
    }

    AdminResult.Verdict validate(Plan.Approved approved, long timeMillis) {
        if (hasCharter()) {
            return AdminResult.Verdict.PROPOSAL_REQUIRED;
        }
        if (!isApproved(approved.approvals())) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        if (timeMillis > approved.plan().validUntilMillis()) {
            return AdminResult.Verdict.TOO_LATE;
        }
        if (history.wasExecuted(approved.plan())) {
            return AdminResult.Verdict.OUTDATED;
        }
        if (approved.plan().charter().exists()
                && (approved.plan().proposal().isPresent()
                        || !reconfiguration.newReplicas(approved).isEmpty())) {
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        return hasRegisteredKey(approved.plan())
                ? AdminResult.Verdict.KEY_IN_USE
                : reconfiguration.validatePlan(approved.plan());
    }

    AdminResult.Verdict validateRenewal(int replica, Plan.Approved approved, long timeMillis) {
        AdminResult.Verdict verdict = reconfiguration.validateRenewal(replica, approved, timeMillis);
        if (verdict != AdminResult.Verdict.DONE) {
            return verdict;
        }
        // A renewal must not give the replica a key that a client or administrator had earlier. That key may have been
        // replaced because it leaked, and its thief could then vote as the replica.
        boolean reusesKey = approved.plan().replicas().stream()
                .anyMatch(member -> member.id() == replica && registrations.isHistoricalKey(member.publicKey()));
        return reusesKey || hasRegisteredKey(approved.plan()) ? AdminResult.Verdict.KEY_IN_USE : verdict;
    }

    /** Returns whether the plan gives a client's or administrator's key to a replica or recovery agent. */
    private boolean hasRegisteredKey(Plan plan) {
        return plan.keys().stream().anyMatch(key -> registrations.ownerIdOf(key) != null);
    }

    /** Checks an operation that the application executes instead of the registry, such as a change of the settings. */
    AdminResult.Verdict validate(AdminOperation.ForApplication operation, long timeMillis) {
        return switch (operation) {
            case AdminOperation.ApplicationQuery _ -> AdminResult.Verdict.DONE;
            case ApprovedChange(SignableChange change, List<Change.Approval> approvals) ->
                hasCharter() && needsNoApproval(change)
                        ? AdminResult.Verdict.DONE
                        : validate(approvals, change.validUntilMillis(), timeMillis);
        };
    }

    private AdminResult.Verdict validate(List<Change.Approval> approvals, long validUntilMillis, long timeMillis) {
        if (hasCharter()) {
            return AdminResult.Verdict.PROPOSAL_REQUIRED;
        }
        if (!isApproved(approvals)) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        return timeMillis <= validUntilMillis ? AdminResult.Verdict.DONE : AdminResult.Verdict.TOO_LATE;
    }

    /** Administrators lose their power when the plan with the charter is adopted, and not only when its era starts. */
    private boolean hasCharter() {
        return reconfiguration.latestCharter().exists();
    }

    /**
     * Returns whether an organization's operator key may send this operation without a proposal. Two operations are
     * harmless enough. An activation of version 0 is the query for a service's active version. Deleting the timers of a
     * revoked client only frees space, because under a charter those timers never fire.
     */
    private boolean needsNoApproval(SignableChange change) {
        return (change instanceof ServiceChange activation && activation.toVersion() == 0)
                || (change instanceof TimerCancellation order
                        && registrations.revokedIds().contains(order.client()));
    }

    boolean isApproved(List<Change.Approval> approvals) {
        return approvals.stream()
                        .map(approval -> registrations.ownerIdOf(approval.signerKey()))
                        .filter(id -> id != null && id >= Administrators.FIRST_ID)
                        .count()
                >= requiredApprovals;
    }
}
