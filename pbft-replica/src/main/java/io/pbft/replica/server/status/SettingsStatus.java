package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.replica.driver.ReplicaDriver;
import java.util.List;
import java.util.Objects;

/**
 * The part of the {@link ClusterSettings} that a replica reports in its status.
 *
 * @param quotas the quotas that are closest to their limits. Their number is bounded, because peers poll the status
 * @param exhaustedBudgets the organizations that have used up their ledger budgets, with "" for the default budget
 * @param clientsEdited whether the replica's {@code cluster.json} contradicts the agreed clients or administrators
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record SettingsStatus(
        long revision,
        long limitBytes,
        long stateBytes,
        List<ClientQuota> quotas,
        boolean guestsEnabled,
        List<String> exhaustedBudgets,
        boolean clientsEdited) {
    private static final int QUOTAS_MAX = 16;

    /** The status of a replica that has not reported its settings. */
    static final SettingsStatus UNKNOWN = new SettingsStatus(-1, 0, 0, List.of(), false, List.of(), false);

    public SettingsStatus {
        quotas = List.copyOf(Objects.requireNonNullElse(quotas, List.of()));
        exhaustedBudgets = List.copyOf(Objects.requireNonNullElse(exhaustedBudgets, List.of()));
    }

    public static SettingsStatus of(ReplicaDriver driver, List<String> exhaustedBudgets, boolean clientsEdited) {
        ClusterSettings settings = driver.settings();
        return new SettingsStatus(
                settings.revision(),
                settings.limitBytes(),
                settings.stateBytes(),
                driver.fullestQuotas(QUOTAS_MAX),
                !settings.disabled().contains(BuiltInService.GUEST),
                exhaustedBudgets,
                clientsEdited);
    }
}
