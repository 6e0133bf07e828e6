package io.pbft.replica.server.doctor;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A conclusion about a replica that f faulty replicas cannot bring about with false reports. A verdict only informs operators.
 *
 * @param witnesses the replicas whose reports support it
 * @param how the observations of the witnesses
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record Verdict(int replica, Kind kind, List<Integer> witnesses, String how) {
    /** The kinds of verdict. Their names are released output. */
    public enum Kind {
        /** This process has verified two conflicting messages that the replica signed. */
        PROVEN_FAULTY("is proven faulty"),
        /** f + 1 peers report a vote that differs from theirs. */
        DISAGREES("disagrees"),
        /** f + 1 peers lack its matching votes. */
        NOT_CONTRIBUTING("is not contributing");

        private final String text;

        Kind(String text) {
            this.text = text;
        }
    }

    public Verdict {
        witnesses = List.copyOf(witnesses);
    }

    /** Returns the verdict and its reason as sentences. */
    public String describe() {
        return "Replica " + replica + " " + kind.text + ". " + how;
    }

    /** Returns a verdict if a running replica has sent valid evidence against the replica. */
    static Optional<Verdict> fromEvidence(int replica, List<ProbeResult> running, Verifier verifier) {
        List<Integer> holders = new ArrayList<>();
        Optional<Equivocation> first = Optional.empty();
        for (ProbeResult probe : running) {
            Optional<Equivocation> proof = Optional.ofNullable(
                            Objects.requireNonNull(probe.report()).evidence().get(replica))
                    .flatMap(Verdict::decode)
                    .filter(each -> each.accused().equals(NodeId.replica(replica)) && each.verify(verifier));
            proof.ifPresent(valid -> holders.add(probe.id()));
            first = first.or(() -> proof);
        }
        return first.map(proof -> new Verdict(
                replica,
                Kind.PROVEN_FAULTY,
                holders,
                "It signed two conflicting " + proof.first().type().name().replace('_', '-') + " messages. Replicas "
                        + holders + " have the evidence, and its signatures are valid."));
    }

    private static Optional<Equivocation> decode(String base64) {
        try {
            return Optional.of(
                    Equivocation.decode(Bytes.wrap(Base64.getDecoder().decode(base64))));
        } catch (IllegalArgumentException | MalformedMessage e) {
            return Optional.empty();
        }
    }

    /** Returns a verdict if f + 1 replicas complain about the replica's votes, because one of them is correct. */
    static Optional<Verdict> fromComplaints(int replica, List<Complaint> complaints, Quorum quorum) {
        List<Complaint> aboutVotes = complaints.stream()
                .filter(each -> each.peer() == replica && each.kind() != Complaint.Kind.OTHER)
                .toList();
        List<Complaint> differences = aboutVotes.stream()
                .filter(each -> each.kind() != Complaint.Kind.MISSING_VOTE)
                .toList();
        if (differences.size() >= quorum.weak()) {
            return Optional.of(of(replica, Kind.DISAGREES, differences));
        }
        return aboutVotes.size() >= quorum.weak()
                ? Optional.of(of(replica, Kind.NOT_CONTRIBUTING, aboutVotes))
                : Optional.empty();
    }

    private static Verdict of(int replica, Kind kind, List<Complaint> complaints) {
        Map<String, List<Integer>> reporters = new LinkedHashMap<>();
        complaints.forEach(each -> reporters
                .computeIfAbsent(each.text(), text -> new ArrayList<>())
                .add(each.reporter()));
        return new Verdict(
                replica,
                kind,
                complaints.stream().map(Complaint::reporter).toList(),
                reporters.entrySet().stream()
                        .map(each -> (each.getValue().size() == 1
                                        ? "Replica " + each.getValue().get(0) + " reports that "
                                        : "Replicas " + each.getValue() + " report that ")
                                + each.getKey() + ".")
                        .collect(Collectors.joining(" ")));
    }
}
