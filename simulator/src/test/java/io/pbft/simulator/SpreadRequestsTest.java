package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SpreadRequestsTest {
    private static SimResult run(String line) {
        SimResult result = Simulation.run(SimOptions.parse(List.of((line + " --spread 1 --codec").split(" "))), true);
        assertExercised(result);
        return result;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--replicas 4",
                "--replicas 7",
                "--replicas 5 --topology wan5 --parameters requestTimeoutMillis=1000,fairnessTimeoutMillis=4000"
            })
    void partialSpreadCausesNoViewChange(String world) {
        SimResult result = run("--seed 1 --clients 2 --ops 60 --byzantine-client 1=partial-spread " + world);
        assertThat(result.trace()).contains("partial-spread", "\"m\":\"OUTLINE\"");
        assertThat(result.highestView()).isZero();
    }

    @Test
    void largeRequestsSentToOneBackupCauseNoViewChange() {
        String line = "--seed 1 --clients 4 --ops 80 --administrators 1 --parameters batchBytesMax=64 --codec"
                + " --byzantine-client 1=partial-send --byzantine-client 2=partial-send --latency 10ms..20ms";
        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))), true);
        assertThat(result.verdict()).as(result.violations().toString()).isEqualTo(SimResult.Verdict.OK);
        assertThat(result.trace()).contains("\"wanted\":true");
        assertThat(result.highestView()).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void falseOutlinesLoseNoOperation(int liar) {
        SimResult result = run("--seed 1 --ops 60 --byzantine " + liar + "=false-outlines");
        assertThat(result.trace()).contains("\"detail\":\"false-outlines\"");
        assertThat(result.replyCount()).isEqualTo(60);
    }
}
