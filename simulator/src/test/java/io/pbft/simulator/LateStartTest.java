package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Tests clusters whose replicas start at different times while clients are already sending requests. */
class LateStartTest {
    private static final int REQUEST_MILLIS = SimOptions.DEFAULT_PARAMETERS.requestTimeoutMillis();

    private static SimResult run(int seed, int startMillis) {
        SimResult result = Simulation.run(
                SimOptions.parse(
                        List.of(("--seed " + seed + " --ops 24 --crash 0@0 --restart 0@" + startMillis).split(" "))),
                false);
        assertExercised(result);
        assertThat(result.replyCount()).isEqualTo(24);
        return result;
    }

    @Test
    @DisplayName("A primary that starts shortly after the request timeout keeps its view")
    void latePrimaryKeepsItsView() {
        for (int seed = 1; seed <= 40; seed++) {
            SimResult late = run(seed, REQUEST_MILLIS * 17 / 10);
            assertThat(late.highestView()).as(late.reproduceCommand()).isZero();
        }
    }

    @Test
    @DisplayName("A primary that does not start is replaced")
    void absentPrimaryIsReplaced() {
        for (int seed = 1; seed <= 20; seed++) {
            SimResult gone = run(seed, REQUEST_MILLIS * 20);
            assertThat(gone.highestView()).as(gone.reproduceCommand()).isPositive();
        }
    }
}
