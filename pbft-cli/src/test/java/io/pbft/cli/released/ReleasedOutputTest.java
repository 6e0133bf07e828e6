package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that the exit codes, JSON fields, HTTP routes and metrics recorded from each release are still produced. */
class ReleasedOutputTest {
    @ParameterizedTest
    @MethodSource("io.pbft.cli.released.ReleasedArchive#releases")
    @Tag("slow")
    void outputContainsEverythingThatTheReleaseProduced(String release, @TempDir Path temp) throws Exception {
        List<OutputScenario.Step> steps;
        try (InputStream in = ReleasedArchive.open("output-" + release + ".txt")) {
            steps = OutputScenario.parse(new String(in.readAllBytes(), StandardCharsets.UTF_8));
        }
        assertThat(steps).flatMap(OutputScenario.Step::facts).hasSizeGreaterThan(200);
        List<String> missing = new ArrayList<>();
        try (OutputScenario scenario = new OutputScenario(temp)) {
            for (OutputScenario.Step step : steps) {
                Set<String> facts = scenario.run(step.command());
                step.facts().stream()
                        .filter(fact -> !facts.contains(fact))
                        .forEach(fact -> missing.add(step.command() + " -> " + fact));
            }
        }
        assertThat(missing).isEmpty();
    }

    @Test
    void jsonFactsCoverNamesTypesAndEnumValues() throws IOException {
        assertThat(OutputFacts.ofJson("{\"rows\":[{\"id\":1,\"state\":\"NORMAL\"}]}\n{\"text\":\"two words\"}"))
                .containsExactlyInAnyOrder(
                        ".rows: array",
                        ".rows[]: object",
                        ".rows[].id: number",
                        ".rows[].state: string",
                        ".rows[].state = \"NORMAL\"",
                        ".text: string");
    }

    @Test
    void metricFactsCoverNamesTypesAndLabels() {
        assertThat(OutputFacts.ofMetrics("# TYPE pbft_a_total counter\npbft_a_total{id=\"1\",kind=\"x\"} 2.0\n"))
                .containsExactlyInAnyOrder(
                        "pbft_a_total counter", "pbft_a_total{id}", "pbft_a_total{kind}", "pbft_a_total{kind=\"x\"}");
    }
}
