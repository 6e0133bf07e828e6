package io.pbft.cli.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Json;
import io.pbft.replica.Stage;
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
 * @param millis the mean duration of each stage
 * @param latencyMillis the latency that the client measured; empty if the primary's means include other clients'
 *     operations
 */
record StageTimes(String unavailableReason, int primary, Map<Stage, Double> millis, OptionalDouble latencyMillis) {
    /**
     * Allows for a few extra operations, because samples are not taken exactly when the measurement starts and ends.
     */
    private static final double TOLERANCE = 1.1;

    StageTimes {
        millis = Collections.unmodifiableMap(new EnumMap<>(millis));
    }

    private StageTimes(String unavailableReason) {
        this(unavailableReason, -1, new EnumMap<>(Stage.class), OptionalDouble.empty());
    }

    /**
     * @param latencyMicros latencies of the client's ordered operations
     * @param answered the approximate number of these operations that completed between the samples
     */
    static StageTimes between(
            List<ReplicaCost.Sample> before, List<ReplicaCost.Sample> after, Histogram latencyMicros, double answered) {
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
        if (begin.pid() != end.pid() || !view(begin).equals(view(end))) {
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
        boolean alone = served <= TOLERANCE * answered;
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

    private static List<Double> view(ReplicaCost.Sample sample) {
        return List.of(sample.metric("pbft_era"), sample.metric("pbft_view"));
    }

    private static double metricDelta(ReplicaCost.Sample begin, ReplicaCost.Sample end, Stage stage, String what) {
        String series = "pbft_stage_seconds_" + what + "{stage=\"" + name(stage) + "\"}";
        return end.metric(series) - begin.metric(series);
    }

    private static String name(Stage stage) {
        return stage.name().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns the latency outside the primary's stages. It is negative if backups replied before the primary finished.
     */
    private OptionalDouble remainderMillis() {
        return latencyMillis.isEmpty()
                ? latencyMillis
                : OptionalDouble.of(latencyMillis.getAsDouble()
                        - millis.values().stream().mapToDouble(x -> x).sum());
    }

    ObjectNode document() {
        ObjectNode document = Json.object();
        if (!unavailableReason.isEmpty()) {
            return document.put("notKnown", unavailableReason);
        }
        document.put("primary", primary);
        ObjectNode means = document.putObject("meanMillis");
        millis.forEach((stage, mean) -> means.put(name(stage), mean));
        remainderMillis().ifPresent(rest -> means.put("elsewhere", rest));
        latencyMillis.ifPresent(all -> document.put("meanLatencyMillis", all));
        return document;
    }

    void table(PrintWriter out) {
        if (!unavailableReason.isEmpty()) {
            out.println("No latency breakdown is available: " + unavailableReason + ".");
            return;
        }
        row(out, "", "mean ms", "waiting for (measured by the primary, replica " + primary + ")");
        millis.forEach((stage, mean) -> row(out, name(stage), Numbers.format(mean, 3), describeStage(stage)));
        if (latencyMillis.isEmpty()) {
            out.println("These means include operations of other clients.");
            return;
        }
        double rest = remainderMillis().getAsDouble();
        row(
                out,
                "elsewhere",
                Numbers.format(rest, 3),
                rest < 0
                        ? "other replicas answered before the primary did"
                        : "this client, the network, f + 1 replies");
        row(out, "total", Numbers.format(latencyMillis.getAsDouble(), 3), "the mean latency");
    }

    private static String describeStage(Stage stage) {
        return switch (stage) {
            case QUEUE -> "the proposal of its batch";
            case PREPARE -> "PREPAREs of other replicas";
            case JOURNAL -> "the primary's disk";
            case COMMIT -> "COMMITs of other replicas";
            case EXECUTE -> "the state machine";
            case REPLY -> "signing the replies";
        };
    }

    private static void row(PrintWriter out, String name, String mean, String what) {
        out.println(String.format(Locale.ROOT, "%-14s %12s  %s", name, mean, what));
    }
}
