package io.pbft.replica.server.doctor;

import io.pbft.protocol.MessageType;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import io.pbft.replica.votes.VoteReport.Observation;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * One replica's unverified report about a peer. Either of the two may be the cause, or the link between them.
 *
 * @param text describes the peer, and continues "replica I reports that". It contains no text that the reporter chose
 */
record Complaint(int reporter, int peer, Kind kind, String text) {
    /** The kinds, from the most to the least serious. */
    enum Kind {
        EVIDENCE,
        DIFFERENT_VOTE,
        MISSING_VOTE,
        OTHER
    }

    /** Returns the most serious complaint of each running replica about each of these peers. */
    static List<Complaint> of(List<ProbeResult> running, List<Integer> peers) {
        List<Complaint> complaints = new ArrayList<>();
        for (ProbeResult probe : running) {
            for (int peer : peers) {
                if (peer != probe.id()) {
                    all(probe, peer).stream().findFirst().ifPresent(complaints::add);
                }
            }
        }
        return complaints;
    }

    private static List<Complaint> all(ProbeResult probe, int peer) {
        HealthReport report = Objects.requireNonNull(probe.report());
        List<Complaint> found = new ArrayList<>();
        if (report.liars().contains(peer)) {
            String text = "it signed conflicting messages. The proof cannot be verified here, so check it with"
                    + " pbft verify, and move it out of the evidence directory once it is outdated";
            found.add(new Complaint(probe.id(), peer, Kind.EVIDENCE, text));
        }
        String different = observations(report, peer, VoteReport.Result.DIFFERED).stream()
                .map(each -> each.type() + " at sequence number " + each.seq())
                .collect(Collectors.joining(" and "));
        if (!different.isEmpty()) {
            found.add(new Complaint(probe.id(), peer, Kind.DIFFERENT_VOTE, "it sent a different " + different));
        }
        List<MessageType> missing = observations(report, peer, VoteReport.Result.MISSING).stream()
                .map(Observation::type)
                .toList();
        if (!missing.isEmpty()) {
            String types = missing.stream().map(MessageType::name).collect(Collectors.joining(", "));
            found.add(new Complaint(probe.id(), peer, Kind.MISSING_VOTE, "its votes are missing (" + types + ")"));
        }
        if (probe.concerns(Concern.Kind.STATE_DIFFERS).stream().anyMatch(concern -> concern.replica() == peer)) {
            found.add(new Complaint(probe.id(), peer, Kind.OTHER, "it has a different state"));
        }
        if (!report.status().connectedReplicas().contains(peer)) {
            found.add(new Complaint(probe.id(), peer, Kind.OTHER, "it is not connected"));
        }
        return found;
    }

    private static List<Observation> observations(HealthReport report, int peer, VoteReport.Result result) {
        List<Observation> all =
                report.votes() == null ? List.of() : report.votes().observations();
        return all.stream()
                .filter(each -> each.peer() == peer && each.result() == result)
                .limit(VoteReport.TYPES.size())
                .toList();
    }
}
