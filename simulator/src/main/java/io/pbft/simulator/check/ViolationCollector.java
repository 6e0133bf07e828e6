package io.pbft.simulator.check;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Collects the violations that the checkers report. Not thread-safe. */
public final class ViolationCollector {
    /** The number of violations stored per check. Later violations are only counted. */
    private static final int VIOLATIONS_PER_CHECK_MAX = 5;

    /** A violated property, with the time of detection and a description. */
    public record Violation(Check check, long atMicros, String text) {}

    private final LongSupplier clock;
    private final Consumer<Violation> listener;
    private final List<Violation> violations = new ArrayList<>();
    private final Map<Check, Integer> counts = new EnumMap<>(Check.class);
    private final Set<Check> undecidable = EnumSet.noneOf(Check.class);
    private final Set<Check> active = EnumSet.noneOf(Check.class);

    ViolationCollector(LongSupplier clock) {
        this(clock, violation -> {});
    }

    /** Notifies {@code listener} of each stored violation immediately, so that a trace shows it right after its cause. */
    ViolationCollector(LongSupplier clock, Consumer<Violation> listener) {
        this.clock = clock;
        this.listener = listener;
    }

    /** Ignores further reports of checks that have missed a part of the run. */
    void markUndecidable(Check... checks) {
        undecidable.addAll(List.of(checks));
    }

    boolean isDecidable(Check check) {
        return !undecidable.contains(check);
    }

    public List<Check> undecidable() {
        return List.copyOf(undecidable);
    }

    /** Records that these checks had something to verify in this run. */
    void markActive(Check... checks) {
        Collections.addAll(active, checks);
    }

    public void markActiveIf(boolean condition, Check... checks) {
        if (condition) {
            markActive(checks);
        }
    }

    public List<Check> active() {
        return active.stream().filter(this::isDecidable).toList();
    }

    public void report(Check check, String text) {
        if (isDecidable(check) && counts.merge(check, 1, Integer::sum) <= VIOLATIONS_PER_CHECK_MAX) {
            Violation violation = new Violation(check, clock.getAsLong(), text);
            active.add(check);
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

    public boolean hasSafetyViolation() {
        return counts.keySet().stream().anyMatch(Check::isSafety);
    }

    public boolean hasLivenessViolation() {
        return counts.keySet().stream().anyMatch(check -> !check.isSafety());
    }

    public List<Violation> violations() {
        return List.copyOf(violations);
    }
}
