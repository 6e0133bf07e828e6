package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a thousand concurrent sessions with capacity for fifty operations at a time. */
class ThousandClientsTest {
    private static final int CLIENTS = 1_000;
    private static final int EACH = 3;

    private static SimResult run(String behaviour) {
        String line = "--seed 1 --clients " + CLIENTS + " --ops " + EACH * CLIENTS + behaviour
                + " --parameters batchOperationsMax=50,pipelineDepth=1,sessionWindow=4096";
        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))), false);
        assertExercised(result);
        assertThat(result.highestView()).isZero();
        return result;
    }

    @Test
    @DisplayName("All correct clients are served without a view change while one client floods the cluster")
    @Tag("slow")
    void floodingClientDoesNotStarveOtherClients() {
        assertThat(run(" --byzantine-client 0=flood").replyCount())
                .as("replies to correct clients")
                .isGreaterThanOrEqualTo(EACH * (CLIENTS - 1));
    }

    @Test
    @DisplayName("A client that sends as much as all other clients combined delays them only by its fair share")
    @Tag("slow")
    void greedyClientGetsOnlyItsFairShare() {
        SimResult among = run("");
        SimResult beside = run(" --byzantine-client 0=greedy");

        assertThat(beside.executedOperations())
                .as("its operations are executed, too")
                .isGreaterThan(among.executedOperations());
        assertThat(Collections.max(beside.latenciesMicros()))
                .as("maximum latency in virtual time")
                .isLessThan(Collections.max(among.latenciesMicros()) * 5 / 4);
    }
}
