package io.pbft.benchmarks.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.ToDoubleFunction;

/** Writes the medians of all rounds as JSON, as Markdown and as a self-contained HTML page. */
final class Report {
    /** A result counts as disturbed if unrelated processes used more than this fraction of all CPUs. */
    static final double UNRELATED_CPU_SHARE_MAX = 0.1;

    private static final Set<String> OTHER_SYSTEMS = Set.of("etcd", "zookeeper", "ratis");
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The median, minimum and maximum of a series. */
    record MedianAndRange(double median, double min, double max) {
        static MedianAndRange of(List<Outcome> outcomes, ToDoubleFunction<Outcome> value) {
            return of(outcomes.stream().mapToDouble(value).toArray());
        }

        static MedianAndRange of(double[] values) {
            double[] sorted = Arrays.stream(values).sorted().toArray();
            int middle = sorted.length / 2;
            double median = sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
            return new MedianAndRange(median, sorted[0], sorted[sorted.length - 1]);
        }
    }

    /** The results of one service for one cell across all rounds. */
    record Summary(
            String service,
            WorkloadCell cell,
            List<Outcome> outcomes,
            int disturbedRounds,
            MedianAndRange perSecond,
            MedianAndRange p50Millis,
            MedianAndRange p99Millis,
            MedianAndRange serverCpuMicros,
            MedianAndRange clientCpuMicros,
            MedianAndRange residentMiB) {
        int rounds() {
            return outcomes.size();
        }

        static Summary of(String service, WorkloadCell cell, List<Outcome> outcomes) {
            int disturbed = (int) outcomes.stream()
                    .filter(outcome -> outcome.foreignShare() > UNRELATED_CPU_SHARE_MAX)
                    .count();
            return new Summary(
                    service,
                    cell,
                    outcomes,
                    disturbed,
                    MedianAndRange.of(outcomes, Outcome::perSecond),
                    MedianAndRange.of(outcomes, Outcome::p50Millis),
                    MedianAndRange.of(outcomes, Outcome::p99Millis),
                    MedianAndRange.of(outcomes, Outcome::serverMicrosPerOperation),
                    MedianAndRange.of(outcomes, Outcome::clientMicrosPerOperation),
                    MedianAndRange.of(outcomes, outcome -> outcome.serverResidentBytes() / (double) (1 << 20)));
        }
    }

    private final List<Outcome> outcomes;
    private final List<Summary> summaries = new ArrayList<>();

    Report(List<Outcome> outcomes) {
        this.outcomes = outcomes;
        Set<String> services = new LinkedHashSet<>();
        Set<WorkloadCell> cells = new LinkedHashSet<>();
        for (Outcome outcome : outcomes) {
            services.add(outcome.service());
            cells.add(groupKey(outcome.cell()));
        }
        for (WorkloadCell cell : cells) {
            for (String service : services) {
                List<Outcome> own = outcomes.stream()
                        .filter(outcome -> outcome.service().equals(service)
                                && groupKey(outcome.cell()).equals(cell))
                        .toList();
                if (!own.isEmpty()) {
                    summaries.add(Summary.of(service, cell, own));
                }
            }
        }
    }

    /** Maps equivalent cells to one key, because an open loop's rate can depend on the throughput of its round. */
    private static WorkloadCell groupKey(WorkloadCell cell) {
        return cell.rate() == 0 || cell.hasFixedRate() ? cell : cell.withRate(1);
    }

    void write(Path directory) throws IOException {
        Files.writeString(
                directory.resolve("report.json"),
                JSON.writerWithDefaultPrettyPrinter().writeValueAsString(toJson()));
        Files.writeString(directory.resolve("report.html"), new ReportPage(summaries, describeMachine()).html());
        Files.writeString(directory.resolve("report.md"), markdown());
    }

    String markdown() {
        return ReportTables.markdown(summaries, describeMachine());
    }

    private ObjectNode toJson() {
        ObjectNode document = JSON.createObjectNode();
        document.put("machine", describeMachine());
        ArrayNode medians = document.putArray("medians");
        for (Summary summary : summaries) {
            ObjectNode node = medians.addObject();
            node.put("service", summary.service());
            node.set("cell", JSON.valueToTree(summary.cell()));
            node.put("rounds", summary.rounds()).put("disturbedRounds", summary.disturbedRounds());
            node.put("ratioToBestRival", ratioToBestOther(summary));
            node.set("perSecond", JSON.valueToTree(summary.perSecond()));
            node.set("p50Millis", JSON.valueToTree(summary.p50Millis()));
            node.set("p99Millis", JSON.valueToTree(summary.p99Millis()));
            node.set("serverMicrosPerOperation", JSON.valueToTree(summary.serverCpuMicros()));
            node.set("clientMicrosPerOperation", JSON.valueToTree(summary.clientCpuMicros()));
            node.set("residentMiB", JSON.valueToTree(summary.residentMiB()));
        }
        document.set("raw", JSON.valueToTree(outcomes));
        return document;
    }

    /** Returns the throughput relative to the fastest other system in the same cell, or 0 if none ran. */
    double ratioToBestOther(Summary of) {
        double best = summaries.stream()
                .filter(other -> other.cell().equals(of.cell()) && OTHER_SYSTEMS.contains(other.service()))
                .mapToDouble(other -> other.perSecond().median())
                .max()
                .orElse(0);
        return best == 0 ? 0 : of.perSecond().median() / best;
    }

    static String describeMachine() {
        return String.format(
                Locale.ROOT,
                "%d processors, %s %s, Java %s",
                Runtime.getRuntime().availableProcessors(),
                System.getProperty("os.name"),
                System.getProperty("os.arch"),
                System.getProperty("java.runtime.version"));
    }
}
