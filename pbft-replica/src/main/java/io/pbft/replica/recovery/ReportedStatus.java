package io.pbft.replica.recovery;

import io.pbft.replica.core.Concern;
import java.util.List;
import java.util.Optional;

/**
 * The unverified status of a running replica, as far as it concerns a repair.
 *
 * @param state the name that {@code pbft status} prints
 * @param hasRepair whether the process has reported a repair
 */
public record ReportedStatus(
        int id,
        String state,
        long lastExecuted,
        long stableSeq,
        String stateRoot,
        boolean hasRepair,
        List<Concern> concerns,
        Optional<ExecutedBatches.UnfinishedCall> stuckCall) {
    /** A replica with a pending repair also reports that it is rejoining. */
    boolean isRejoining() {
        return state.equals("REJOINING");
    }

    boolean isHealthy() {
        return state.equals("NORMAL")
                && stuckCall.isEmpty()
                && replicasWith(Concern.Kind.STATE_DIFFERS).isEmpty()
                && replicasWith(Concern.Kind.REPLIES_HELD).isEmpty();
    }

    List<Integer> replicasWith(Concern.Kind kind) {
        return concerns.stream()
                .filter(concern -> concern.kind() == kind)
                .map(Concern::replica)
                .toList();
    }
}
