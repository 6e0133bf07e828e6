package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.SettingsChange;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Reads and changes the cluster's settings and the clients' quotas.
 *
 * <p>Replicas before 0.4.0 reject every batch with such an operation, and halt when they fetch a state with settings. The
 * first change therefore requires every replica to report a later release. Subsequent changes do not, so that an offline
 * or faulty replica cannot prevent administrators from raising the limit.
 */
public final class SettingsChanges {

    private final AdminConnection connection;

    /** The replicas that may run an earlier release. */
    private final List<Integer> possiblyOutdatedReplicas;

    public SettingsChanges(AdminConnection connection) {
        this.connection = connection;
        if (connection.cluster().charter().exists()
                || Feature.SETTINGS.isInitialIn(connection.cluster().clusterId())) {
            this.possiblyOutdatedReplicas = List.of();
        } else {
            ClusterConfig active = connection.activeConfig(connection.eraStatus());
            this.possiblyOutdatedReplicas = possiblyOutdatedReplicas(
                    active.era().members().ids(),
                    connection.replicaSummaries(active),
                    active.quorum().faulty());
        }
    }

    static List<Integer> possiblyOutdatedReplicas(
            List<Integer> members, Map<Integer, ReplicaSummary> summaries, int faulty) {
        long usingCount = summaries.values().stream()
                .filter(summary -> summary.settingsRevision() > 0)
                .count();
        return usingCount > faulty
                ? List.of()
                : members.stream()
                        .filter(id ->
                                summaries.get(id) == null || summaries.get(id).settingsRevision() < 0)
                        .toList();
    }

    public ClusterSettings read() {
        return possiblyOutdatedReplicas.isEmpty()
                ? connection
                        .call(new AdminOperation.ReadSettings(), AdminResult.Settings.class)
                        .settings()
                : ClusterSettings.initial(Set.of());
    }

    /**
     * Sets the limit on the state's size, and waits until the replicas have measured the state.
     *
     * @param limitBytes 0 to remove the limit
     * @return the settings afterwards, which a dry run leaves unchanged
     */
    public ClusterSettings setStateLimit(long limitBytes, boolean dryRun) {
        if (limitBytes < 0) {
            throw new AdminException(Reason.INVALID_REQUEST, "the size limit must not be negative: " + limitBytes);
        }
        ClusterSettings before = read();
        ClusterSettings after = change(before, limitBytes, before.disabled(), dryRun);
        // Each batch measures a part of the state, so these requests also make an idle cluster finish.
        while (after.measuring() && !dryRun) {
            after = read();
        }
        return after;
    }

    /** Enables or disables a service, and returns the settings afterwards. */
    public ClusterSettings setServiceEnabled(BuiltInService service, boolean enabled, boolean dryRun) {
        ClusterSettings before = read();
        Set<BuiltInService> disabled = EnumSet.of(service);
        disabled.addAll(before.disabled());
        if (enabled) {
            disabled.remove(service);
        }
        return change(before, before.limitBytes(), disabled, dryRun);
    }

    /** Returns all quotas in order of their client IDs. */
    public List<ClientQuota> quotas() {
        List<ClientQuota> quotas = new ArrayList<>();
        boolean hasMore = possiblyOutdatedReplicas.isEmpty();
        while (hasMore) {
            int fromId = quotas.isEmpty() ? 0 : quotas.get(quotas.size() - 1).client() + 1;
            AdminResult.QuotaPage page =
                    connection.call(new AdminOperation.ListQuotas(fromId), AdminResult.QuotaPage.class);
            quotas.addAll(page.quotas());
            hasMore = page.hasMore();
        }
        return List.copyOf(quotas);
    }

    /** Sets a registered client's quota, or removes it if {@code limitBytes} is 0. */
    public void setQuota(int client, long limitBytes, boolean dryRun) {
        if (limitBytes < 0) {
            throw new AdminException(Reason.INVALID_REQUEST, "a quota must not be negative: " + limitBytes);
        }
        RegistrySnapshot registry = connection.readRegistry();
        new ClientChanges(connection).find(registry, client);
        connection.requireSignatures(registry);
        requireUpgradedReplicas();
        if (!dryRun) {
            connection.changeQuota(
                    new QuotaChange(read().revision(), client, limitBytes, AdminConnection.validUntilMillis()));
        }
    }

    /** Fails unless all replicas can execute a change of a setting or quota. */
    public void requireUpgradedReplicas() {
        if (!possiblyOutdatedReplicas.isEmpty()) {
            throw new AdminException(
                    Reason.UNSAFE,
                    "cannot change the settings: replicas " + possiblyOutdatedReplicas
                            + " are offline or run a release before"
                            + " 0.4.0. Upgrade and start them, then retry. Nothing was changed");
        }
    }

    private ClusterSettings change(
            ClusterSettings before, long limitBytes, Set<BuiltInService> disabled, boolean dryRun) {
        requireUpgradedReplicas();
        if (dryRun || (limitBytes == before.limitBytes() && disabled.equals(before.disabled()))) {
            return before;
        }
        connection.changeSettings(
                new SettingsChange(before.revision(), limitBytes, disabled, AdminConnection.validUntilMillis()));
        return read();
    }
}
