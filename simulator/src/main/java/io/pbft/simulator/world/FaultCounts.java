package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.NodeFault;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Counts how often each requested fault affects a message, a write or a process. Not thread-safe. */
public final class FaultCounts {
    /** The number of actions of a fault, and the times of the first and the last one. */
    public record Count(long actions, long firstMicros, long lastMicros) {}

    /** Identifies one behaviour of one Byzantine node. */
    public record NodeBehaviour(NodeId node, BehaviourSpec spec) {}

    /** Identifies the messages that a user's attack sent to no other existing node. They are not actions of the attack. */
    public record Misaddressed(NodeId node, BehaviourSpec spec) {}

    private final EventQueue clock;
    private final List<NodeFault> scheduled;
    private final Map<Object, Count> counts = new HashMap<>();

    public FaultCounts(EventQueue clock, List<NodeFault> scheduled) {
        this.clock = clock;
        this.scheduled = scheduled;
    }

    /**
     * Counts one action.
     *
     * @param fault a {@link NodeBehaviour}, {@link NodeFault}, {@link Partition} or {@link LinkCut}, the {@link
     *     RandomDecisionKind} of a network fault, the message type of {@code --drop-type}, or an attack's own key
     */
    public void add(Object fault) {
        counts.merge(
                fault,
                new Count(1, clock.now(), clock.now()),
                (old, next) -> new Count(old.actions + 1, old.firstMicros, next.lastMicros));
    }

    /** Counts one action of each matching fault that has started and not ended. */
    public void addToActive(NodeFault.Kind kind, int target) {
        started(kind, target)
                .filter(fault -> !kind.hasDuration() || clock.now() <= fault.untilMicros())
                .forEach(this::add);
    }

    /** Counts an administrative change once it is complete. */
    public void addCompleted(NodeFault.Kind kind, int target) {
        started(kind, target)
                .filter(fault -> !counts.containsKey(fault))
                .findFirst()
                .ifPresent(this::add);
    }

    private Stream<NodeFault> started(NodeFault.Kind kind, int target) {
        return scheduled.stream()
                .filter(fault -> fault.kind() == kind && fault.targetId() == target && fault.atMicros() <= clock.now());
    }

    public Count of(Object fault) {
        return counts.getOrDefault(fault, new Count(0, 0, 0));
    }
}
