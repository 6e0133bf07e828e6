package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TimerChangesTest {
    private static final ReplicaSummary NEW =
            new ReplicaSummary(true, Map.of(), true, ReplicaSummary.NO_SETTINGS, List.of(), ServiceReport.NONE);
    private static final ReplicaSummary OLD =
            new ReplicaSummary(true, Map.of(), false, ReplicaSummary.NO_SETTINGS, List.of(), ServiceReport.NONE);

    @Test
    void timerOperationsNeedAQuorumOfNewReplicasAndNoOldOne() {
        assertThat(TimerChanges.unsupportedReason(Map.of(0, NEW, 1, NEW, 2, NEW), 3))
                .isEmpty();
        assertThat(TimerChanges.unsupportedReason(Map.of(0, NEW, 1, NEW), 3).orElseThrow())
                .contains("only 2 replicas");
        assertThat(TimerChanges.unsupportedReason(Map.of(0, NEW, 1, NEW, 2, NEW, 3, OLD), 3)
                        .orElseThrow())
                .contains("replicas [3]");
    }
}
