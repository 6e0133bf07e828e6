package io.pbft.replica.server.doctor;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Verifier;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The number of further replicas that the cluster can lose, as a pure function of one round of probes. It is the size
 * of the largest group of voting replicas without a verdict in which no replica complains about a different one, minus
 * a quorum. A replica's report about itself can only remove it from that group. See spec/diagnosis.md.
 *
 * @param spare the margin, or -1 if no such group is a quorum
 * @param voters the voting replicas without a verdict
 * @param doubts the doubted links between those replicas
 * @param unobserved the voters whose due COMMITs some other voter has not observed. They still count towards the margin
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record Margin(
        int spare, List<Integer> voters, List<Verdict> verdicts, List<Doubt> doubts, List<Integer> unobserved) {
    /** A complaint of a single replica. It blames neither end of the link, and only lowers the margin. */
    @JsonIgnoreProperties(ignoreUnknown = true)
    public record Doubt(int reporter, int peer, String how) {
        public String describe() {
            return "The link between replicas " + reporter + " and " + peer + " is in doubt. " + how;
        }
    }

    public Margin {
        voters = List.copyOf(voters);
        verdicts = List.copyOf(verdicts);
        doubts = List.copyOf(doubts);
        unobserved = List.copyOf(unobserved);
    }

    /** Computes the margin, and verifies the reported evidence with {@code scheme}. */
    public static Margin of(ClusterConfig cluster, List<ProbeResult> probes, SignatureScheme scheme) {
        List<ProbeResult> running = Diagnosis.running(probes);
        List<Integer> members = cluster.era().members().ids();
        List<Complaint> complaints = Complaint.of(running, members);
        Verifier verifier = new Verifier(cluster, scheme, 0);

        List<Verdict> verdicts = new ArrayList<>();
        List<ProbeResult> voters = new ArrayList<>();
        for (ProbeResult probe : probes) {

            // A replica that is known to be down or recovering is not expected to vote.
            boolean shouldVote =
                    Diagnosis.isAbleToVote(probe) && Diagnosis.status(probe).transfer() == null;
            Optional<Verdict> verdict = Verdict.fromEvidence(probe.id(), running, verifier)
                    .or(() -> Verdict.fromComplaints(probe.id(), complaints, cluster.quorum()))
                    .filter(found -> shouldVote || found.kind() != Verdict.Kind.NOT_CONTRIBUTING);
            verdict.ifPresent(verdicts::add);
            if (shouldVote && Diagnosis.isVoting(probe) && verdict.isEmpty() && members.contains(probe.id())) {
                voters.add(probe);
            }
        }
        List<Integer> ids = voters.stream().map(ProbeResult::id).toList();
        List<Doubt> doubts = complaints.stream()
                .filter(each -> ids.contains(each.reporter()) && ids.contains(each.peer()))
                .map(each -> new Doubt(
                        each.reporter(),
                        each.peer(),
                        "About replica " + each.peer() + ", replica " + each.reporter() + " reports that " + each.text()
                                + "."))
                .toList();
        List<Integer> unobserved = ids.stream()
                .filter(id -> voters.stream().anyMatch(probe -> probe.id() != id && lacksDueCommit(probe, id)))
                .toList();
        int spare = largestGroup(ids, doubts, cluster.quorum().quorum()).size()
                - cluster.quorum().quorum();
        return new Margin(Math.max(-1, spare), ids, verdicts, doubts, unobserved);
    }

    private static boolean lacksDueCommit(ProbeResult reporter, int peer) {
        VoteReport votes = Objects.requireNonNull(reporter.report()).votes();
        return votes == null
                || (!votes.idlePeers().contains(peer)
                        && votes.observations().stream()
                                .noneMatch(each -> each.peer() == peer && each.type() == MessageType.COMMIT));
    }

    /**
     * Returns the largest subset without a doubted link, or an empty list if it has fewer than {@code sizeMin}
     * replicas. One end of each doubt must be left out, so the search has at most 2^(n - sizeMin + 1) leaves, which is
     * 2,048 for 31 replicas.
     */
    static List<Integer> largestGroup(List<Integer> replicas, List<Doubt> doubts, int sizeMin) {
        if (replicas.size() < sizeMin) {
            return List.of();
        }
        if (doubts.isEmpty()) {
            return replicas;
        }
        List<Integer> best = List.of();
        for (int leftOut : List.of(doubts.get(0).reporter(), doubts.get(0).peer())) {
            List<Integer> group = largestGroup(
                    replicas.stream().filter(id -> id != leftOut).toList(),
                    doubts.stream()
                            .filter(doubt -> doubt.reporter() != leftOut && doubt.peer() != leftOut)
                            .toList(),
                    Math.max(sizeMin, best.size() + 1));
            best = group.isEmpty() ? best : group;
        }
        return best;
    }

    /** Describes the doubts and the missing observations, neither of which is a finding. */
    @JsonProperty(access = JsonProperty.Access.READ_ONLY)
    public List<String> notes() {
        Stream<String> missing = unobserved.isEmpty() || !doubts.isEmpty()
                ? Stream.empty()
                : Stream.of("Not all peers report a COMMIT from " + Diagnosis.nameReplicas(unobserved)
                        + ". To test the votes, run pbft ok-to-stop.");
        return Stream.concat(doubts.stream().map(Doubt::describe), missing).toList();
    }
}
