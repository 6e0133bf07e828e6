package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertReached;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.check.CoverageProbes;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class BatchBudgetSimulationTest {
    @Test
    void deferredOperationsRunExactlyOnceUnderFaults() {
        assertSeedsPass(1, 4);
    }

    @Test
    void seedsCombineDeferralWithFalseOutcomes() {
        assertThat(LongStream.rangeClosed(1, 120)
                        .mapToObj(BatchBudgetScenario::options)
                        .filter(options -> options.toCommandLine().contains("lie-outcome"))
                        .limit(4)
                        .map(BatchBudgetScenario::run))
                .allSatisfy(result -> assertThat(result.violations()).isEmpty())
                .anySatisfy(result -> {
                    assertThat(result.probeHits()).containsKey(CoverageProbes.CALL_DEFERRED);
                    assertThat(result.runEvents().faults())
                            .anyMatch(fault -> fault.option().contains("lie-outcome") && fault.acted());
                });
    }

    @Test
    @Tag("long")
    void moreSeedsPass() {
        assertSeedsPass(5, 120);
    }

    private static void assertSeedsPass(long first, long last) {
        assertThat(LongStream.rangeClosed(first, last)
                        .mapToObj(seed -> assertReached(BatchBudgetScenario.run(BatchBudgetScenario.options(seed)))
                                .probeHits()))
                .anyMatch(probes -> probes.containsKey(CoverageProbes.CALL_DEFERRED));
    }
}
