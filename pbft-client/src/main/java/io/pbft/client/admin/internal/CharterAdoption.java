package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import java.util.List;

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
}
