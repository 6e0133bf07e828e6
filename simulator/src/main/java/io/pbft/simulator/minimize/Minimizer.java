package io.pbft.simulator.minimize;

import io.pbft.protocol.Limits;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.OptionText;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.byzantine.AttackException;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.world.FaultPlan;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Shrinks a failing run by removing elements until no single element can be removed without losing the failure.
 *
 * <p>This works because randomness is keyed. Every random decision is a function of the seed and its subject, so
 * removing one element leaves the other decisions unchanged and usually preserves the failure. A candidate counts as
 * the same failure only if the same check fails, because a disagreement between replicas and a starved client, for
 * example, are different bugs.
 *
 * <p>The minimizer removes Byzantine behaviours, partitions, crashes, pauses and all other non-default options
 * individually. It reduces the numbers of operations, clients and replicas, selects the relevant random faults with
 * {@code --only}, and shortens intervals. Lists are shrunk by delta debugging (Zeller and Hildebrandt, "Simplifying and
 * isolating failure-inducing input", IEEE TSE 2002), which removes large chunks first and then smaller chunks. A
 * candidate may have more than f faulty replicas only if the original run did.
 *
 * <p>The search is deterministic and uses at most {@link #RUNS_MAX} runs by default. Not thread-safe.
 */
public final class Minimizer {
    /** The default limit on the number of runs in one search. */
    public static final int RUNS_MAX = 1_000;

    /** The maximum number of passes. One reduction may enable others, so a single pass is not enough. */
    private static final int ROUNDS_MAX = 5;

    /** Intervals are not shortened below this length. */
    private static final long INTERVAL_MICROS_MIN = 1_000;

    private static final List<String> SIZE_OPTIONS =
            List.of("--seed", "--replicas", "--clients", "--ops", "--gst", "--only", "--organizations");
    private static final List<String> INTERVAL_OPTIONS = List.of("--partition", "--cut", "--byzantine");
    private static final Pattern INTERVAL_PATTERN =
            Pattern.compile("(?<from>[0-9]+)(?<fromUnit>us|ms)\\.\\.(?<to>[0-9]+)(?<toUnit>us|ms)");

    private final Function<SimOptions, SimResult> runner;
    private final Consumer<MinimizedRun> progressListener;
    private final int runsMax;
    private final Check targetCheck;
    private final boolean tooManyFaulty;

    /** The command lines already tried, so that no run is repeated. */
    private final Set<String> triedCommands = new HashSet<>();

    private int runCount;
    private boolean runLimitReached;
    private Scenario bestScenario;
    private SimResult bestResult;

    private Minimizer(
            SimResult failing,
            int runsMax,
            Function<SimOptions, SimResult> runner,
            Consumer<MinimizedRun> progressListener) {
        this.runner = runner;
        this.progressListener = progressListener;
        this.runsMax = runsMax;
        this.targetCheck = failedCheck(failing)
                .orElseThrow(() -> new IllegalArgumentException(
                        "cannot minimize a run that passed all checks: " + failing.reproduceCommand()));
        this.tooManyFaulty = failing.tooManyFaulty();
        this.bestScenario = Scenario.of(failing.options());
        this.bestResult = failing;
    }

    /**
     * Shrinks the run that produced {@code failing}.
     *
     * @param progress notified of each smaller run that still fails
     * @throws IllegalArgumentException if {@code failing} has no violation
     */
    static MinimizedRun minimize(SimResult failing, Consumer<MinimizedRun> progress) {
        return minimize(failing, RUNS_MAX, options -> Simulation.run(options, false), progress);
    }

    /**
     * Shrinks a run with a custom run limit and runner.
     *
     * @param runsMax the maximum number of runs, at least 1
     * @param runner runs a simulation of the same code that produced {@code failing}
     * @throws AttackException if a user's attack hangs or exhausts the memory in a smaller run
     */
    public static MinimizedRun minimize(
            SimResult failing, int runsMax, Function<SimOptions, SimResult> runner, Consumer<MinimizedRun> progress) {
        return new Minimizer(failing, runsMax, runner, progress).minimize();
    }

    /** Returns the check of the first safety violation or, if there is none, of the first violation. */
    static Optional<Check> failedCheck(SimResult result) {
        List<Check> checks = result.violations().stream()
                .map(ViolationCollector.Violation::check)
                .toList();
        return checks.stream()
                .filter(Check::isSafety)
                .findFirst()
                .or(() -> checks.stream().findFirst());
    }

    private MinimizedRun minimize() {
        int before = -1;
        for (int round = 0; round < ROUNDS_MAX && !runLimitReached && before != scenarioSize(); round++) {
            before = scenarioSize();
            removeOptions();
            shrinkNumber("--ops", 1, bestResult.options().operationCount());
            shrinkNodeCount("--clients", 1, bestResult.options().clients());
            shrinkNodeCount(
                    "--replicas", Limits.REPLICAS_MIN, bestResult.options().replicas());
            shrinkRandomFaults();
            shrinkTimes();
        }
        dropRedundantFaultFilter();
        return currentResult();
    }

    /** Returns a measure that decreases with every successful step, except steps that only shorten intervals. */
    private int scenarioSize() {
        SimOptions options = bestResult.options();
        return bestScenario.parts().size()
                + options.operationCount()
                + options.clients()
                + options.replicas()
                + options.allowedFaultIds()
                        .map(Set::size)
                        .orElse(bestResult.firedFaults().size());
    }

    private MinimizedRun currentResult() {
        return new MinimizedRun(targetCheck, bestScenario.toSimOptions(), bestResult, runCount, runLimitReached);
    }

    /** Tries to remove each non-default option and each element of a list option. */
    private void removeOptions() {
        List<Scenario.OptionPart> fixed = new ArrayList<>();
        List<Scenario.OptionPart> settings = new ArrayList<>();
        for (Scenario.OptionPart part : bestScenario.parts()) {
            (SIZE_OPTIONS.contains(part.option()) ? fixed : settings).add(part);
        }
        deltaDebug(settings, rest -> {
            List<Scenario.OptionPart> parts = new ArrayList<>(fixed);
            parts.addAll(rest);
            return new Scenario(parts);
        });
    }

    /** Searches upward for a small value that still fails, with increasing step size. */
    private void shrinkNumber(String option, int min, int now) {
        for (int value = min; value < now; value += 1 + value / 8) {
            if (acceptIfStillFails(bestScenario.with(option, Optional.of(Integer.toString(value))))) {
                return;
            }
        }
    }

    private void shrinkNodeCount(String option, int min, int now) {
        for (int value = min; value < now; value++) {
            if (acceptIfStillFails(bestScenario.withNodeCount(option, value))) {
                return;
            }
        }
    }

    /** Tries to remove the random faults that occurred, first all of them and then smaller subsets. */
    private void shrinkRandomFaults() {
        List<String> fired = bestResult.firedFaults().stream()
                .map(FaultPlan.FiredFault::id)
                .distinct()
                .map(Long::toHexString)
                .toList();
        deltaDebug(
                fired,
                rest -> bestScenario.with("--only", Optional.of(rest.isEmpty() ? "none" : String.join(",", rest))));
    }

    /** Drops {@code --only none} if the run has no random faults anyway. */
    private void dropRedundantFaultFilter() {
        if (bestScenario.value("--only").filter("none"::equals).isPresent()) {
            Scenario without = bestScenario.with("--only", Optional.empty());
            Optional<SimResult> result = run(without);
            if (result.isPresent()
                    && isSameFailure(result.get())
                    && result.get().firedFaults().isEmpty()) {
                setBest(without, result.get());
            }
        }
    }

    private void shrinkTimes() {
        for (int i = 0; i < bestScenario.parts().size(); i++) {
            if (hasInterval(bestScenario.parts().get(i).option())) {
                shrinkInterval(i);
            }
        }
        long gst = bestResult.options().net().gstMicros();
        for (int eighths = 0; eighths < 8; eighths++) {
            if (acceptIfStillFails(bestScenario.with("--gst", Optional.of(gst * eighths / 8 + "us")))) {
                return;
            }
        }
    }

    private static boolean hasInterval(String option) {
        return INTERVAL_OPTIONS.contains(option)
                || NodeFault.Kind.of(option).filter(NodeFault.Kind::hasDuration).isPresent();
    }

    /** Repeatedly halves an interval from either end while the run still fails. */
    private void shrinkInterval(int index) {
        boolean smaller = true;
        while (smaller) {
            smaller = false;
            Scenario.OptionPart part = bestScenario.parts().get(index);
            Matcher interval = INTERVAL_PATTERN.matcher(part.value());
            if (!interval.find()) {
                return;
            }
            long from = micros(interval.group("from"), interval.group("fromUnit"));
            long to = micros(interval.group("to"), interval.group("toUnit"));
            long half = (to - from) / 2;
            if (half >= INTERVAL_MICROS_MIN) {
                smaller = acceptIfStillFails(bestScenario.with(index, withInterval(part, interval, from, from + half)))
                        || acceptIfStillFails(bestScenario.with(index, withInterval(part, interval, to - half, to)));
            }
        }
    }

    private static Scenario.OptionPart withInterval(Scenario.OptionPart part, Matcher interval, long from, long to) {
        String value = part.value().substring(0, interval.start())
                + OptionText.formatTime(from) + ".." + OptionText.formatTime(to)
                + part.value().substring(interval.end());
        return new Scenario.OptionPart(part.option(), value);
    }

    private static long micros(String number, String unit) {
        return Long.parseLong(number) * (unit.equals("ms") ? 1_000 : 1);
    }

    /**
     * Applies delta debugging. Removes chunks of {@code items}, halving the chunk size until no item can be removed.
     */
    private <T> void deltaDebug(List<T> items, Function<List<T>, Scenario> scenario) {
        List<T> remaining = items;
        int piece = remaining.size();
        boolean done = remaining.isEmpty();
        while (!done && !runLimitReached) {
            boolean any = false;
            int from = 0;
            while (from < remaining.size()) {
                List<T> rest = new ArrayList<>(remaining.subList(0, from));
                rest.addAll(remaining.subList(Math.min(remaining.size(), from + piece), remaining.size()));
                if (acceptIfStillFails(scenario.apply(rest))) {
                    remaining = rest;
                    any = true;
                } else {
                    from += piece;
                }
            }
            done = remaining.isEmpty() || (piece == 1 && !any);
            piece = Math.max(1, Math.min(piece, remaining.size()) / 2);
        }
    }

    /** Returns whether {@code candidate} fails like the original run, and if so makes it the best candidate. */
    private boolean acceptIfStillFails(Scenario candidate) {
        Optional<SimResult> result = run(candidate);
        if (result.isEmpty() || !isSameFailure(result.get())) {
            return false;
        }
        setBest(candidate, result.get());
        return true;
    }

    /** Runs a candidate. Returns empty if it was already tried or the run limit is reached. */
    private Optional<SimResult> run(Scenario candidate) {
        SimOptions options = candidate.toSimOptions();
        if (!triedCommands.add(options.toCommandLine())) {
            return Optional.empty();
        }
        if (runCount >= runsMax) {
            runLimitReached = true;
            return Optional.empty();
        }
        runCount++;
        try {
            return Optional.of(runner.apply(options));
        } catch (AttackException e) {
            if (!e.isReproducible()) {
                throw e;
            }
            // A user's attack may rely on an option that this candidate lacks.
            return Optional.empty();
        }
    }

    private boolean isSameFailure(SimResult result) {
        return (tooManyFaulty || !result.tooManyFaulty())
                && result.violations().stream().anyMatch(violation -> violation.check() == targetCheck);
    }

    private void setBest(Scenario scenario, SimResult result) {
        bestScenario = scenario;
        bestResult = result;
        progressListener.accept(currentResult());
    }
}
