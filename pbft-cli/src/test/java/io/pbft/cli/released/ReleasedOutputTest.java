package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that the exit codes, JSON fields, HTTP routes and metrics of the previous release are still produced. */
class ReleasedOutputTest {
    /** Returns all scenarios, or only the one that the system property {@code scenario} names. */
    static Stream<Named<List<OutputScenario.Step>>> scenarios() throws IOException {
        return OutputScenario.parse(ScriptRecord.OUTPUT.lines()).entrySet().stream()
                .filter(scenario -> scenario.getKey().equals(System.getProperty("scenario", scenario.getKey())))
                .map(scenario -> Named.of(scenario.getKey(), scenario.getValue()));
    }

    @ParameterizedTest
    @MethodSource("scenarios")
    @Tag("slow")
    void outputContainsEverythingThatTheReleaseProduced(List<OutputScenario.Step> steps, @TempDir Path temp)
            throws Exception {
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
