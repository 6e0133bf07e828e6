package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class BatchBudgetSimulationTest {
    @Test
    void deferredOperationsRunExactlyOnceUnderFaults() {
        assertSeedsPass(1, 4);
    }

    @Test
    @Tag("long")
    void moreSeedsPass() {
        assertSeedsPass(5, 120);
    }

    private static void assertSeedsPass(long first, long last) {
        assertThat(LongStream.rangeClosed(first, last)
                        .mapToObj(seed -> "seed " + seed + ": " + BatchBudgetScenario.firstViolation(seed))
                        .filter(line -> !line.endsWith(": ")))
                .isEmpty();
    }
}
