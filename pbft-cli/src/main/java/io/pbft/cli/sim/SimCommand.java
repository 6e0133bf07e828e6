package io.pbft.cli.sim;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.OutputFile;
import io.pbft.simulator.OptionWarnings;
import io.pbft.simulator.Runner;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.byzantine.AttackException;
import io.pbft.simulator.minimize.MinimizedRun;
import io.pbft.simulator.minimize.Minimizer;
import io.pbft.simulator.report.HtmlReport;
import io.pbft.simulator.summary.RunSummary;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code pbft sim}: runs one simulation. The simulator parses and validates the options. */
@Command(
        name = "sim",
        description = {
            "Simulate a cluster with injected faults, in virtual time.",
            "The same seed and options give the same run, byte for byte, on every machine. Exits with 1 if a check"
                    + " failed, and with 3 if the run is inconclusive because a requested fault never acted."
        },
        customSynopsis = {"pbft sim [OPTIONS]", "pbft sim campaign --seeds A..B [--shard K/M] [OPTIONS]"},
        subcommands = {SimCampaignCommand.class, SimAttackCommand.class, SimScaleCommand.class},
        footer = {
            "Times are in milliseconds unless they have a unit: 300us, 1.5s. IDs start",
            "at 0. docs/reference/commands.md explains every option.",
            "",
            "Workload:",
            "  --seed S                              random seed, for reproducible runs",
            "  --replicas N --clients C --ops M      M is the total for all clients",
            "  --workload kv|append|counter|bulk     type of client operations",
            "  --think T --read-share P              think time; fraction of reads",
            "  --spread B                            broadcast requests of B bytes or more",
            "  --parameters FIELD=NUMBER[,...]       such as window=32",
            "  --feature-level N                     default: the level of a new cluster",
            "  --confirm-outcomes                    compare results, as with a pinned jar",
            "  --certified-reads                     certify the reads that bypass consensus",
            "  --crypto fast|real --codec            real signatures; real encoding",
            "Byzantine faults:",
            "  --byzantine I=BEHAVIOUR[:ARG][@T1..T2][,...]",
            "  --byzantine-client J=BEHAVIOUR[,...]",
            "Network:",
            "  --latency MIN..MAX --topology lan|wan5",
            "  --drop P --duplicate P --reorder P --tail P --flip P",
            "  --drop-type TYPE=P                    such as pre-prepare=0.5",
            "  --partition T1..T2:{0,1}|{2,3}",
            "  --cut T1..T2:A>B[:TYPE,...]           one link, such as '0..1s:0>1:commit'",
            "  --gst T                               time at which the network stabilizes",
            "Replicas and clients:",
            "  --crash I@T --stop I@T --restart I@T --pause I@T1..T2",
            "  --restart-client J@T                  new process with the same key",
            "  --diverge I@T1..T2                    runs a wrong version of the service",
            "  --trust-replica I@T                   its reply alone completes a write",
            "  --configure T=FIELD=NUMBER[,...]      while all replicas are stopped",
            "Administration:",
            "  --administrators N                    half of them must sign each change",
            "  --administrators-after SEQ            protocol version 1 until SEQ",
            "  --add-client J@T --revoke-client J@T --change-rights J@T",
            "  --rotate-client J@T --rotate-administrator K@T     key rotation",
            "  --set-quota C@T                       with a workload that uses timers",
            "  --activate-version V@T                2 to 1,000, of the service",
            "  --install-jars I@T                    receives the later pinned jars",
            "  --replace-replica I@T --rotate-replica I@T",
            "  --change-parameters T=FIELD=NUMBER[,...]           while replicas run",
            "  --organizations A,B,...               a charter instead of administrators",
            "  --restrict-client J=read-only|prefix:TEXT|hex:PREFIX",
            "Proactive recovery:",
            "  --recover-replica I@T --break-in I@T --steal-recovery-key I@T",
            "Disks:",
            "  --lose-disk I@T --corrupt-disk I@T --misdirect-disk I@T",
            "  --fail-disk I@T1..T2 --slow-disk I@T1..T2 --disk-latency MIN..MAX",
            "  --stall-state I@T1..T2 --lose-journal I@T",
            "Clocks:",
            "  --clock-skew I=MS --clock-drift PPM",
            "  --step-clock I@T=STEP --step-client-clock J@T=STEP     such as -1500ms",
            "Output:",
            "  --json --trace FILE.jsonl",
            "  --report FILE.html                    visualize the run as a web page",
            "  --minimize                            search for a smaller failing run",
            "  --without ID,... --only ID,...        random faults to omit or keep",
            "",
            "Behaviours of a replica:",
            "  as primary   silent, equivocate, wrong-digest, delay=MS, censor=CLIENT,",
            "               reorder, withhold-bodies, sequence-jump, bad-time, stale-view,",
            "               old-requests, own-keys, beyond-border",
            "  always       mute, crash, lie-reply, lie-read, lie-events, forge-signature,",
            "               bad-checkpoint, bad-state-chunk, conflicting-view-change,",
            "               view-change-spam, bad-new-view, replay, flood, selective=IDS,",
            "               deny-state=MS, random, twin[=MS], collude (coordinated),",
            "               equivocate=IDS (also votes twice)",
            "  between eras bad-boundary, alter-proofs",
            "  on outcomes  lie-outcome",
            "  if spread    false-outlines",
            "  to clients   other-cluster, false-view, refuse, flood-clients",
            "  your own     FILE.java[:ARG], see docs/tutorial/first-attack.md",
            "Behaviours of a client:",
            "               forge, replay, partial-send, conflicting-requests, number-jump,",
            "               flood, hoard (large results that it never acknowledges),",
            "               greedy (sends without waiting), partial-spread,",
            "               hidden-backlog, rejected-backlog",
            "",
            "Examples:",
            "  pbft sim --seed 7",
            "  pbft sim --seed 7 --byzantine 0=equivocate --drop 0.05 --crash 1@500",
            "  pbft sim --service bank.jar --byzantine 0=equivocate",
            "  pbft sim --service bank-1.jar --service bank-2.jar --organizations a,b,c,d",
            "  pbft sim --seed 216 --byzantine 0=collude --byzantine 1=collude"
        })
