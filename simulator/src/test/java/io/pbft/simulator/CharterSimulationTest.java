package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.summary.RequestedFault;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class CharterSimulationTest {
    /** Four consecutive seeds cover all Byzantine behaviors of the scenario. */
    @Test
    @Tag("slow")
    void clusterFollowsTheModelOfItsCharter() {
        List<RequestedFault> faults = new ArrayList<>();
        for (long seed = 1; seed <= Long.getLong("charter.seeds", 4); seed++) {
            assertThat(CharterScenario.firstViolation(seed, faults))
                    .as("seed %d", seed)
                    .isEmpty();
        }
        SimAssertions.assertEachKindActed(faults);
    }
}
