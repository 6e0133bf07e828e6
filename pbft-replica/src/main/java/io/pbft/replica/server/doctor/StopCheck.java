package io.pbft.replica.server.doctor;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.replica.server.doctor.Margin.Doubt;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The answer to whether the cluster would continue if some replicas stopped now. See spec/diagnosis.md.
 *
 * @param reasons why the answer is not yes
 * @param notObserved the messages that a yes does not cover
 * @param mayChange whether observing more votes could change the answer
 */
public record StopCheck(Answer answer, List<String> reasons, List<String> notObserved, boolean mayChange) {
    /** The possible answers. */
    public enum Answer {
        /** A quorum remains whose members have received each other's votes since the check started. */
        YES,
        /** Fewer than a quorum of voting replicas without a verdict remain. */
        NO,
        /** Enough replicas remain, but a doubt or a missing observation prevents a yes. */
        UNKNOWN
    }

    /** Returns the lowest sequence number whose votes count as recent, from probes at the start of the check. */
    public static long firstRecentSeq(ClusterConfig cluster, List<ProbeResult> probes) {
        return Diagnosis.executedByCorrectReplica(cluster.quorum(), Diagnosis.running(probes)) + 1;
    }

    /**
     * Answers from one round of probes and its margin.
     *
     * @param fromSeq the result of {@link #firstRecentSeq}
     */
    public static StopCheck of(
            ClusterConfig cluster,
            List<ProbeResult> probes,
            Margin margin,
            Collection<Integer> stopping,
            long fromSeq) {
        int quorum = cluster.quorum().quorum();
        List<ProbeResult> others =
                probes.stream().filter(probe -> !stopping.contains(probe.id())).toList();
        List<ProbeResult> voters = others.stream()
                .filter(probe -> margin.voters().contains(probe.id()))
                .toList();
        if (DivergenceChecks.isReported(cluster.quorum(), Diagnosis.running(probes))) {
            return notYes(
                    Answer.NO, List.of(Finding.Kind.STATES_DIFFER.summary().text()), true);
        }
        if (voters.size() < quorum) {
            return tooFewVoters(quorum, others, margin);
        }
        List<Integer> ids = voters.stream().map(ProbeResult::id).toList();
        List<Doubt> doubts = margin.doubts().stream()
                .filter(doubt -> ids.contains(doubt.reporter()) && ids.contains(doubt.peer()))
                .toList();
        List<Doubt> gaps =
                voters.stream().flatMap(probe -> gaps(probe, ids, fromSeq)).toList();
        List<Integer> group = Margin.largestGroup(
                ids, Stream.concat(doubts.stream(), gaps.stream()).toList(), quorum);
        if (group.isEmpty()) {
            return notYes(
                    Answer.UNKNOWN,
                    Stream.concat(
                                    doubts.stream().map(Doubt::describe),
                                    gaps.stream().map(Doubt::how))
                            .distinct()
                            .toList(),
                    true);
        }
        return new StopCheck(Answer.YES, List.of(), notObserved(voters, group, fromSeq), false);
    }

    private static StopCheck notYes(Answer answer, List<String> reasons, boolean mayChange) {
        return new StopCheck(answer, reasons, List.of(), mayChange);
    }

    /** A replica that does not respond to this machine may still vote, unless its peers have lost it too. */
    private static StopCheck tooFewVoters(int quorum, List<ProbeResult> others, Margin margin) {
        List<String> reasons = new ArrayList<>();
        int possible = 0;
        for (ProbeResult probe : others) {
            List<Verdict> verdicts = margin.verdicts().stream()
                    .filter(verdict -> verdict.replica() == probe.id())
                    .toList();
            if (margin.voters().contains(probe.id())) {
                possible++;
            } else if (!verdicts.isEmpty()) {
                reasons.add(verdicts.get(0).describe());
            } else if (probe.report() == null) {
                reasons.add("Replica " + probe.id() + " does not respond: " + probe.problem() + ".");
                possible += mayBeVoting(probe, others) ? 1 : 0;
            } else {
                reasons.add("Replica " + probe.id() + " reports that it is not voting.");
            }
        }
        reasons.add(
                0,
                "A quorum needs " + quorum + " replicas, and only "
                        + others.stream()
                                .filter(probe -> margin.voters().contains(probe.id()))
                                .count()
                        + " of the remaining replicas are known to vote.");
        return notYes(possible >= quorum ? Answer.UNKNOWN : Answer.NO, reasons, others.size() >= quorum);
    }

    private static boolean mayBeVoting(ProbeResult absent, List<ProbeResult> others) {
        List<ProbeResult> running = Diagnosis.running(others);
        return absent.silent()
                || running.isEmpty()
                || running.stream()
                        .anyMatch(probe ->
                                Diagnosis.status(probe).connectedReplicas().contains(absent.id()));
    }

    /** Returns the links on which a replica has not yet seen all recent votes. */
    private static Stream<Doubt> gaps(ProbeResult probe, List<Integer> peers, long fromSeq) {
        HealthReport report = Objects.requireNonNull(probe.report());
        VoteReport votes = report.votes();
        List<Integer> others = peers.stream().filter(peer -> peer != probe.id()).toList();
        // Only the execution of a batch reveals whether it needs OUTCOMEs.
        if (votes == null || report.status().lastExecuted() < fromSeq) {
            String reason =
                    votes == null ? " reports no observations." : " has executed no batch since this check started.";
            return others.stream().map(peer -> new Doubt(probe.id(), peer, "Replica " + probe.id() + reason));
        }
        List<Integer> unseen = others.stream()
                .filter(peer -> !votes.hasMatch(peer, MessageType.PREPARE, fromSeq)
                        || !votes.hasMatch(peer, MessageType.COMMIT, fromSeq)
                        || (votes.chainedSeq() >= fromSeq && !votes.hasMatch(peer, MessageType.OUTCOME, fromSeq)))
                .toList();
        String reason = "Replica " + probe.id() + " has not seen all recent votes of replicas " + unseen + ".";
        return unseen.stream().map(peer -> new Doubt(probe.id(), peer, reason));
    }

    /** Lists a type of vote unless it matched on every link of the group during this check. */
    private static List<String> notObserved(List<ProbeResult> voters, List<Integer> group, long fromSeq) {
        List<ProbeResult> members =
                voters.stream().filter(probe -> group.contains(probe.id())).toList();
        List<String> result = new ArrayList<>();
        VoteReport.TYPES.stream()
                .filter(type -> !members.stream().allMatch(probe -> hasMatches(probe, group, type, fromSeq)))
                .forEach(type -> result.add(type + " votes"));
        result.addAll(List.of("a view change", "a state transfer", "replies to clients"));
        if (!members.stream().allMatch(StopCheck::hasVerifiedMatches)) {
            result.add("the signatures of votes that arrived after a quorum");
        }
        return List.copyOf(result);
    }

    private static boolean hasMatches(ProbeResult probe, List<Integer> peers, MessageType type, long fromSeq) {
        VoteReport votes = Objects.requireNonNull(probe.report()).votes();
        return votes != null
                && peers.stream().allMatch(peer -> peer == probe.id() || votes.hasMatch(peer, type, fromSeq));
    }

    private static boolean hasVerifiedMatches(ProbeResult probe) {
        VoteReport votes = Objects.requireNonNull(probe.report()).votes();
        return votes != null && votes.verified();
    }
}
