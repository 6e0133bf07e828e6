package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Turns the verdicts about replicas into findings. Stateless and thread-safe. */
final class MarginChecks {
    private MarginChecks() {}

    /** @param statesDiffer whether a divergence is reported, in which case every replica disagrees with some peers */
    static List<Finding> of(Quorum quorum, Margin margin, List<ProbeResult> running, boolean statesDiffer) {
        return margin.verdicts().stream()
                .flatMap(verdict -> equivocation(quorum, verdict, running)
                        .or(() -> statesDiffer ? Optional.empty() : Optional.of(finding(verdict)))
                        .stream())
                .toList();
    }

    /** Evidence cannot be verified here if it is too large for a status or from an earlier era. */
    private static Optional<Finding> equivocation(Quorum quorum, Verdict verdict, List<ProbeResult> running) {
        boolean isProven = verdict.kind() == Verdict.Kind.PROVEN_FAULTY;
        List<Integer> holders = isProven
                ? verdict.witnesses()
                : running.stream()
                        .filter(probe ->
                                Objects.requireNonNull(probe.report()).liars().contains(verdict.replica()))
                        .map(ProbeResult::id)
                        .toList();
        if (!isProven && holders.size() < quorum.weak()) {
            return Optional.empty();
        }
        return Optional.of(new Finding(
                false,
                Kind.EQUIVOCATION.summary(verdict.replica()),
                isProven
                        ? "It is proven faulty. " + verdict.how()
                        : "Replicas " + holders + " report evidence, which could not be verified here.",
                "Check the proof with: pbft verify --config D/cluster.json D/replica-" + holders.get(0)
                        + "/evidence/FILE. If it is valid, treat the machine as compromised and run"
                        + " pbft member replace. The replacement clears this finding."));
    }

    private static Finding finding(Verdict verdict) {
        return verdict.kind() == Verdict.Kind.DISAGREES
                ? new Finding(
                        false,
                        Kind.REPLICA_DISAGREES.summary(verdict.replica()),
                        verdict.how(),
                        "This does not prove that it is faulty. A service that is not deterministic has the same"
                                + " effect, and will stop the cluster if more replicas differ. To see the operation"
                                + " behind an OUTCOME, run pbft doctor on a replica's machine as the replica's user."
                                + " Compare the replica's jars, JDK and settings with those of its peers. The finding"
                                + " clears ten minutes after the last different vote.")
                : new Finding(
                        false,
                        Kind.REPLICA_NOT_CONTRIBUTING.summary(verdict.replica()),
                        verdict.how(),
                        "This does not prove that it is faulty. Check its log, its load and its connections. A faulty"
                                + " primary can also exclude it. The finding clears when its peers receive its next"
                                + " matching votes. If its signatures were invalid, restart it first.");
    }
}
