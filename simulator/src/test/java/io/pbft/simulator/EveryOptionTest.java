package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.summary.RequestedFault;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that every option either takes effect or causes a warning, in a single run and in a campaign. */
class EveryOptionTest {
    /** These options do not change a run. The command line interface implements them. */
    private static final Set<String> OUTPUT = Set.of("--json", "--report", "--trace", "--minimize");

    private static final List<String> FAULTS = List.of(
            "--byzantine 1=lie-reply",
            "--byzantine-client 2=replay",
            "--tail 0.33",
            "--drop 0.033",
            "--drop-type commit=0.11",
            "--duplicate 0.33",
            "--reorder 0.33",
            "--partition 0..50:{0}|{1}",
            "--cut 0..50:0>1:commit",
            "--clock-skew 0=77",
            "--clock-drift 9000",
            "--flip 0.033");

    private static final List<String> SETTINGS = List.of(
            "--seed 5",
            "--replicas 5",
            "--clients 9",
            "--administrators 1",
            "--administrators-after 3",
            "--organizations a,b,c,d",
            "--restrict-client 1=read-only",
            "--ops 5",
            "--workload counter",
            "--think 3",
            "--read-share 0.9",
            "--spread 1",
            "--latency 3..4",
            "--topology wan5",
            "--gst 700",
            "--disk-latency 2..3",
            "--crypto real",
            "--codec",
            "--confirm-outcomes",
            "--certified-reads",
            "--parameters checkpointInterval=2",
            "--feature-level 3",
            "--without abc",
            "--only abc",
            "--report r.html",
            "--trace t.jsonl",
            "--minimize");

    static Stream<String> faults() {
        Stream<String> nodeFaults = Stream.of(NodeFault.Kind.values())
                .map(kind -> kind.option() + " "
                        + kind.syntax()
                                .replaceAll("REPLICA|CLIENT|ADMINISTRATOR|VERSION", "2")
                                .replace("TIME", "10")
                                .replace("FROM..TO", "10..30")
                                .replace("STEP", "-1500ms")
                                .replace("FIELD=NUMBER[,FIELD=NUMBER...]", "window=64"));
        return Stream.concat(FAULTS.stream(), nodeFaults);
    }

    static Stream<String> options() {
        return Stream.concat(faults(), SETTINGS.stream());
    }

    private static List<String> words(String line) {
        return List.of(line.split(" "));
    }

    private static List<String> warningsOfRun(String line, SimResult result) {
        List<String> warnings =
                new ArrayList<>(new OptionWarnings(words(line), result.options()).beforeRun(Runner.BUILT_IN));
        warnings.addAll(result.runEvents().warnings());
        result.runEvents().faults().stream()
                .filter(fault -> !fault.acted())
                .map(RequestedFault::describe)
                .forEach(warnings::add);
        return warnings;
    }

    private static SimResult run(String line) {
        return Simulation.run(SimOptions.parse(words(line)), false);
    }

    private static String campaign(String line, List<SimOptions> runs) throws InterruptedException {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        Campaign.run(
                CampaignOptions.parse(words("--threads 1 " + line)),
                options -> {
                    runs.add(options);
                    return Simulation.run(options, false);
                },
                new PrintStream(output, true, StandardCharsets.UTF_8));
        return output.toString(StandardCharsets.UTF_8);
    }

    private static boolean contains(SimOptions run, String line) {
        String name = words(line).get(0);
        List<Map.Entry<String, String>> requested = SimOptionsParser.splitIntoOptionPairs(
                SimOptions.parse(words(line)).toArguments());
        return SimOptionsParser.splitIntoOptionPairs(run.toArguments())
                .containsAll(requested.stream()
                        .filter(option -> option.getKey().equals(name))
                        .toList());
    }

    @Test
    void everyOptionHasACase() {
        assertThat(Stream.concat(options().map(line -> words(line).get(0)), Stream.of("--json")))
                .containsExactlyInAnyOrderElementsOf(SimOptions.optionNames());
    }

    @ParameterizedTest
    @MethodSource("options")
    void optionChangesTheRunOrWarns(String line) {
        String name = words(line).get(0);
        SimResult plain = run("--ops 6");
        SimResult result = run("--ops 6 " + line);
        boolean changed = result.traceHash() != plain.traceHash()
                || !result.traffic().equals(plain.traffic())
                || result.runEvents().faults().stream().anyMatch(RequestedFault::acted);
        boolean warned = warningsOfRun(line, result).stream().anyMatch(text -> text.startsWith(name + " "));
        assertThat(changed || warned || OUTPUT.contains(name)).as(line).isTrue();
    }

    @ParameterizedTest
    @MethodSource("options")
    @Tag("slow")
    void optionReachesEverySeedOfACampaignOrWarns(String line) throws InterruptedException {
        String name = words(line).get(0);
        List<SimOptions> runs = new ArrayList<>();
        String output = campaign("--seeds 2..2 --ops 4 " + line, runs);
        assertThat(output).contains("1 of 1 seeds, 0 failed");
        if (OUTPUT.contains(name) || !runs.stream().allMatch(run -> contains(run, line))) {
            assertThat(output).contains("Note: " + name + " ");
        }
    }

