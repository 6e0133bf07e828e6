package io.pbft.benchmarks.compare;

import io.pbft.cli.load.KeySpace;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the phases of {@code compare --keys}, such as {@code insert:1000} or {@code zipfian:5000/s:0.9}. */
record PhaseParser(int keyCount, int valueBytes, int clients) {
    static final List<String> DEFAULT = List.of("hot:1000", "insert:1000", "uniform:1000", "uniform:100");

    private static final int HOT_KEYS = 1_000;
    private static final Pattern PHASE_PATTERN = Pattern.compile("(?<kind>hot|insert|uniform|zipfian):"
            + "(?<load>[1-9]\\d{0,6})(?<rate>/s)?(:(?<reads>[01]|0?\\.\\d{1,4}|1\\.0))?");

    List<WorkloadCell> parse(List<String> phases) {
        List<WorkloadCell> cells = new ArrayList<>();
        for (String phase : phases) {
            WorkloadCell cell = parse(phase);
            if (cells.contains(cell)) {
                throw new IllegalArgumentException("--phases: " + phase + " repeats an earlier phase. Use --rounds.");
            }
            if (cell.operation() == WorkloadCell.Operation.INSERT
                    && cells.stream().anyMatch(other -> other.keyCount() == keyCount)) {
                throw new IllegalArgumentException(
                        "--phases: an earlier phase already loads all keys, so " + phase + " must come first");
            }
            cells.add(cell);
        }
        return cells;
    }

    private WorkloadCell parse(String phase) {
        Matcher parts = PHASE_PATTERN.matcher(phase);
        if (!parts.matches()) {
            throw new IllegalArgumentException("--phases: expected hot, insert, uniform or zipfian, followed by"
                    + " :OUTSTANDING or :RATE/s and optionally :READ_SHARE, found " + phase);
        }
        String kind = parts.group("kind");
        boolean insert = kind.equals("insert");
        boolean atRate = parts.group("rate") != null;
        if (insert && (atRate || parts.group("reads") != null)) {
            throw new IllegalArgumentException("--phases: insert accepts no rate or read share, found " + phase);
        }
        int load = Integer.parseInt(parts.group("load"));
        WorkloadCell.Operation operation = insert ? WorkloadCell.Operation.INSERT : WorkloadCell.Operation.PUT;
        WorkloadCell cell = atRate
                ? WorkloadCell.atRate(operation, valueBytes, clients, load)
                : new WorkloadCell(operation, valueBytes, clients, load, 0);
        return cell.withKeySpace(
                new KeySpace(
                        kind.equals("hot") ? Math.min(HOT_KEYS, keyCount) : keyCount,
                        kind.equals("zipfian") ? KeySpace.Distribution.ZIPFIAN : KeySpace.Distribution.UNIFORM),
                parts.group("reads") == null ? 0 : Double.parseDouble(parts.group("reads")));
    }
}
