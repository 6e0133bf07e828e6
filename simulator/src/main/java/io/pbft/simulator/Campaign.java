package io.pbft.simulator;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.byzantine.AttackException;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RunSummary;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs many seeds in parallel, each on a single thread. Results depend only on the seeds, not on thread scheduling.
 *
 * <p>One seed in a hundred runs twice to check that both runs produce the same trace. A run that violates liveness is
 * repeated with ten times the time limit to distinguish a slow cluster from a stuck one.
 */
public final class Campaign {
    private static final int DETERMINISM_CHECK_INTERVAL = 100;
    private static final int RETRY_TIMEOUT_FACTOR = 10;
    private static final long PROGRESS_INTERVAL_NANOS = 2_000_000_000L;

    private final CampaignOptions options;
    private final Function<SimOptions, SimResult> runner;
    private final Runner applicationRunner;
    private final PrintStream progressOut;
    private final CampaignResult result = new CampaignResult();
    private final AtomicLong nextSeedIndex = new AtomicLong();
    private final Map<String, RequestedFault> requestedFaults = new TreeMap<>();
    private final OptionWarnings warnings;
    private final Map<String, Long> seedsByWarning = new TreeMap<>();
    private final AtomicReference<AttackException> attackFailure = new AtomicReference<>();
    private final Object lock = new Object();
    private final long startedNanos = System.nanoTime();
    private long lastProgressNanos = startedNanos;

    private Campaign(
            CampaignOptions options,
            Runner applicationRunner,
            Function<SimOptions, SimResult> runner,
            PrintStream progressOut) {
        this.applicationRunner = applicationRunner;
        this.options = options;
        this.runner = runner;
        this.progressOut = progressOut;
        this.warnings = new OptionWarnings(options.baseArguments(), options.baseOptions());
    }

    /**
     * Runs all seeds of the shard. Prints progress, and the command that reproduces each failure, to {@code progress}.
     */
    public static CampaignResult run(CampaignOptions options, PrintStream progress) throws InterruptedException {
        return run(options, progress, Runner.BUILT_IN);
    }

    /** Runs all seeds of the shard with the given application. */
    public static CampaignResult run(CampaignOptions options, PrintStream progress, Runner application)
            throws InterruptedException {
        return new Campaign(options, application, run -> application.run(run, false), progress).run();
    }

    /** Runs all seeds of the shard with {@code runner} instead of {@link Simulation}. */
    static CampaignResult run(CampaignOptions options, Function<SimOptions, SimResult> runner, PrintStream progress)
            throws InterruptedException {
        return new Campaign(options, Runner.BUILT_IN, runner, progress).run();
    }

