package io.pbft.cli.admin;

import io.pbft.cli.governance.AccessReview;
import io.pbft.client.admin.internal.SettingsChanges;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.Rights;
import java.util.List;

/** Finds clients with quotas that can write the same keys. Replicas do not record which client wrote a key. */
final class QuotaRisks {
    static final int NEW_CLIENT = -1;

    private QuotaRisks() {}

    /** Returns the risks of a client's first quota. Changing the size of a quota adds no risk. */
    static List<String> of(AdminSession session, int id, Rights rights) {
        SettingsChanges settings = new SettingsChanges(session);
        List<Integer> limited =
                settings.quotas().stream().map(ClientQuota::client).toList();
        if (rights.readOnly() || limited.contains(id)) {
            return List.of();
        }
        return session.readRegistry().clients().stream()
                .filter(other -> other.active() && limited.contains(other.id()))
                .filter(other -> !other.rights().readOnly() && AccessReview.overlap(rights, other.rights()))
                .limit(1)
                .map(other -> "Client " + other.id() + " also has a quota and can write the same keys. If one client"
                        + " deletes the other's data, the other is still charged for it, and its writes may fail."
                        + " Give each client its own --prefix.")
                .toList();
    }
}
