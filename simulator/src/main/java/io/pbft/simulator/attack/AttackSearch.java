package io.pbft.simulator.attack;

import io.pbft.simulator.world.Topology;
import java.util.function.Consumer;

/** Searches for the plan that delays a correct client most. */
public final class AttackSearch {
    /** A trial is long enough to use up a delay budget. It only ranks the plans. */
    private static final int TRIAL_SECONDS = 30;

    private AttackSearch() {}

    /**
     * Runs a short trial for each seed, and returns the plan that made the most writes late. The first third of the seeds
     * generate random plans, the second third vary only the load, and the remaining ones vary the worst plan so far.
     * Every third seed adds a trial in which the backups have a reason to excuse the primary.
     * Every fourth seed adds a trial with an expensive client. Its bound is weak, so it is chosen only if it fails.
     */
    public static AttackPlan findWorst(long firstSeed, int seedCount, Topology topology, Consumer<AttackRun> progress) {
        AttackRun worst = AttackRun.of(AttackPlan.generate(firstSeed), topology, TRIAL_SECONDS);
        progress.accept(worst);
        for (int i = 0; i < seedCount / 3; i++) {
            worst = worseOf(worst, AttackPlan.generateExcused(firstSeed + i), topology, progress);
        }
        for (int i = 1; i < seedCount; i++) {
            long seed = firstSeed + i;
            AttackPlan plan = switch (3 * i / seedCount) {
                case 0 -> AttackPlan.generate(seed);
                case 1 -> AttackPlan.generateLoad(seed);
                default -> worst.plan().mutate(seed);
            };
            worst = worseOf(worst, plan, topology, progress);
        }
        for (int i = 0; i < seedCount / 4; i++) {
            AttackRun run = AttackRun.of(AttackPlan.generateCostly(firstSeed + i), topology, TRIAL_SECONDS);
            progress.accept(run);
            if (!run.passed() && run.isWorseThan(worst)) {
                worst = run;
            }
        }
        return worst.plan();
    }

    private static AttackRun worseOf(
            AttackRun worst, AttackPlan plan, Topology topology, Consumer<AttackRun> progress) {
        AttackRun run = AttackRun.of(plan, topology, TRIAL_SECONDS);
        progress.accept(run);
        return run.isWorseThan(worst) ? run : worst;
    }
}
