package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.replica.core.ReplicaReport;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Checks that correct replicas have the same state at the same sequence number. Not thread-safe. */
final class CheckpointCheck {
    private record FirstReport(int replica, Digest state) {}

    private final ViolationCollector findings;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Long, FirstReport> firstReports = new HashMap<>();

    CheckpointCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    /** Returns the first state that a correct replica reported for {@code seq}. */
    Optional<Digest> firstReportedDigest(long seq) {
        return Optional.ofNullable(firstReports.get(seq)).map(FirstReport::state);
    }

    /** Checks the state of a correct learner that reports ready. */
    void onLearnerReady(int replica, ReplicaReport report) {
        FirstReport known = firstReports.get(report.lastExecuted());
        if (known == null || !known.state.equals(report.stateRoot())) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " says that it has the state, which is " + report.stateRoot() + " at "
                            + report.lastExecuted() + "; correct replicas have " + known);
        }
    }

    /** Checks a state that a correct replica has, or has signed, after {@code seq}. */
    void onCheckpoint(int replica, long seq, Digest state) {
        FirstReport before = firstReports.putIfAbsent(seq, new FirstReport(replica, state));
        if (before != null && !before.state.equals(state)) {
            findings.report(
                    Check.CHECKPOINTS,
                    "at " + seq + " replica " + before.replica + " has the state " + before.state + ", replica "
                            + replica + " has " + state);
        }
    }
}
