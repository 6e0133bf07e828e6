package io.pbft.cli.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.replica.driver.Stage;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import org.HdrHistogram.Histogram;

/**
 * Breaks down the latency of ordered operations into the stages that the primary measured and a remainder. All values
 * are means over operations.
 *
 * @param unavailableReason the reason why no breakdown is available, or an empty string
 * @param meanMillisByStage the mean duration of each stage
 * @param clientLatencyMillis the latency that the client measured; empty if the primary's means include other clients'
 *     operations
 */
record StageTimes(
        String unavailableReason,
        int primary,
        Map<Stage, Double> meanMillisByStage,
        OptionalDouble clientLatencyMillis) {
    /**
     * Allows for a few extra operations, because samples are not taken exactly when the measurement starts and ends.
     */
    private static final double OPERATION_COUNT_TOLERANCE = 1.1;

    StageTimes {
        meanMillisByStage = Collections.unmodifiableMap(new EnumMap<>(meanMillisByStage));
    }

    private StageTimes(String unavailableReason) {
        this(unavailableReason, -1, new EnumMap<>(Stage.class), OptionalDouble.empty());
    }

    /**
     * @param latencyMicros latencies of the client's ordered operations
     * @param completed the approximate number of these operations that completed between the samples
     */
    static StageTimes between(
            List<ReplicaCost.Sample> before,
            List<ReplicaCost.Sample> after,
            Histogram latencyMicros,
            double completed) {
        Optional<ReplicaCost.Sample> first = primary(before);
        Optional<ReplicaCost.Sample> last = primary(after);
        if (latencyMicros.getTotalCount() == 0) {
            return new StageTimes("no operation was ordered");
        }
        if (first.isEmpty() || last.isEmpty()) {
            return new StageTimes("the primary does not run on this machine");
        }
        ReplicaCost.Sample begin = first.get();
        ReplicaCost.Sample end = last.get();
        if (begin.pid() != end.pid() || !eraAndView(begin).equals(eraAndView(end))) {
            return new StageTimes("the primary was replaced or restarted meanwhile");
        }
        Map<Stage, Double> millis = new EnumMap<>(Stage.class);
        for (Stage stage : Stage.values()) {
            double operations = metricDelta(begin, end, stage, "count");
            millis.put(stage, operations == 0 ? 0 : 1e3 * metricDelta(begin, end, stage, "sum") / operations);
        }
        double served = metricDelta(begin, end, Stage.REPLY, "count");
        if (served <= 0) {
            return new StageTimes("replica " + end.id() + ", the primary, did not measure it");
        }
        boolean alone = served <= OPERATION_COUNT_TOLERANCE * completed;
        return new StageTimes(
                "",
                end.id(),
                millis,
                alone ? OptionalDouble.of(latencyMicros.getMean() / 1e3) : OptionalDouble.empty());
    }

    /** Selects the primary of the latest view, because a deposed primary may still report itself as primary. */
    private static Optional<ReplicaCost.Sample> primary(List<ReplicaCost.Sample> samples) {
        return samples.stream()
                .filter(sample -> sample.metric("pbft_primary") == 1)
                .max(Comparator.<ReplicaCost.Sample>comparingDouble(sample -> sample.metric("pbft_era"))
                        .thenComparingDouble(sample -> sample.metric("pbft_view")));
    }

    private static List<Double> eraAndView(ReplicaCost.Sample sample) {
        return List.of(sample.metric("pbft_era"), sample.metric("pbft_view"));
    }

    private static double metricDelta(ReplicaCost.Sample begin, ReplicaCost.Sample end, Stage stage, String label) {
        String series = "pbft_stage_seconds_" + label + "{stage=\"" + name(stage) + "\"}";
        return end.metric(series) - begin.metric(series);
    }

    private static String name(Stage stage) {
        return stage.name().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns the latency outside the primary's stages. It is negative if backups replied before the primary finished.
     */
    private OptionalDouble remainderMillis() {
        return clientLatencyMillis.isEmpty()
                ? clientLatencyMillis
                : OptionalDouble.of(clientLatencyMillis.getAsDouble()
                        - meanMillisByStage.values().stream()
                                .mapToDouble(x -> x)
                                .sum());
    }

    ObjectNode toJson() {
        ObjectNode document = Json.object();
        if (!unavailableReason.isEmpty()) {
            return document.put("notKnown", unavailableReason);
        }
        document.put("primary", primary);
        ObjectNode means = document.putObject("meanMillis");
        meanMillisByStage.forEach((stage, mean) -> means.put(name(stage), mean));
        remainderMillis().ifPresent(rest -> means.put("elsewhere", rest));
        clientLatencyMillis.ifPresent(all -> document.put("meanLatencyMillis", all));
        return document;
    }

    void printTable(PrintWriter out) {
        if (!unavailableReason.isEmpty()) {
            out.println("No latency breakdown is available: " + unavailableReason + ".");
            return;
        }
        printRow(out, "", "mean ms", "waiting for (measured by the primary, replica " + primary + ")");
        meanMillisByStage.forEach(
                (stage, mean) -> printRow(out, name(stage), Numbers.format(mean, 3), describeStage(stage)));
        if (clientLatencyMillis.isEmpty()) {
            out.println("These means include operations of other clients.");
            return;
        }
        double rest = remainderMillis().getAsDouble();
        printRow(
                out,
                "elsewhere",
                Numbers.format(rest, 3),
                rest < 0
                        ? "other replicas answered before the primary did"
                        : "this client, the network, f + 1 replies");
        printRow(out, "total", Numbers.format(clientLatencyMillis.getAsDouble(), 3), "the mean latency");
    }

    private static String describeStage(Stage stage) {
        return switch (stage) {
            case QUEUE -> "the PRE-PREPARE of its batch";
            case PREPARE -> "PREPAREs of other replicas";
            case JOURNAL -> "the primary's disk";
            case COMMIT -> "COMMITs of other replicas";
            case EXECUTE -> "the state machine";
            case REPLY -> "signing the replies";
        };
    }

    private static void printRow(PrintWriter out, String name, String mean, String label) {
        out.println(String.format(Locale.ROOT, "%-14s %12s  %s", name, mean, label));
    }
}