    @ParameterizedTest
    @MethodSource("faults")
    void generatedSeedsKeepTheFaultAndStayWithinF(String line) {
        CampaignOptions campaign = CampaignOptions.parse(words(line));
        for (long seed = 1; seed <= 150; seed++) {
            for (SimOptions run : List.of(campaign.optionsForSeed(seed), campaign.optionsForService(seed))) {
                assertThat(contains(SimOptions.parse(run.toArguments()), line))
                        .as(run::toCommandLine)
                        .isTrue();
                assertThat(faulty(run)).as(run::toCommandLine).hasSizeLessThanOrEqualTo(1);
                assertThat(faulty(run)).containsAll(faulty(campaign.baseOptions()));
                assertThat(faulty(run)).noneMatch(id -> run.hasFaultOn(NodeFault.Kind.TRUST_REPLICA, id));
            }
        }
    }

    private static Set<Integer> faulty(SimOptions run) {
        Set<Integer> faulty = new TreeSet<>(run.faultyReplicas());
        faulty.addAll(run.permanentlyDownReplicas());
        return faulty;
    }

    @Test
    void campaignUsesTheRestOfF() {
        CampaignOptions campaign = CampaignOptions.parse(words("--replicas 7 --byzantine 1=lie-reply"));
        assertThat(Stream.iterate(1L, seed -> seed + 1)
                        .limit(100)
                        .map(seed -> faulty(campaign.optionsForSeed(seed)).size()))
                .containsOnly(1, 2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--ops 48", "--replicas 7", "--administrators 2 --clients 5 --gst 9s"})
    void seedsWithoutUserFaultsAreUnchanged(String line) {
        CampaignOptions campaign = CampaignOptions.parse(words(line));
        for (long seed = 1; seed <= 500; seed++) {
            assertThat(campaign.optionsForSeed(seed)).isEqualTo(SwarmGenerator.generate(seed, campaign.baseOptions()));
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "--byzantine 0=selective=1,7; lists replica 7",
                "--byzantine 0=equivocate=1,4; lists replica 4",
                "--byzantine 0=random=3; ignores its argument",
                "--byzantine 0=twin@1..2; does not limit the twins",
                "--clock-skew 0=1 --clock-skew 1=1 --clock-skew 0=2; --clock-skew 0=1 has no effect",
                "--parameters preferredPrimary=4; no replica 4",
                "--set-quota 0@0 --workload bulk; --workload has no effect",
                "--confirm-outcomes --feature-level 4; --confirm-outcomes had no effect",
                "--spread 9999; --spread had no effect",
            })
    void ineffectiveValueWarnsInARunAndInACampaign(String line, String warning) throws InterruptedException {
        assertThat(warningsOfRun(line, run("--ops 6 " + line)))
                .singleElement()
                .asString()
                .contains(warning);
        assertThat(campaign("--plain --seeds 1..1 --ops 6 " + line, new ArrayList<>()))
                .containsOnlyOnce("Note:")
                .contains(warning);
    }

    @Test
    void repeatedParametersAreMergedBeforeTheyAreValidated() {
        String line = "--parameters checkpointInterval=64,ledger=0 --parameters window=256,ledger=1";
        assertThat(SimOptions.parse(words(line)))
                .isEqualTo(SimOptions.parse(words("--parameters checkpointInterval=64,window=256,ledger=1")));
        assertThat(warningsOfRun(line, run("--ops 6 " + line))).isEmpty();
    }

    @Test
    void idOfARandomFaultDoesNotWarn() {
        String id =
                Long.toHexString(run("--ops 6 --drop 0.1").firedFaults().get(0).id());
        assertThat(run("--ops 6 --drop 0.1 --without " + id).runEvents().warnings())
                .isEmpty();
        assertThat(run("--ops 6 --drop 0.1 --only " + id).runEvents().warnings())
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "--seeds 216..216 --plain --byzantine 0=collude --byzantine 1=collude; More than f = 1 replicas",
                "--seeds 2..2 --ops 4 --byzantine 1=mute@3000s..3001s; 1=mute@3000000ms..3001000ms never acted",
                "--seeds 2..2 --parameters tickMillis=100,disconnectedTimeoutMillis=200; tickMillis was replaced",
                "--seeds 2..2 --ops 4 --clients 3 --think 20; --think was replaced",
                "--seeds 2..2 --plain --drop 0.1 --gst 50; --drop 0.1 ended early",
                "--seeds 2..2 --ops 4 --plain --more-than-f; --more-than-f has no effect",
            })
    void campaignExplainsItsOptions(String line, String explanation) throws InterruptedException {
        assertThat(campaign(line, new ArrayList<>())).containsOnlyOnce(explanation);
    }
}
