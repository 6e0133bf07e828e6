package io.pbft.simulator.junit;

import static io.pbft.simulator.SimAssertions.ERA_CHANGE;
import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.Operation;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.node.World;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class TimerSimulationTest {
    /** The agreed times of the last executions, in milliseconds since the start of the run. */
    private long lastRequestMillis;

    private long lastTimerMillis;

    private SimResult run(String options, String... probes) {
        SimResult result = TimerScenario.run(
                SimOptions.parse(List.of((options + " --ops 12 --think 1ms").split(" "))), this::onApply);
        assertExercised(result, probes);
        assertThat(lastTimerMillis).as("a timer fires in the idle cluster").isGreaterThan(lastRequestMillis);
        return result;
    }

    private void onApply(Operation operation) {
        long millis = operation.timeMillis() - World.START_WALL_MILLIS;
        if (operation.isTimer()) {
            lastTimerMillis = Math.max(lastTimerMillis, millis);
        } else {
            lastRequestMillis = Math.max(lastRequestMillis, millis);
        }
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
        run(
                "--parameters ledger=1,checkpointInterval=4,window=16 --crash 1@300ms --restart 1@900ms",
                "a replica appends an entry to its ledger");
    }

    @Test
    @Tag("slow")
    void heldTimersKeepTheirOrderWithoutAViewChange() {
        assertThat(HeldTimerScenario.firstViolation(1)).isEmpty();
    }

    @Test
    @Tag("slow")
    void buildUsesTheGapsBetweenRequestsWithoutAViewChange() {
        assertThat(HeldTimerScenario.firstPaceViolation(2)).isEmpty();
    }

    @Test
    @Tag("slow")
    void buildDoesNotProtectAPrimaryThatCensorsAClient() {
        assertThat(HeldTimerScenario.firstViolation("--clients 1 --ops 4 --byzantine 0=censor=0", true))
                .isEmpty();
    }

    @Test
    void timersSurviveAnEraChange() {
        SimResult result = run("--administrators 1 --replace-replica 0@300", ERA_CHANGE);
        // No client sets a timer in the new era, so its timers come from the old one.
        assertThat(result.runEvents().reactions())
                .filteredOn(reaction -> reaction.action().startsWith("started era 1"))
                .singleElement()
                .satisfies(start ->
                        assertThat(start.atMicros() / 1_000).isStrictlyBetween(lastRequestMillis, lastTimerMillis));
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
