package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Quorum;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.testing.HealthReports;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeerProblemLogTest {
    private static final ReplicaStatus OWN =
            ReplicaStatus.parse("{\"id\":0,\"state\":\"NORMAL\",\"connectedReplicas\":[1,2,3]}");

    private final List<String> lines = new ArrayList<>();
    private final PeerProblemLog log =
            new PeerProblemLog(0, new Quorum(4), 10_000, (level, line) -> lines.add(level + " " + line));

    private void look(ProbeResult other) {
        log.logProblemChanges(OWN, List.of(other), 0);
    }

    private static ProbeResult clock(long aheadMillis, long roundTripMillis) {
        return ProbeResult.of(
                2, "c:1", HealthReports.of(OWN, true, "", "1", 0, 0, List.of()), aheadMillis, roundTripMillis);
    }

    @Test
    void missingStatusDoesNotClearAClockWarning() {
        look(clock(30_000, 2));
        look(ProbeResult.silent(2, "c:1"));
        look(clock(30_000, 2));
        assertThat(lines).singleElement().asString().startsWith("WARN replica 0 finds the clock of replica 2 ");
        look(clock(3, 2));
        assertThat(lines)
                .hasSize(2)
                .last()
                .asString()
                .isEqualTo("INFO replica 0 finds the clock of replica 2 within the limit again");
    }

    @Test
    void lateResponseDoesNotCauseAClockWarning() {
        look(clock(-12_500, 25_000));
        assertThat(lines).isEmpty();
    }
}
