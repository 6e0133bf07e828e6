package io.pbft.simulator.minimize;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.check.Check;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class MinimizerTest {
    /** Two Byzantine replicas out of four violate safety. The other options are noise for the minimizer to remove. */
    private static final String BUSY =
            "--seed 8 --byzantine 0=reorder,lie-reply --byzantine 1=withhold-bodies,lie-reply "
                    + "--drop 0.05 --duplicate 0.1 --reorder 0.1 --gst 400 "
                    + "--partition 100..200:{0,1}|{2,3} --pause 3@50..90 "
                    + "--crash 2@300 --restart 2@350 --clock-skew 1=40 --codec --parameters window=24,sessionWindow=32";

    private static SimResult run(String line) {
        return Simulation.run(SimOptions.parse(List.of(line.split(" "))), false);
    }

    @Test
    void removesIrrelevantOptions() {
        SimResult failing = run(BUSY);
        assertThat(failing.verdict()).as("%s", failing.reproduceCommand()).isEqualTo(SimResult.Verdict.SAFETY);
        List<MinimizedRun> steps = new ArrayList<>();
        MinimizedRun found = Minimizer.minimize(failing, steps::add);

        SimOptions small = found.options();
        assertThat(found.runLimitReached()).isFalse();
        assertThat(found.runCount()).isLessThanOrEqualTo(Minimizer.RUNS_MAX);
        assertThat(steps).isNotEmpty();
        assertThat(steps.get(steps.size() - 1).options()).isEqualTo(small);
        assertThat(small.operationCount()).isLessThan(failing.options().operationCount());
        assertThat(small.useWireCodec()).isFalse();
        assertThat(small.parameters()).isEqualTo(SimOptions.DEFAULT_PARAMETERS);
        assertThat(small.clocks().skewMillis()).isEmpty();
        assertThat(small.byzantineReplicas()).isNotEmpty();
        assertThat(found.result().firedFaults().size())
                .isLessThan(failing.firedFaults().size() / 2);

        // The printed command line reproduces the failure.
        SimResult again = run(small.toCommandLine().replace("'", ""));
        assertThat(again.traceHash()).isEqualTo(found.result().traceHash());
        assertThat(again.violations()).isEqualTo(found.result().violations());
        assertThat(Minimizer.failedCheck(again)).contains(found.failedCheck());
    }

    @Test
    void searchIsDeterministic() {
        SimResult failing = run(BUSY);
        MinimizedRun first = Minimizer.minimize(failing, 20, options -> Simulation.run(options, false), step -> {});
        MinimizedRun second = Minimizer.minimize(failing, 20, options -> Simulation.run(options, false), step -> {});
        assertThat(first.options()).isEqualTo(second.options());
        assertThat(first.runLimitReached()).isTrue();
        assertThat(first.runCount()).isEqualTo(20);
    }

    @Test
    void noSingleRemainingPartIsRemovable() {
        MinimizedRun found = Minimizer.minimize(run(BUSY), step -> {});
        Scenario small = Scenario.of(found.options());
        for (int i = 0; i < small.parts().size(); i++) {
            List<Scenario.OptionPart> parts = new ArrayList<>(small.parts());
            Scenario.OptionPart part = parts.remove(i);
            if (!List.of("--seed", "--replicas", "--clients", "--ops", "--gst", "--only")
                    .contains(part.option())) {
                SimResult without = Simulation.run(new Scenario(parts).toSimOptions(), false);
                assertThat(without.violations())
                        .as("without %s", part)
                        .noneMatch(violation -> violation.check() == found.failedCheck());
            }
        }
    }

    @Test
    void shrinksLivenessFailureToOneFault() {
        SimResult failing = run("--seed 5 --ops 12 --crash 1@100 --restart 1@200 --pause 2@50..150");
        assertThat(failing.verdict()).isEqualTo(SimResult.Verdict.OK);
        // Pretend that every run with a node fault violates liveness.
        SimResult stuck = withLiveness(failing);
        MinimizedRun found = Minimizer.minimize(
                stuck,
                100,
                options -> {
                    SimResult result = Simulation.run(options, false);
                    return options.faults().isEmpty() ? result : withLiveness(result);
                },
                step -> {});
        assertThat(found.failedCheck()).isEqualTo(Check.LIVENESS);
        assertThat(found.options().faults()).hasSize(1);
        assertThat(found.options().operationCount()).isEqualTo(1);
        assertThat(found.options().clients()).isEqualTo(1);
    }

    private static SimResult withLiveness(SimResult r) {
        return new SimResult(
                r.options(),
                SimResult.Verdict.LIVENESS,
                List.of(new io.pbft.simulator.check.ViolationCollector.Violation(Check.LIVENESS, 1, "planted")),
                r.executedOperations(),
                r.replyCount(),
                r.highestView(),
                r.virtualMillis(),
                r.wallMillis(),
                r.messageCount(),
                r.traffic(),
                r.latenciesMicros(),
                r.eventCount(),
                r.traceHash(),
                r.linearizabilityDecided(),
                r.tooManyFaulty(),
                r.probeHits(),
                r.firedFaults(),
                r.runEvents(),
                r.trace());
    }

    @Test
    void rejectsPassingRun() {
        SimResult fine = run("--seed 1 --ops 3");
        assertThatThrownBy(() -> Minimizer.minimize(fine, step -> {}))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("cannot minimize a run that passed all checks");
    }

    @Test
    void optionsRoundTripThroughScenario() {
        for (long seed = 0; seed < 200; seed++) {
            SimOptions drawn =
                    io.pbft.simulator.CampaignOptions.parse(List.of()).optionsForSeed(seed);
            assertThat(Scenario.of(drawn).toSimOptions()).isEqualTo(drawn);
        }
    }
}
