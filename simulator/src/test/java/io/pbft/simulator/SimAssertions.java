package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.core.CoreEvent;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.summary.RequestedFault;
import java.util.List;

/** Checks that a run contains the events that its test is about, because a run without them also violates nothing. */
public final class SimAssertions {
    public static final String ERA_CHANGE = CoverageProbes.coreEventProbe(CoreEvent.ERA_ENDED);
    public static final String VIEW_CHANGE = CoverageProbes.coreEventProbe(CoreEvent.VIEW_ENTERED);
    public static final String STATE_TRANSFER = CoverageProbes.coreEventProbe(CoreEvent.STATE_TRANSFER_FINISHED);

    private SimAssertions() {}

    /** Asserts that the run violated nothing, reached every probe, and that every fault in its options acted. */
    public static SimResult assertExercised(SimResult result, String... probes) {
        assertReached(result, probes);
        assertThat(result.runEvents().faults())
                .as("faults that never acted in %s", result.reproduceCommand())
                .filteredOn(fault -> !fault.acted())
                .isEmpty();
        return result;
    }

    /** Asserts that each fault of several runs acted in at least one of them. */
    static void assertEachKindActed(List<RequestedFault> faults) {
        assertThat(faults.stream().filter(RequestedFault::acted).map(RequestedFault::option))
                .as("faults that acted")
                .containsAll(faults.stream().map(RequestedFault::option).toList())
                .isNotEmpty();
    }

    /** Like {@link #assertExercised}, but for generated or recorded options, in which some faults have no effect. */
    public static SimResult assertReached(SimResult result, String... probes) {
        assertThat(result.violations()).as(result.reproduceCommand()).isEmpty();
        for (String probe : probes) {
            assertThat(result.probeHits()).as(result.reproduceCommand()).containsKey(probe);
        }
        return result;
    }
}
