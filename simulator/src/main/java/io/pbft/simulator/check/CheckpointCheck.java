package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.replica.core.ReplicaReport;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Checks that correct replicas have the same state at the same sequence number. States that a wrong version of the
 * service has changed are compared only with each other. Not thread-safe.
 */
final class CheckpointCheck {
    private record FirstReport(int replica, Digest state) {}

    private record CheckpointId(long seq, boolean diverged) {}

    private final ViolationCollector findings;
    private final Set<Digest> divergedStates = new HashSet<>();

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<CheckpointId, FirstReport> firstReports = new HashMap<>();

    CheckpointCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void onDivergedState(Digest state) {
        divergedStates.add(state);
    }

    boolean isDiverged(Digest state) {
        return divergedStates.contains(state);
    }

    /** Checks a replica's report that its state differs from a certified state. */
    void onDivergenceReported(int replica, long seq, String detail) {
        if (divergedStates.isEmpty()) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " reported that its state diverged at sequence number " + seq + ": "
                            + detail);
        }
    }

    /** Returns the first state for {@code seq} that a correct replica reported and that must equal {@code state}. */
    Optional<Digest> firstReportedDigest(long seq, Digest state) {
        return Optional.ofNullable(firstReports.get(idOf(seq, state))).map(FirstReport::state);
    }

    private CheckpointId idOf(long seq, Digest state) {
        return new CheckpointId(seq, isDiverged(state));
    }

    /** Checks the state of a correct learner that reports ready. */
    void onLearnerReady(int replica, ReplicaReport report) {
        FirstReport known = firstReports.get(idOf(report.lastExecuted(), report.stateRoot()));
        if (known == null || !known.state.equals(report.stateRoot())) {
            findings.report(
                    Check.CHECKPOINTS,
                    "learner " + replica + " reported ready with state " + report.stateRoot() + " at sequence number "
                            + report.lastExecuted() + ", but correct replicas have "
                            + (known == null ? "no checkpoint there" : known.state));
        }
    }

    /** Checks a state that a correct replica has, or has signed, after {@code seq}. */
    void onCheckpoint(int replica, long seq, Digest state) {
        FirstReport before = firstReports.putIfAbsent(idOf(seq, state), new FirstReport(replica, state));
        if (before != null && !before.state.equals(state)) {
            findings.report(
                    Check.CHECKPOINTS,
                    "at sequence number " + seq + ", replica " + before.replica + " has state " + before.state
                            + ", but replica " + replica + " has state " + state);
        }
    }
}
