package io.pbft.simulator.model;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Checks the traces of several replicas against the model without a common clock. It preserves each replica's order and
 * applies a step as soon as the model allows it. A sent message never disables a step, so this finds a valid
 * interleaving if one exists. Any remaining step depends on a message that no replica sent.
 */
public final class MergedTraceCheck {
    /**
     * The first step of a replica that the model does not allow.
     *
     * @param index the number of earlier steps of this replica
     */
    public record RejectedStep(int index, ModelStep step, String reason) {
        @Override
        public String toString() {
            return "replica " + step.by() + ", step " + (index + 1) + ": it " + step.describe() + ", but " + reason;
        }
    }

    /** @param rejected one entry per blocked replica, including replicas that only wait for a blocked peer */
    public record Result(long steps, List<RejectedStep> rejected, Optional<String> violatedInvariant) {
        public Result {
            rejected = List.copyOf(rejected);
        }

        public boolean isValid() {
            return rejected.isEmpty() && violatedInvariant.isEmpty();
        }
    }

    private MergedTraceCheck() {}

    static Result check(EraModels model, Map<Integer, List<ModelStep>> traces) {
        Map<Integer, Deque<ModelStep>> left = new TreeMap<>();
        traces.forEach((replica, steps) -> left.put(replica, new ArrayDeque<>(steps)));
        long taken = 0;
        boolean progressed = true;
        while (progressed) {
            progressed = false;
            for (Deque<ModelStep> steps : left.values()) {
                while (!steps.isEmpty() && model.applyTraced(steps.element()) == null) {
                    String broken = model.violatedInvariant(steps.element());
                    taken++;
                    if (broken != null) {
                        return new Result(
                                taken,
                                List.of(),
                                Optional.of("replica " + steps.element().by() + " "
                                        + steps.element().describe() + ", but " + broken));
                    }
                    steps.remove();
                    progressed = true;
                }
            }
        }
        List<RejectedStep> refused = new ArrayList<>();
        traces.forEach((replica, all) -> {
            Deque<ModelStep> steps = left.getOrDefault(replica, new ArrayDeque<>());
            ModelStep next = steps.peek();
            if (next != null) {
                int index = all.size() - steps.size();
                refused.add(new RejectedStep(index, next, String.valueOf(model.applyTraced(next))));
            }
        });
        return new Result(taken, refused, Optional.empty());
    }
}
