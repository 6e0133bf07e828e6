package io.pbft.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReportTest {
    private static final WorkloadCell CELL = new WorkloadCell(WorkloadCell.Operation.PUT, 100, 1, 100, 0);

    @TempDir
    private Path temp;

    @Test
    void resultsSurviveARestartAndAreSummarisedByMedians() throws IOException {
        ResultStore results = ResultStore.open(temp);
        results.add(outcome(1, "pbft", 1_000, 0));
        results.add(outcome(1, "ratis", 400, 0));
        results.add(outcome(2, "pbft", 3_000, 0.5));
        results.add(outcome(3, "pbft", 2_000, 0));
        results.add(outcome(1, "zookeeper", 500, 0));

        ResultStore again = ResultStore.open(temp);
        assertThat(again.outcomes()).isEqualTo(results.outcomes());
        assertThat(again.has(2, "pbft", CELL)).isTrue();
        assertThat(again.has(2, "ratis", CELL)).isFalse();
        assertThat(again.perSecond(2, "pbft", CELL)).isEqualTo(3_000);

        new Report(again.outcomes()).write(temp);
        JsonNode report =
                new ObjectMapper().readTree(temp.resolve("report.json").toFile());
        JsonNode ours = report.get("medians").get(0);
        assertThat(ours.get("service").asText()).isEqualTo("pbft");
        assertThat(ours.get("perSecond").get("median").asDouble()).isEqualTo(2_000);
        assertThat(ours.get("perSecond").get("min").asDouble()).isEqualTo(1_000);
        assertThat(ours.get("disturbedRounds").asInt()).isEqualTo(1);
        assertThat(ours.get("ratioToBestRival").asDouble()).isEqualTo(4);
        assertThat(report.get("raw")).hasSize(5);
    }

    @Test
    void fixedRatesStaySeparateAndRelativeRatesAreMerged() throws IOException {
        ResultStore results = ResultStore.open(temp);
        for (int rate : new int[] {100, 200}) {
            results.add(outcome(1, "pbft", WorkloadCell.atRate(WorkloadCell.Operation.PUT, 100, 1, rate), rate, 0));
            results.add(outcome(1, "pbft", new WorkloadCell(WorkloadCell.Operation.PUT, 100, 1, 1_000, rate), rate, 0));
        }
        new Report(results.outcomes()).write(temp);
        JsonNode medians = new ObjectMapper()
                .readTree(temp.resolve("report.json").toFile())
                .get("medians");
        assertThat(medians.findValuesAsText("median")).startsWith("100.0").contains("150.0", "200.0");
        assertThat(medians).hasSize(3);
    }

    @Test
    void pageIsSelfContained() throws IOException {
        ResultStore results = ResultStore.open(temp);
        results.add(outcome(1, "pbft", 1_000, 0));
        results.add(outcome(1, "ratis", 400, 0));
        new Report(results.outcomes()).write(temp);
        String page = Files.readString(temp.resolve("report.html"));
        assertThat(page).contains("<svg", "pbft", "ratis", "1,000").doesNotContain("<script", "http:", "https:", "NaN");
    }

    @Test
    void tablesShowMediansAndTheWorstRound() throws IOException {
        WorkloadCell cell = new PhaseParser(1_000_000, 100, 1)
                .parse(List.of("zipfian:100:0.9"))
                .get(0);
        ResultStore results = ResultStore.open(temp);
        results.add(outcome(1, "pbft", cell, 1_000, 0));
        results.add(outcome(2, "pbft", cell, 3_000, 0));

        new Report(ResultStore.open(temp).outcomes()).write(temp);

        assertThat(Files.readString(temp.resolve("report.md")))
                .contains("### Put, 100 B, 1,000,000 keys, zipfian, 90% reads")
                .contains("| pbft | 100 | 2,000 (1,000\u20133,000) |"
                        + " 1.0 | 3.0 | 4.0 | 5.0 | 1 | 0 | 0.25 | 0.50 | 50 | 3.5 | 300 |")
                .doesNotContain("Restart");
    }

    @Test
    void readsResultsOfEarlierReleases() throws IOException {
        Files.writeString(temp.resolve("raw.jsonl"), """
                {"round":1,"service":"pbft","perSecond":700,"errors":{},"cell":\
                {"operation":"PUT","size":100,"clients":1,"outstanding":100,"rate":0.0}}
                """);
        ResultStore results = ResultStore.open(temp);

        assertThat(results.perSecond(1, "pbft", CELL)).isEqualTo(700);
        assertThat(new Report(results.outcomes()).markdown())
                .contains("| pbft | 100 | 700 |")
                .doesNotContain("Disk");
    }

    private static Outcome outcome(int round, String service, double perSecond, double foreign) {
        return outcome(round, service, CELL, perSecond, foreign);
    }

    private static Outcome outcome(int round, String service, WorkloadCell cell, double perSecond, double foreign) {
        return new Outcome(
                round,
                service,
                cell,
                "2026-01-01T00:00:00Z",
                true,
                10,
                5,
                (long) (5 * perSecond),
                perSecond,
                1,
                1,
                2,
                3,
                4,
                5,
                4,
                2.5,
                200 << 20,
                1_000,
                2_000,
                4_000,
                0.5,
                foreign,
                Map.of(),
                new Footprint(2, 10_000_000, 300_000_000, 50_000_000, 35_000_000L, round - 1L, null),
                null,
                null,
                null,
                null);
    }
}
