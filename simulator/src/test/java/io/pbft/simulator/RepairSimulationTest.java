package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.summary.RequestedFault;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RepairSimulationTest {
    /** Fifteen consecutive seeds combine each kind of stop with each Byzantine behavior. */
    @Test
    @Tag("slow")
    void repairKeepsEveryAcknowledgedWriteThatItDoesNotList() {
        List<RequestedFault> faults = new ArrayList<>();
        assertThat(LongStream.rangeClosed(1, Long.getLong("repair.seeds", 15))
                        .mapToObj(seed -> "seed " + seed + ": " + RepairScenario.firstViolation(seed, faults))
                        .filter(result -> !result.endsWith(": ")))
                .isEmpty();
        SimAssertions.assertEachKindActed(faults);
    }
}
