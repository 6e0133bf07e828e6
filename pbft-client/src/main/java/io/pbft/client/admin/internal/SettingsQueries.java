package io.pbft.client.admin.internal;

import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Reads the cluster's settings and the clients' quotas, and derives the actions that change the settings. */
public final class SettingsQueries {

    private final AdminConnection connection;

    public SettingsQueries(AdminConnection connection) {
        this.connection = connection;
    }

    public ClusterSettings read() {
        return connection
                .call(new AdminOperation.ReadSettings(), AdminResult.Settings.class)
                .settings();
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
}
