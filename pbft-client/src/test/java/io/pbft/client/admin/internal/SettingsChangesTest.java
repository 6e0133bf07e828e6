package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SettingsChangesTest {
    private static final ReplicaSummary OLD =
            new ReplicaSummary(true, Map.of(), true, ReplicaSummary.NO_SETTINGS, List.of(), ServiceReport.NONE);
    private static final ReplicaSummary NEW =
            new ReplicaSummary(true, Map.of(), true, 0, List.of(), ServiceReport.NONE);
    private static final ReplicaSummary CHANGED =
            new ReplicaSummary(true, Map.of(), true, 1, List.of(), ServiceReport.NONE);

    private static List<Integer> unconfirmed(Map<Integer, ReplicaSummary> summaries) {
        return SettingsChanges.possiblyOutdatedReplicas(List.of(0, 1, 2, 3), summaries, 1);
    }

    @Test
    void firstChangeNeedsEveryReplicaToBeUpgradedAndOnline() {
        assertThat(unconfirmed(Map.of(0, NEW, 1, NEW, 2, NEW, 3, NEW))).isEmpty();
        assertThat(unconfirmed(Map.of(0, NEW, 1, NEW, 2, OLD))).containsExactly(2, 3);
        assertThat(unconfirmed(Map.of(0, CHANGED, 1, NEW, 2, NEW, 3, OLD))).containsExactly(3);
    }

    @Test
    void offlineOrFaultyReplicaCannotBlockLaterChanges() {
        assertThat(unconfirmed(Map.of(0, CHANGED, 1, CHANGED, 2, OLD))).isEmpty();
    }
}
