package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RejoinSimulationTest {
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void viewChangeFromBeforeTheLossDoesNotHaltARejoinedReplica(long seed) {
        assertThat(RejoinScenario.firstViolation(seed)).isEmpty();
    }
}
