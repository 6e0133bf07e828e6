package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.node.World;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies that a campaign without any options reaches the features and faults of {@link FeatureGenerator}. */
class FeatureCampaignTest {
    private static final CampaignOptions DEFAULT_CAMPAIGN = CampaignOptions.parse(List.of());

    private static final List<String> FEATURE_OPTIONS = List.of(
            "--diverge",
            "--lose-journal",
            "alter-proofs",
            "--trust-replica",
            "--recover-replica",
            "ledger=1",
            "--confirm-outcomes",
            "--set-quota");

    private static LongStream seeds() {
        return LongStream.rangeClosed(DEFAULT_CAMPAIGN.firstSeed(), DEFAULT_CAMPAIGN.lastSeed());
    }

    private static Stream<SimOptions> runsWith(String option) {
        return seeds().mapToObj(DEFAULT_CAMPAIGN::optionsForSeed)
                .filter(options -> options.toCommandLine().contains(option));
    }

    private static Set<String> probesOfPassingRun(SimOptions options) {
        SimResult result = Simulation.run(options, false);
        assertThat(result.violations()).as(options.toCommandLine()).isEmpty();
        return result.probeHits().keySet();
    }

    /** Runs only the seeds that have the option, up to the first that reaches the probe. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
                    --diverge         | note CHECKPOINT_DIVERGED
                    --diverge         | note WENT_BACK
                    bad-boundary      | a replica rolls back after it has signed the era boundary
                    --lose-journal    | a replica rejoins with a state above its window
                    alter-proofs      | a replica receives a transition proof with altered approvals
                    --trust-replica   | a write completes on the reply of a trusted replica
                    --recover-replica | a recovery agent reinstalls its replica with a new key
                    ledger=1          | a replica appends an entry to its ledger
                    --set-quota       | a write exceeds its client's quota
                    """)
    void defaultCampaignReachesProbeInRunWithSeveralEras(String option, String probe) {
        assertThat(CoverageProbes.probesNotHit(Set.of())).contains(probe);
        assertThat(runsWith(option)
                        .filter(options -> options.eraChangeCount() > 0)
                        .map(FeatureCampaignTest::probesOfPassingRun)
                        .anyMatch(probes -> probes.contains(probe) && probes.contains("note ERA_ENDED")))
                .isTrue();
    }

    /** With four replicas, a lost journal and a Byzantine replica would exceed f, so this test uses seven. */
    @Test
    void campaignCombinesEveryPairOfFeatures() {
        CampaignOptions campaign = CampaignOptions.parse(List.of("--replicas", "7"));
        List<String> commands = seeds().mapToObj(campaign::optionsForSeed)
                .map(SimOptions::toCommandLine)
                .toList();
        for (String first : FEATURE_OPTIONS) {
            for (String second : FEATURE_OPTIONS) {
                assertThat(commands.stream().anyMatch(line -> line.contains(first) && line.contains(second)))
                        .as("%s with %s", first, second)
                        .isTrue();
            }
        }
    }

    @Test
    void twoThirdsOfTheSeedsFromLevel5OnConfirmOutcomes() {
        double eligible = (FeatureLevel.NEWEST - 4.0) / FeatureLevel.SUPPORTED.size();
        assertThat(runsWith("--confirm-outcomes").count() / (double) seeds().count())
                .isCloseTo(eligible * 2 / 3, within(0.05));
    }

    @Test
    void campaignWithConfirmationUsesOnlyLevelsThatSupportIt() {
        assertThat(levelsOf(CampaignOptions.parse(List.of("--confirm-outcomes"))::optionsForSeed))
                .startsWith(5);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--seed 10", "--set-quota 0@0", "--activate-version 2@50", "--organizations a,b,c,d"})
    void replicasConfirmOutcomesOnlyWithTheOption(String line) {
        for (String option : List.of("", " --confirm-outcomes")) {
            SimResult result = Simulation.run(SimOptions.parse(OptionText.words(line + option)), false);
            assertThat(result.violations()).isEmpty();
            assertThat(result.traffic().containsKey(MessageType.OUTCOME)).isEqualTo(!option.isEmpty());
        }
    }

    @Test
    void everyRunStaysWithinFAndSurvivesItsCommandLine() {
        runsWith("").forEach(options -> {
            assertThat(SimOptions.parse(options.toArguments())).isEqualTo(options);
            assertThat(options.faultyReplicas()).hasSizeLessThanOrEqualTo(1);
        });
    }

    @Test
    void campaignVariesTheLevelOnlyOfBuiltInWorkloadsWithoutAChosenLevel() {
        assertThat(levelsOf(DEFAULT_CAMPAIGN::optionsForSeed)).isEqualTo(FeatureLevel.SUPPORTED);
        assertThat(levelsOf(DEFAULT_CAMPAIGN::optionsForService)).containsExactly(FeatureLevel.NEWEST);
        assertThat(levelsOf(CampaignOptions.parse(List.of("--feature-level", "4"))::optionsForSeed))
                .containsExactly(4);
    }

    @Test
    void simulatedClusterHasExactlyTheFeaturesOfItsLevel() {
        for (int level : FeatureLevel.SUPPORTED) {
            World world = new World(SimOptions.parse(List.of("--feature-level", "" + level)), false);
            int simulated = FeatureLevel.initial(world.clusterId());
            assertThat(Feature.values())
                    .extracting(feature -> feature.release().generation())
                    .allMatch(generation -> (generation <= simulated) == (generation <= level));
        }
    }

    private static List<Integer> levelsOf(LongFunction<SimOptions> campaign) {
        return seeds().limit(10L * FeatureLevel.SUPPORTED.size())
                .mapToObj(seed -> campaign.apply(seed).featureLevel())
                .distinct()
                .sorted()
                .toList();
    }

    @Test
    void runsOfAUsersServiceHaveNoFeatures() {
        assertThat(seeds().mapToObj(DEFAULT_CAMPAIGN::optionsForService).map(SimOptions::toCommandLine))
                .noneMatch(line -> FEATURE_OPTIONS.stream().anyMatch(line::contains));
    }

    /** One replica fetches the certified state. Two must roll back. Three certify theirs, and the fourth adopts it. */
    @ParameterizedTest
    @CsvSource({
        "--diverge 1@100..900, note CHECKPOINT_DIVERGED",
        "--diverge 1@100..900 --diverge 2@100..900, note WENT_BACK",
        "--diverge 1@100..900 --diverge 2@100..900 --diverge 3@100..900, note CHECKPOINT_DIVERGED"
    })
    void clusterRecoversFromDivergence(String faults, String probe) {
        assertThat(probesOfPassingRun(SimOptions.parse(List.of(("--seed 1 " + faults).split(" ")))))
                .contains(probe);
    }

    /** The states diverge at the end of the window, and the activation of administrators lies beyond it. */
    @Test
    void pendingActivationDoesNotBlockRecoveryFromDivergence() {
        String line = "--seed 1 --think 1 --ops 200 --administrators 1 --administrators-after 40 --crash 0@0"
                + " --diverge 1@0..3000 --diverge 2@0..3000";
        assertThat(probesOfPassingRun(SimOptions.parse(List.of(line.split(" ")))))
                .contains("note WENT_BACK");
    }
}
