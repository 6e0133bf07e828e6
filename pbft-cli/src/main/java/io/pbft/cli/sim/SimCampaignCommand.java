package io.pbft.cli.sim;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.Campaign;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.CampaignResult;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code pbft sim campaign}: many simulated runs. */
@Command(
        name = "campaign",
        description = {
            "Simulate many seeds, each with different random faults.",
            "One seed in a hundred runs twice to check determinism. Exits with 1 if any seed fails, and with 3 if a"
                    + " requested fault acted in no seed."
        },
        customSynopsis = "pbft sim campaign [--seeds A..B] [--shard K/M] [--threads N] [--plain] [--more-than-f]"
                + " [OPTIONS of sim]",
        footer = {
            "  --seeds A..B   the first and the last seed (0..999)",
            "  --shard K/M    only the K-th of M equal parts, counted from 1",
            "  --threads N    parallel runs (default: one per CPU)",
            "  --plain        inject only the faults given as options",
            "  --more-than-f  also lose one disk too many; safety must still hold",
            "  --json         print one JSON document",
            "",
            "Example:",
            "  pbft sim campaign --seeds 1..10000 --shard 2/4 --json"
        })
final class SimCampaignCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private SimServiceOption service;

    @Override
    public Integer call() throws InterruptedException {
        List<String> words = new ArrayList<>(spec.commandLine().getUnmatchedArguments());
        if (service.isPresent()) {
            // The determinism checks change the default locale and time zone of the whole process.
            if (words.contains("--threads")) {
                throw CliException.usage("--threads cannot be combined with --service. Run several --shard instead");
            }
            words.addAll(0, List.of("--threads", "1"));
        }
        CampaignOptions options = SimArguments.parse(CampaignOptions::parse, words);
        for (String option : List.of("--seeds", "--shard", "--threads")) {
            if (Collections.frequency(words, option) > 1) {
                spec.commandLine().getErr().println("Note: only the last " + option + " has an effect.");
                spec.commandLine().getErr().flush();
            }
        }
        CampaignResult result = Campaign.run(
                options,
                new PrintStream(System.err, true, StandardCharsets.UTF_8),
                service.runner(options.baseOptions().parties().sortedNames()));
        JarFindings findings = service.examine(options.baseOptions(), result.allPassed());
        if (options.baseOptions().output().json()) {
            ObjectNode json = findings.addTo(result.toJson());
            Json.print(spec.commandLine().getOut(), findings.passed() ? json : json.put("verdict", "failed"));
        } else {
            long stalled = result.count("stalled");
            spec.commandLine()
                    .getOut()
                    .println(result.count("ok") + " of " + result.count("seeds") + " seeds passed"
                            + (stalled == 0
                                    ? ""
                                    : ", of which " + stalled + " stalled with more than f faulty replicas"));
            result.describeActions().forEach(spec.commandLine().getOut()::println);
            findings.print(spec.commandLine().getOut(), spec.commandLine().getErr());
        }
        return SimCommand.exitCode(result.allPassed() && findings.passed(), result.isInconclusive());
    }
}