public final class SimCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private SimServiceOption service;

    private Runner runner = Runner.BUILT_IN;

    @Override
    public Integer call() throws InterruptedException {
        List<String> words = SimArguments.parse(List::copyOf, spec.commandLine().getUnmatchedArguments());
        SimOptions options =
                SimArguments.parse(SimOptions::parse, spec.commandLine().getUnmatchedArguments());
        runner = service.runner(options.parties().sortedNames());
        new OptionWarnings(words, options).beforeRun(runner).forEach(this::warn);
        SimResult result = run(
                options,
                options.output().traceFile().isPresent()
                        || options.output().reportFile().isPresent());
        options.output().traceFile().ifPresent(file -> write("--trace", file, result.trace()));
        boolean failed = result.verdict() != SimResult.Verdict.OK;
        result.runEvents().warnings().forEach(this::warn);
        if (options.output().minimize() && !failed) {
            warn("--minimize had no effect, because no check failed.");
        }
        boolean smaller =
                options.output().minimize() || options.output().reportFile().isPresent();
        // A report of a failure shows the minimized run first, because thousands of messages would be unreadable.
        Optional<MinimizedRun> smallest = failed && smaller ? minimize(result) : Optional.empty();
        options.output().reportFile().ifPresent(file -> write("--report", file, renderHtmlReport(result, smallest)));
        JarFindings findings = service.examine(options, !failed);
        PrintWriter out = spec.commandLine().getOut();
        if (options.output().json()) {
            ObjectNode json = findings.addTo(toJson(result));
            if (!findings.passed()) {
                json.put("verdict", SimResult.Verdict.SAFETY.label());
            }
            smallest.ifPresent(found -> {
                ObjectNode minimized = json.putObject("minimized");
                minimized.put("runs", found.runCount());
                minimized.put("exhausted", found.runLimitReached());
                minimized.set("result", toJson(found.result()));
            });
            Json.print(out, json);
        } else {
            print(result, out);
            smallest.ifPresent(found -> {
                out.println();
                out.println("The smallest run found that fails in the same way, after " + found.runCount() + " runs"
                        + (found.runLimitReached() ? " (the limit):" : ":"));
                print(found.result(), out);
            });
            findings.print(out, spec.commandLine().getErr());
        }
        out.flush();
        return exitCode(!failed && findings.passed(), result.isInconclusive());
    }

    static int exitCode(boolean passed, boolean inconclusive) {
        return !passed ? Exit.NEGATIVE_RESULT : inconclusive ? Exit.INCONCLUSIVE : Exit.OK;
    }

    private Optional<MinimizedRun> minimize(SimResult failed) {
        try {
            return Optional.of(
                    Minimizer.minimize(failed, Minimizer.RUNS_MAX, next -> run(next, false), this::printMinimized));
        } catch (AttackException e) {
            ("Cannot minimize the run. In a smaller run, " + e.getMessage())
                    .lines()
                    .forEach(this::warn);
            return Optional.empty();
        }
    }

    private SimResult run(SimOptions options, boolean keepTrace) {
        try {
            return runner.run(options, keepTrace);
        } catch (CliException | AttackException e) {
            throw e;
        } catch (RuntimeException | Error e) {
            if (!service.isPresent()) {
                throw e;
            }
            CliException failure = CliException.failed("the simulation of the service ended with " + e);
            failure.addSuppressed(e);
            throw failure;
        }
    }

    private void warn(String warning) {
        PrintWriter err = spec.commandLine().getErr();
        err.println(TerminalText.escapeLine("Note: " + warning));
        err.flush();
    }

    private ObjectNode toJson(SimResult result) {
        return result.toJson().put("command", runner.command(result));
    }

    private String renderHtmlReport(SimResult result, Optional<MinimizedRun> smallest) {
        return smallest.map(found -> HtmlReport.render(result, run(found.options(), true)))
                .orElseGet(() -> HtmlReport.render(result));
    }

    private void printMinimized(MinimizedRun found) {
        PrintWriter err = spec.commandLine().getErr();
        SimOptions options = found.options();
        err.println(found.runCount() + " runs: still " + found.failedCheck().label() + " with "
                + options.toArguments().size() / 2
                + " options, " + options.operationCount() + " operations, "
                + found.result().firedFaults().size() + " random faults");
        err.flush();
    }

    private static void write(String option, String file, String content) {
        try {
            OutputFile.requireReplaceable(option, Path.of(file));
            Files.writeString(Path.of(file), content);
        } catch (IOException | InvalidPathException e) {
            throw CliException.usage(option + ": cannot write " + file + ": " + e, e);
        }
    }

    private void print(SimResult result, PrintWriter out) {
        out.println(RunSummary.headline(result));
        RunSummary.details(result).forEach(out::println);
        out.println("Again with: " + runner.command(result));
    }
}
