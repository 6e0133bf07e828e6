package io.pbft.benchmarks.compare;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Renders a {@link Report} as one Markdown table per workload, in the form that {@code tools/benchmarks/chart} reads. */
final class ReportTables {
    private static final double MB = 1e6;
    private static final String UNKNOWN = "-";

    /** The value of a column in one round, or null if it is unknown. */
    private interface ColumnValue {
        @Nullable
        Number of(Outcome outcome, Footprint footprint);
    }

    /** @param statistic selects the figure to show from the values of all rounds */
    private record Column(String title, ColumnValue value, Function<Report.MedianAndRange, String> statistic) {
        Column(String title, ColumnValue value) {
            this(title, value, spread -> formatNumber(spread.median()));
        }

        String formatCell(List<Outcome> rounds) {
            double[] values = rounds.stream()
                    .map(outcome -> value.of(outcome, outcome.footprint()))
                    .filter(Objects::nonNull)
                    .mapToDouble(Number::doubleValue)
                    .toArray();
            return values.length == 0 ? UNKNOWN : statistic.apply(Report.MedianAndRange.of(values));
        }
    }

    private static final List<Column> COLUMNS = List.of(
            new Column("Operations/s", (o, f) -> o.perSecond(), ReportTables::medianAndRange),
            new Column("p50 (ms)", (o, f) -> o.p50Millis()),
            new Column("Read p50 (ms)", (o, f) -> o.readP50Millis()),
            new Column("Write p50 (ms)", (o, f) -> o.writeP50Millis()),
            new Column("p99 (ms)", (o, f) -> o.p99Millis()),
            new Column("p99.9 (ms)", (o, f) -> o.p999Millis()),
            new Column("Longest (ms)", (o, f) -> o.maxMillis(), spread -> formatNumber(spread.max())),
            new Column("View changes", (o, f) -> f.viewChanges(), spread -> formatInteger(spread.max())),
            new Column("Errors", (o, f) -> o.failures(), spread -> formatInteger(spread.max())),
            new Column("Written per put (KB)", (o, f) -> ratio(o.writtenBytes(), 1e3 * f.writes() * o.servers())),
            new Column(
                    "Device per put (KB)",
                    (o, f) -> ratio(o.deviceBytes(), o.deviceBytes() == 0 ? 0 : 1e3 * f.writes() * o.servers())),
            new Column("Disk (MB)", (o, f) -> ratio(f.diskBytes(), f.diskBytes() == 0 ? 0 : MB)),
            new Column("State / data", (o, f) -> ratio(f.stateBytes(), (double) f.dataBytes())),
            new Column(
                    "Peak anonymous (MB)",
                    (o, f) -> ratio(f.peakAnonymousBytes(), f.peakAnonymousBytes() == 0 ? 0 : MB),
                    spread -> formatNumber(spread.max())),
            new Column("Server CPU (\u00b5s)", (o, f) -> o.serverMicrosPerOperation()),
            new Column("Client CPU (\u00b5s)", (o, f) -> o.clientMicrosPerOperation()),
            new Column("Restart (s)", (o, f) -> f.restartSeconds()),
            new Column("Emulator CPU share", (o, f) -> o.emulatorShare()),
            new Column("Emulator p99 delay (ms)", (o, f) -> o.emulatorLateMillis()));

    private ReportTables() {}

    static String markdown(List<Report.Summary> summaries, String machine) {
        StringBuilder page = new StringBuilder("Measured on " + machine + ".\n")
                .append("The longest wait, view changes, errors and memory are those of the worst round.\n")
                .append("All other figures are medians. Sizes and server CPU time are per server.\n");
        Map<String, List<Report.Summary>> workloads = summaries.stream()
                .collect(Collectors.groupingBy(
                        summary -> summary.cell().describeWithoutLoad()
                                + (summary.cell().rate() > 0 ? ", fixed rate" : ""),
                        LinkedHashMap::new,
                        Collectors.toList()));
        workloads.forEach((workload, rows) -> table(page, workload, rows));
        return page.toString();
    }

    private static void table(StringBuilder page, String workload, List<Report.Summary> rows) {
        List<Column> columns = COLUMNS.stream()
                .filter(column -> rows.stream()
                        .anyMatch(row -> !column.formatCell(row.outcomes()).equals(UNKNOWN)))
                .toList();
        page.append("\n### ").append(Character.toUpperCase(workload.charAt(0))).append(workload.substring(1));
        page.append("\n\n| System | In flight |");
        columns.forEach(column -> page.append(' ').append(column.title()).append(" |"));
        page.append("\n|---|").append("---:|".repeat(columns.size() + 1)).append('\n');
        for (Report.Summary row : rows) {
            page.append("| ").append(row.service().equals("zookeeper") ? "ZooKeeper" : row.service());
            page.append(" | ")
                    .append(
                            row.cell().rate() > 0
                                    ? UNKNOWN
                                    : formatInteger(row.cell().outstanding()))
                    .append(" |");
            columns.forEach(column ->
                    page.append(' ').append(column.formatCell(row.outcomes())).append(" |"));
            page.append('\n');
        }
    }

    private static @Nullable Double ratio(@Nullable Long dividend, double divisor) {
        return dividend == null || divisor == 0 ? null : dividend / divisor;
    }

    private static String medianAndRange(Report.MedianAndRange spread) {
        return formatInteger(spread.median())
                + (spread.min() == spread.max()
                        ? ""
                        : " (" + formatInteger(spread.min()) + "\u2013" + formatInteger(spread.max()) + ")");
    }

    private static String formatNumber(double value) {
        return value >= 10 ? formatInteger(value) : String.format(Locale.ROOT, value >= 1 ? "%.1f" : "%.2f", value);
    }

    private static String formatInteger(double value) {
        return String.format(Locale.ROOT, "%,.0f", value);
    }
}
