package io.pbft.simulator.check;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Collects the violations that the checkers report. Not thread-safe. */
public final class Findings {
    /** The number of violations stored per check. Later violations are only counted. */
    private static final int STORED_PER_CHECK = 5;

    /** A violated property, with the time of detection and a description. */
    public record Violation(Check check, long atMicros, String text) {}

    private final LongSupplier clock;
    private final Consumer<Violation> listener;
    private final List<Violation> violations = new ArrayList<>();
    private final Map<Check, Integer> counts = new EnumMap<>(Check.class);

    Findings(LongSupplier clock) {
        this(clock, violation -> {});
    }

    /** Notifies {@code listener} of each stored violation immediately, so that a trace shows it right after its cause. */
    Findings(LongSupplier clock, Consumer<Violation> listener) {
        this.clock = clock;
        this.listener = listener;
    }

    public void report(Check check, String text) {
        if (counts.merge(check, 1, Integer::sum) <= STORED_PER_CHECK) {
            Violation violation = new Violation(check, clock.getAsLong(), text);
            violations.add(violation);
            listener.accept(violation);
        }
    }

    public boolean isEmpty() {
        return violations.isEmpty();
    }

    public int count(Check check) {
        return counts.getOrDefault(check, 0);
    }

    public boolean anySafety() {
        return counts.keySet().stream().anyMatch(Check::isSafety);
    }

    public boolean anyLiveness() {
        return counts.keySet().stream().anyMatch(check -> !check.isSafety());
    }

    public List<Violation> violations() {
        return List.copyOf(violations);
    }
}
