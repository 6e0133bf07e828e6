package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class JarChangeSimulationTest {
    @Test
    @Tag("slow")
    void jarWithoutConfirmationIsReplacedOnlyFromAStableCheckpoint() {
        assertThat(LongStream.rangeClosed(1, Long.getLong("jarchange.seeds", 10))
                        .mapToObj(seed -> "seed " + seed + ": " + JarChangeScenario.firstViolation(seed))
                        .filter(result -> !result.endsWith(": ")))
                .isEmpty();
    }

    /** A replica of release 0.7.0 would not sign the checkpoint. */
    @Test
    void jarChangeWaitsOnlyFromLevel6() {
        assertThat(new JarChangeScenario(1, 5).waitsForCheckpoint()).isFalse();
        assertThat(new JarChangeScenario(1, 6).waitsForCheckpoint()).isTrue();
    }
}
