package io.pbft.simulator.minimize;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.check.Check;

/**
 * The smallest failing run found so far.
 *
 * @param failedCheck the check that fails in both this run and the original run
 * @param options the options of the run; {@link SimOptions#toCommandLine} reproduces it
 * @param result the result of the run
 * @param runCount the number of runs that the search used
 * @param runLimitReached whether the search stopped at its run limit, in which case a smaller run may exist
 */
public record MinimizedRun(
        Check failedCheck, SimOptions options, SimResult result, int runCount, boolean runLimitReached) {}
