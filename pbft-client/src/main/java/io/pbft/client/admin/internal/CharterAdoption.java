package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.ReplicaSummary;
import java.util.List;
import java.util.Map;

/** Replaces the administrators of a running cluster with a charter. */
public final class CharterAdoption {
    private final AdminConnection connection;

    public CharterAdoption(AdminConnection connection) {
        this.connection = connection;
    }

    /** Returns once the plan is committed, because the administrators cannot connect in the era that it starts. */
    public Charter adopt(int threshold, List<Organization> organizations, boolean dryRun) {
        RegistrySnapshot registry = connection.readRegistry();
        connection.requireSignatures(registry);
        AdminResult.EraStatus status = connection.eraStatus();
        if (status.waitingPlan().isPresent()) {
            throw new AdminException(
                    Reason.PENDING_CHANGE,
                    "cannot adopt a charter while a membership change is pending. Complete or cancel it first");
        }
        ClusterConfig active = connection.activeConfig(status);
        Plan plan = buildPlan(active, threshold, organizations);
        plan.charter().keys().forEach(key -> connection.requireUnusedKey(key, registry));
        requireSupport(active);
        if (!dryRun) {
            connection.submitPlan(plan, registry);
        }
        return plan.charter();
    }

    private static Plan buildPlan(ClusterConfig active, int threshold, List<Organization> organizations) {
        try {
            return new Plan(
                            active.era().number() + 1,
                            active.replicas(),
                            active.parameters(),
                            active.replicas().get(0).id(),
                            AdminConnection.validUntilMillis(),
                            active.era().recovery())
                    .withCharter(Charter.adopted(active.clusterId(), threshold, organizations));
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, "cannot adopt the charter: " + e.getMessage(), e);
        }
    }

    /** An earlier release rejects the batch with the plan and any state that contains it, so it stops without diverging. */
    private void requireSupport(ClusterConfig active) {
        Map<Integer, ReplicaSummary> summaries = connection.replicaSummaries(active);
        List<Integer> unready = active.era().members().ids().stream()
                .filter(id -> summaries.get(id) == null
                        || !Feature.CHARTER.isReportedIn(summaries.get(id).features()))
                .toList();
        if (!unready.isEmpty()) {
            throw new AdminException(
                    Reason.UNSAFE,
                    "cannot adopt a charter: replicas " + unready
                            + " are offline or run a release before 0.4.0. Upgrade and start them, then"
                            + " retry. Nothing was changed");
        }
    }
}
