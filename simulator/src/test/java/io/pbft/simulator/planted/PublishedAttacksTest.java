package io.pbft.simulator.planted;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.Campaign;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.CampaignResult;
import io.pbft.simulator.OptionText;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that each attack in {@code examples/attacks} fails, and that it succeeds without the defence against it. */
@Tag("slow")
class PublishedAttacksTest {
    private static final String ATTACK = " --byzantine 0=../examples/attacks/";

    private final RunFigures product = new RunFigures();

    @Test
    void isolatingPrimaryBlocksFastReadsOnlyUnderTheRulesOfThePaper() throws ReflectiveOperationException {
        Map<String, List<PlantedBug.Change>> changes =
                new HashMap<>(PlantedBug.named("no-decisions").changes());
        changes.put("io.pbft.client.core.ReadInFlight", List.of(new PlantedBug.Change("|| other.seq() < seq);", ");")));
        Function<String, Map<String, Long>> paper =
                MutatedClassLoader.figuresWith(new PlantedBug("", "", "", "", changes));
        String reads = "--ops 60 --clients 1 --read-share 0.6 --workload counter"
                + " --parameters checkpointInterval=64,window=128";
        String attacked = reads + ATTACK + "IsolatingPrimary.java";

        long fastReads = paper.apply(reads).get("unordered");
        assertThat(fastReads).isGreaterThan(20);
        assertThat(product.apply(attacked)).containsEntry("violations", 0L).containsEntry("unordered", fastReads);
        assertThat(paper.apply(attacked).get("unordered")).isLessThan(fastReads / 4);
    }

    @Test
    void slowPrimaryKeepsItsRoleOnlyWithAnUnlimitedDelayBudget() {
        String attacked = "--ops 200 --read-share 0" + ATTACK + "SlowPrimary.java";
        Map<String, Long> defended = product.apply(attacked);
        Map<String, Long> undefended = product.apply(attacked + " --parameters fairnessTimeoutMillis=600000");

        assertThat(defended).containsEntry("violations", 0L).containsEntry("view", 1L);
        assertThat(undefended).containsEntry("view", 0L);
        assertThat(undefended.get("medianMillis")).isGreaterThan(20 * defended.get("medianMillis"));
    }

    @Test
    void smallMutationsBreakSafetyOnlyIfVotesForDifferentDigestsCount() {
        Map<String, List<PlantedBug.Change>> bug =
                PlantedBug.named("digest-not-compared").changes();
        String attacked = "exactly" + ATTACK + "SmallMutations.java";

        assertThat(violations(MutatedClassLoader.unchanged(4, attacked))).isEmpty();
        assertThat(violations(MutatedClassLoader.with(new PlantedBug("", "", "", "exactly", bug), 4)))
                .isEmpty();
        assertThat(violations(MutatedClassLoader.with(new PlantedBug("", "", "", attacked, bug), 4)))
                .anyMatch(text -> text.contains("no quorum has sent COMMITs"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"IsolatingPrimary.java", "SlowPrimary.java", "SmallMutations.java"})
    void attackViolatesNothingAmongTheFaultsOfACampaign(String file) throws InterruptedException {
        CampaignOptions options = CampaignOptions.parse(OptionText.words("--seeds 1..3" + ATTACK + file));
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        CampaignResult result = Campaign.run(options, new PrintStream(output, true, StandardCharsets.UTF_8));
        assertThat(result.allPassed()).as(result.toJson().toString()).isTrue();
        assertThat(output.toString(StandardCharsets.UTF_8)).doesNotContain("never acted");
    }

    private static List<String> violations(LongFunction<String> search) {
        return LongStream.rangeClosed(1, 6)
                .mapToObj(search)
                .filter(text -> !text.isEmpty())
                .toList();
    }
}
