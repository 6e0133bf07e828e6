package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.SettingsChange;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Reads and changes the cluster's settings and the clients' quotas. */
public final class SettingsChanges {

    private final AdminConnection connection;

    public SettingsChanges(AdminConnection connection) {
        this.connection = connection;
    }

    public ClusterSettings read() {
        return connection
                .call(new AdminOperation.ReadSettings(), AdminResult.Settings.class)
                .settings();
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

    /** Returns an action that keeps the present settings, from which a caller derives its change. */
    public Action.ChangeSettings unchanged() {
        ClusterSettings now = read();
        return new Action.ChangeSettings(now.revision(), now.limitBytes(), now.disabled());
    }

    public static Action withLimit(Action.ChangeSettings before, long limitBytes) {
        return new Action.ChangeSettings(before.revision(), limitBytes, before.disabled());
    }

    public static Action withService(Action.ChangeSettings before, BuiltInService service, boolean enabled) {
        Set<BuiltInService> disabled = EnumSet.of(service);
        disabled.addAll(before.disabled());
        if (enabled) {
            disabled.remove(service);
        }
        return new Action.ChangeSettings(before.revision(), before.limitBytes(), disabled);
    }

    /** Returns all quotas in order of their client IDs. */
    public List<ClientQuota> quotas() {
        List<ClientQuota> quotas = new ArrayList<>();
        boolean hasMore = true;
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
        if (!dryRun) {
            connection.changeQuota(
                    new QuotaChange(read().revision(), client, limitBytes, AdminConnection.validUntilMillis()));
        }
    }

    private ClusterSettings change(
            ClusterSettings before, long limitBytes, Set<BuiltInService> disabled, boolean dryRun) {
        if (dryRun || (limitBytes == before.limitBytes() && disabled.equals(before.disabled()))) {
            return before;
        }
        connection.changeSettings(
                new SettingsChange(before.revision(), limitBytes, disabled, AdminConnection.validUntilMillis()));
        return read();
    }
}
