package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs three seeds of the {@link LogBindingScenario}, or N with {@code -Dbinding.seeds=N}. */
@Tag("slow")
class LogBindingSimulationTest {
    @Test
    void onlyTheBoundLogExecutesOperations() {
        LongStream.rangeClosed(1, Long.getLong("binding.seeds", 3))
                .forEach(seed -> assertThat(LogBindingScenario.firstViolation(seed))
                        .as("seed %d", seed)
                        .isEmpty());
    }
}
