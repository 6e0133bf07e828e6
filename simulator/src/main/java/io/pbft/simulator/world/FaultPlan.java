package io.pbft.simulator.world;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The random faults that occurred in a run. Each has an ID that is the same in every run of the seed, and suppressing
 * some faults leaves all other decisions unchanged. Not thread-safe.
 */
public final class FaultPlan {
    /** A fault that occurred, with the ID of its random decision and its time. */
    public record Decision(DecisionKind kind, long id, long atMicros) {}

    private final SortedSet<Long> removed;
    private final Optional<SortedSet<Long>> only;
    private final List<Decision> fired = new ArrayList<>();

    public FaultPlan() {
        this(new TreeSet<>());
    }

    /** Creates a plan that suppresses the decisions in {@code removed}. */
    FaultPlan(SortedSet<Long> removed) {
        this(removed, Optional.empty());
    }

    /** Creates a plan that suppresses {@code removed} and, if {@code only} is present, every fault that it omits. */
    public FaultPlan(SortedSet<Long> removed, Optional<SortedSet<Long>> only) {
        this.removed = new TreeSet<>(removed);
        this.only = only.map(TreeSet::new);
    }

    boolean isRemoved(DecisionKind kind, long id) {
        return (!removed.isEmpty() && removed.contains(id))
                || (only.isPresent() && kind.isRemovable() && !only.get().contains(id));
    }

    void fired(DecisionKind kind, long id, long atMicros) {
        fired.add(new Decision(kind, id, atMicros));
    }

    /** Returns the faults that have occurred, in order. */
    public List<Decision> fired() {
        return List.copyOf(fired);
    }
}
