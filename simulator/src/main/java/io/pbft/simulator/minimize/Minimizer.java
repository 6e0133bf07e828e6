package io.pbft.simulator.minimize;

import io.pbft.protocol.Limits;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.OptionText;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.Findings;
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
            List.of("--seed", "--replicas", "--clients", "--ops", "--gst", "--only");
    private static final List<String> INTERVAL_OPTIONS = List.of("--partition", "--cut", "--byzantine");
    private static final Pattern INTERVAL =
            Pattern.compile("(?<from>[0-9]+)(?<fromUnit>us|ms)\\.\\.(?<to>[0-9]+)(?<toUnit>us|ms)");

    private final Function<SimOptions, SimResult> runner;
    private final Consumer<Minimized> progress;
    private final int runsMax;
    private final Check check;
    private final boolean tooManyFaulty;

    /** The command lines already tried, so that no run is repeated. */
    private final Set<String> triedCommands = new HashSet<>();

    private int runs;
    private boolean exhausted;
    private Scenario best;
    private SimResult bestResult;

    private Minimizer(
            SimResult failing, int runsMax, Function<SimOptions, SimResult> runner, Consumer<Minimized> progress) {
        this.runner = runner;
        this.progress = progress;
        this.runsMax = runsMax;
        this.check = failedCheck(failing)
                .orElseThrow(() -> new IllegalArgumentException(
                        "cannot minimize a run that passed all checks: " + failing.command()));
        this.tooManyFaulty = failing.tooManyFaulty();
        this.best = Scenario.of(failing.options());
        this.bestResult = failing;
    }

    /**
     * Shrinks the run that produced {@code failing}.
     *
     * @param progress notified of each smaller run that still fails
     * @throws IllegalArgumentException if {@code failing} has no violation
     */
    static Minimized minimize(SimResult failing, Consumer<Minimized> progress) {
        return minimize(failing, RUNS_MAX, options -> Simulation.run(options, false), progress);
    }

    /**
     * Shrinks a run with a custom run limit and runner.
     *
     * @param runsMax the maximum number of runs, at least 1
     * @param runner runs a simulation of the same code that produced {@code failing}
     */
    public static Minimized minimize(
            SimResult failing, int runsMax, Function<SimOptions, SimResult> runner, Consumer<Minimized> progress) {
        return new Minimizer(failing, runsMax, runner, progress).minimize();
    }

    /** Returns the check of the first safety violation or, if there is none, of the first violation. */
    static Optional<Check> failedCheck(SimResult result) {
        List<Check> checks =
                result.violations().stream().map(Findings.Violation::check).toList();
        return checks.stream()
                .filter(Check::isSafety)
                .findFirst()
                .or(() -> checks.stream().findFirst());
    }

    private Minimized minimize() {
        int before = -1;
        for (int round = 0; round < ROUNDS_MAX && !exhausted && before != size(); round++) {
            before = size();
            shrinkSettings();
            shrinkNumber("--ops", 1, bestResult.options().ops());
            shrinkSize("--clients", 1, bestResult.options().clients());
            shrinkSize("--replicas", Limits.REPLICAS_MIN, bestResult.options().replicas());
            shrinkRandomFaults();
            shrinkTimes();
        }
        dropRedundantOnly();
        return currentResult();
    }

    /** Returns a measure that decreases with every successful step, except steps that only shorten intervals. */
    private int size() {
        SimOptions options = bestResult.options();
        return best.parts().size()
                + options.ops()
                + options.clients()
                + options.replicas()
                + options.onlyFaults()
                        .map(Set::size)
                        .orElse(bestResult.firedFaults().size());
    }

    private Minimized currentResult() {
        return new Minimized(check, best.options(), bestResult, runs, exhausted);
    }

    /** Tries to remove each non-default option and each element of a list option. */
    private void shrinkSettings() {
        List<Scenario.Part> fixed = new ArrayList<>();
        List<Scenario.Part> settings = new ArrayList<>();
        for (Scenario.Part part : best.parts()) {
            (SIZE_OPTIONS.contains(part.option()) ? fixed : settings).add(part);
        }
        shrink(settings, rest -> {
            List<Scenario.Part> parts = new ArrayList<>(fixed);
            parts.addAll(rest);
            return new Scenario(parts);
        });
    }

    /** Searches upward for a small value that still fails, with increasing step size. */
    private void shrinkNumber(String option, int min, int now) {
        for (int value = min; value < now; value += 1 + value / 8) {
            if (fails(best.with(option, Optional.of(Integer.toString(value))))) {
                return;
            }
        }
    }

    private void shrinkSize(String option, int min, int now) {
        for (int value = min; value < now; value++) {
            if (fails(best.resized(option, value))) {
                return;
            }
        }
    }

    /** Tries to remove the random faults that occurred, first all of them and then smaller subsets. */
    private void shrinkRandomFaults() {
        List<String> fired = bestResult.firedFaults().stream()
                .map(FaultPlan.Decision::id)
                .distinct()
                .map(Long::toHexString)
                .toList();
        shrink(fired, rest -> best.with("--only", Optional.of(rest.isEmpty() ? "none" : String.join(",", rest))));
    }

    /** Drops {@code --only none} if the run has no random faults anyway. */
    private void dropRedundantOnly() {
        if (best.value("--only").filter("none"::equals).isPresent()) {
            Scenario without = best.with("--only", Optional.empty());
            Optional<SimResult> result = run(without);
            if (result.isPresent()
                    && isSameFailure(result.get())
                    && result.get().firedFaults().isEmpty()) {
                accept(without, result.get());
            }
        }
    }

    private void shrinkTimes() {
        for (int i = 0; i < best.parts().size(); i++) {
            if (hasInterval(best.parts().get(i).option())) {
                shrinkInterval(i);
            }
        }
        long gst = bestResult.options().net().gstMicros();
        for (int eighths = 0; eighths < 8; eighths++) {
            if (fails(best.with("--gst", Optional.of(gst * eighths / 8 + "us")))) {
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
            Scenario.Part part = best.parts().get(index);
            Matcher interval = INTERVAL.matcher(part.value());
            if (!interval.find()) {
                return;
            }
            long from = micros(interval.group("from"), interval.group("fromUnit"));
            long to = micros(interval.group("to"), interval.group("toUnit"));
            long half = (to - from) / 2;
            if (half >= INTERVAL_MICROS_MIN) {
                smaller = fails(best.with(index, withInterval(part, interval, from, from + half)))
                        || fails(best.with(index, withInterval(part, interval, to - half, to)));
            }
        }
    }

    private static Scenario.Part withInterval(Scenario.Part part, Matcher interval, long from, long to) {
        String value = part.value().substring(0, interval.start())
                + OptionText.time(from) + ".." + OptionText.time(to)
                + part.value().substring(interval.end());
        return new Scenario.Part(part.option(), value);
    }

    private static long micros(String number, String unit) {
        return Long.parseLong(number) * (unit.equals("ms") ? 1_000 : 1);
    }

    /**
     * Applies delta debugging. Removes chunks of {@code items}, halving the chunk size until no item can be removed.
     */
    private <T> void shrink(List<T> items, Function<List<T>, Scenario> scenario) {
        List<T> kept = items;
        int piece = kept.size();
        boolean done = kept.isEmpty();
        while (!done && !exhausted) {
            boolean any = false;
            int from = 0;
            while (from < kept.size()) {
                List<T> rest = new ArrayList<>(kept.subList(0, from));
                rest.addAll(kept.subList(Math.min(kept.size(), from + piece), kept.size()));
                if (fails(scenario.apply(rest))) {
                    kept = rest;
                    any = true;
                } else {
                    from += piece;
                }
            }
            done = kept.isEmpty() || (piece == 1 && !any);
            piece = Math.max(1, Math.min(piece, kept.size()) / 2);
        }
    }

    /** Returns whether {@code candidate} fails like the original run, and if so makes it the best candidate. */
    private boolean fails(Scenario candidate) {
        Optional<SimResult> result = run(candidate);
        if (result.isEmpty() || !isSameFailure(result.get())) {
            return false;
        }
        accept(candidate, result.get());
        return true;
    }

    /** Runs a candidate. Returns empty if it was already tried or the run limit is reached. */
    private Optional<SimResult> run(Scenario candidate) {
        SimOptions options = candidate.options();
        if (!triedCommands.add(options.toCommandLine())) {
            return Optional.empty();
        }
        if (runs >= runsMax) {
            exhausted = true;
            return Optional.empty();
        }
        runs++;
        return Optional.of(runner.apply(options));
    }

    private boolean isSameFailure(SimResult result) {
        return (tooManyFaulty || !result.tooManyFaulty())
                && result.violations().stream().anyMatch(violation -> violation.check() == check);
    }

    private void accept(Scenario scenario, SimResult result) {
        best = scenario;
        bestResult = result;
        progress.accept(currentResult());
    }
}
