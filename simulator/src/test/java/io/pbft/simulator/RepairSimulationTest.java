package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RepairSimulationTest {
    /** Fifteen consecutive seeds combine each kind of stop with each Byzantine behavior. */
    @Test
    @Tag("slow")
    void repairKeepsEveryAcknowledgedWriteThatItDoesNotList() {
        assertThat(LongStream.rangeClosed(1, Long.getLong("repair.seeds", 15))
                        .mapToObj(seed -> "seed " + seed + ": " + RepairScenario.firstViolation(seed))
                        .filter(result -> !result.endsWith(": ")))
                .isEmpty();
    }
}