    private CampaignResult run() throws InterruptedException {
        warnings.beforeRun(applicationRunner).forEach(this::warn);
        warnings.beforeCampaign().forEach(this::warn);
        if (options.useBaseOptionsOnly() && options.allowMoreThanFFaulty()) {
            warn("--more-than-f has no effect with --plain, which generates no faults.");
        }
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < options.threads(); i++) {
            Thread thread = new Thread(this::runWorker, "campaign-" + i);
            thread.start();
            threads.add(thread);
        }
        for (Thread thread : threads) {
            thread.join();
        }
        AttackException failure = attackFailure.get();
        if (failure != null) {
            throw failure;
        }
        synchronized (lock) {
            result.count("wallMillis", (System.nanoTime() - startedNanos) / 1_000_000);
            printProgress(true);
            progressOut.println(Stream.of(Check.values())
                    .map(check -> check.label() + " " + result.count("active " + check.label()))
                    .collect(Collectors.joining(", ", "seeds in which each check was active: ", "")));
            if (!options.useBaseOptionsOnly() && !result.probesNeverHit().isEmpty()) {
                progressOut.println("never seen: " + String.join("; ", result.probesNeverHit()));
            }
            requestedFaults.values().stream()
                    .filter(fault -> !fault.acted())
                    .forEach(fault -> progressOut.println(fault.describe()));
            seedsByWarning.forEach(
                    (warning, seeds) -> warn(warning + " (" + seeds + " of " + options.seedCount() + " seeds)"));
            return result;
        }
    }

    private void warn(String warning) {
        progressOut.println("Note: " + warning);
    }

    private void recordEffectOfOptions(SimResult found) {
        List<String> texts = new ArrayList<>(found.runEvents().warnings());
        texts.removeIf(text -> !warnings.isTyped(text.split(" ", 2)[0]));
        for (String option : warnings.replacedIn(found.options())) {
            texts.add(option + " was replaced by a generated value. Add --plain to keep yours.");
        }
        for (RequestedFault fault : found.runEvents().faults()) {
            if (warnings.isRequested(fault.option())) {
                requestedFaults.merge(fault.option(), fault, (old, next) -> old.acted() ? old : next);
                result.countAction(fault);
                if (fault.endedByGst()) {
                    texts.add(fault.option() + " ended early. Pass a later --gst to extend it.");
                }
            }
        }
        texts.forEach(text -> seedsByWarning.merge(text, 1L, Long::sum));
    }

    private void runWorker() {
        long i = nextSeedIndex.getAndIncrement();
        while (i < options.seedCount() && attackFailure.get() == null) {
            long seed = options.seedAt(i);
            try {
                runSeed(seed, i);
            } catch (AttackException e) {
                attackFailure.compareAndSet(null, e);
            } catch (RuntimeException | Error e) {
                // Includes stack overflows and failed assertions. The seed counts as failed and the campaign
                // continues.
                synchronized (lock) {
                    result.count("seeds", 1);
                    result.count("broken", 1);
                    ObjectNode failure = JsonNodeFactory.instance.objectNode();
                    failure.put("seed", seed);
                    failure.put("verdict", "broken");
                    failure.put("text", String.valueOf(e));
                    result.addFailure(seed, failure);
                    progressOut.println("seed " + seed + " broke the simulator: " + e);
                }
            }
            i = nextSeedIndex.getAndIncrement();
        }
    }

    private void runSeed(long seed, long index) {
        SimOptions run = applicationRunner.equals(Runner.BUILT_IN)
                ? options.optionsForSeed(seed)
                : options.optionsForService(seed);
        SimResult found = runner.apply(run);
        boolean repeats = true;
        if (index % DETERMINISM_CHECK_INTERVAL == 0) {
            repeats = runner.apply(run).traceHash() == found.traceHash();
        }
        boolean stuck = found.verdict() == SimResult.Verdict.LIVENESS
                && applicationRunner
                                .runWithLongerTimeout(run, RETRY_TIMEOUT_FACTOR)
                                .verdict()
                        != SimResult.Verdict.OK;
        synchronized (lock) {
            recordResult(seed, found, repeats, stuck);
        }
    }

    private void recordResult(long seed, SimResult found, boolean repeats, boolean stuck) {
        result.count("seeds", 1);
        String verdict = repeats ? found.verdict().label() : "nondeterministic";
        result.count(verdict, 1);
        result.count(
                "style "
                        + SwarmGenerator.style(seed, options.baseOptions())
                                .name()
                                .toLowerCase(Locale.ROOT),
                1);
        result.count("operations", found.executedOperations());
        result.count("events", found.eventCount());
        result.count("messages", found.messageCount());
        result.count("virtualMillis", found.virtualMillis());
        result.count("viewChanges", found.highestView() > 0 ? 1 : 0);
        result.count("undecided", found.linearizabilityDecided() ? 0 : 1);
        result.count("stalled", found.runEvents().stalled() && found.verdict() == SimResult.Verdict.OK ? 1 : 0);
        recordEffectOfOptions(found);
        result.count("level " + found.options().featureLevel(), 1);
        for (Check check : Check.values()) {
            result.count(
                    "active " + check.label(), found.runEvents().activeChecks().contains(check) ? 1 : 0);
        }
        found.probeHits().forEach(result::addProbeHits);
        if (found.verdict() != SimResult.Verdict.OK || !repeats) {
            recordFailure(seed, found, verdict, stuck);
        }
        if (System.nanoTime() - lastProgressNanos > PROGRESS_INTERVAL_NANOS) {
            printProgress(false);
        }
    }

    private void recordFailure(long seed, SimResult found, String verdict, boolean stuck) {
        ObjectNode failure = JsonNodeFactory.instance.objectNode();
        failure.put("seed", seed);
        failure.put("verdict", verdict);
        if (found.verdict() == SimResult.Verdict.LIVENESS) {
            failure.put("stuck", stuck);
            result.count(stuck ? "stuck" : "slow", 1);
        }
        failure.put("moreThanFFaulty", found.tooManyFaulty());
        ArrayNode texts = failure.putArray("violations");
        for (ViolationCollector.Violation violation : found.violations()) {
            texts.add(violation.check().label() + ": " + violation.text());
            result.count("check " + violation.check().label(), 1);
        }
        failure.put("command", applicationRunner.command(found));
        result.addFailure(seed, failure);
        if (result.count(verdict) <= CampaignResult.FAILURES_MAX) {
            String first = found.violations().isEmpty()
                    ? "two runs of the seed produced different traces"
                    : found.violations().get(0).check().label() + ": "
                            + found.violations().get(0).text();
            progressOut.println("seed " + seed + " " + verdict + " " + first);
            RunSummary.lostGuarantees(found).forEach(line -> progressOut.println("  " + line));
            progressOut.println("  " + applicationRunner.command(found));
        }
    }

    private void printProgress(boolean last) {
        lastProgressNanos = System.nanoTime();
        long done = result.count("seeds");
        double seconds = (lastProgressNanos - startedNanos) / 1e9;
        double rate = done / Math.max(0.001, seconds);
        long failed = done - result.count("ok");
        String line = String.format(
                Locale.ROOT,
                "%d of %d seeds, %d failed, %.0f seeds/s, %.0fx real time",
                done,
                options.seedCount(),
                failed,
                rate,
                result.count("virtualMillis") / 1_000.0 / Math.max(0.001, seconds));
        String rest = last
                ? String.format(Locale.ROOT, ", %.1f s", seconds)
                : String.format(Locale.ROOT, ", %.0f s to go", (options.seedCount() - done) / Math.max(0.001, rate));
        progressOut.println(line + rest);
    }
}
