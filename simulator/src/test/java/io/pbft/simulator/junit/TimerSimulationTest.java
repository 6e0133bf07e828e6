package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class TimerSimulationTest {
    private static SimResult run(String options) {
        SimResult result = TimerScenario.run(SimOptions.parse(List.of((options + " --ops 12 --think 1ms").split(" "))));
        assertThat(result.violations()).isEmpty();
        return result;
    }

    @Test
    void idlePrimaryFiresTimersAndIsNotSuspectedIfItsClockIsBehind() {
        assertThat(run("--clock-skew 0=-450 --clock-skew 1=-450 --clock-skew 2=450 --clock-skew 3=450")
                        .highestView())
                .isZero();
    }

    @Test
    void backupsReplaceAnIdlePrimaryThatFiresNoTimer() {
        // Clients delay their last requests until a crash or a partition has ended, but not for a Byzantine replica.
        assertThat(run("--byzantine 0=mute@600ms..600s").highestView()).isPositive();
    }

    @Test
    void ledgerRecordsTimerBatchesAcrossARestart() {
        run("--parameters ledger=1,checkpointInterval=4,window=16 --crash 1@300ms --restart 1@900ms");
    }

    @Test
    @Tag("slow")
    void heldTimersKeepTheirOrderWithoutAViewChange() {
        assertThat(HeldTimerScenario.firstViolation(1)).isEmpty();
    }

    @Test
    void timersSurviveAnEraChange() {
        run("--administrators 1 --replace-replica 0@300");
    }

    @Test
    void replayOfTheBuiltInWorkloadReproducesTheSystemEntriesOfANewCluster() {
        assertThat(Simulation.run(SimOptions.parse(List.of("--organizations", "a,b,c,d")), false)
                        .violations())
                .isEmpty();
    }

    @Test
    @Tag("slow")
    void timersOfAPinnedJarSurviveGeneratedFaultsAndAnUpgrade() {
        assertThat(TimerScenario.withUpgrade().check(1, 8).viewChanges()).isPositive();
    }
}
