package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.ReplicaHeap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class OverloadSimulationTest {
    @Test
    @Tag("slow")
    void overloadCausesNoViewChangeAndServesALightClient() {
        assertThat(OverloadScenario.firstViolation(1)).isEmpty();
    }

    @Test
    @Tag("long")
    void moreSeedsPass() {
        assertThat(LongStream.rangeClosed(2, 12).mapToObj(OverloadScenario::firstViolation))
                .containsOnly("");
    }

    /** A client cannot divide an operation, so its requests stay large. */
    @Test
    @Tag("long")
    void primaryWithASmallHeapRejectsTheExcessAndEveryWriteCompletes() {
        int valueBytes = 250_000;
        ReplicaHeap heap = new ReplicaHeap(128 << 20);
        OverloadScenario scenario = new OverloadScenario(1, 32, 5, heap);

        scenario.submitBacklogs(4, valueBytes);

        assertThat(scenario.recover()).isEmpty();
        assertThat((long) scenario.queuedMax * valueBytes).isBetween(heap.requests() / 2, heap.requests());
        assertThat(scenario.firstPrimary().ignoredMessages()).containsKey(IgnoreReason.REQUEST_QUEUE_FULL.label());
        assertThat(scenario.firstPrimary().view()).isZero();
    }
}
