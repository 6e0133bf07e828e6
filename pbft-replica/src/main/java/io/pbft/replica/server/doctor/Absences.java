package io.pbft.replica.server.doctor;

import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Produces findings for replicas that are unreachable, halted or disconnected from each other. Not thread-safe. */
final class Absences {
    private final List<Finding> findings = new ArrayList<>();

    private Absences() {}

    /** Returns findings for the replicas that do not respond or that have halted. */
    static List<Finding> of(List<ProbeResult> seen) {
        Absences absences = new Absences();
        seen.forEach(absences::away);
        return absences.findings;
    }

    /** Returns findings for missing connections between running replicas. */
    static List<Finding> between(List<ProbeResult> working) {
        Absences absences = new Absences();
        absences.connections(working);
        return absences.findings;
    }

    private void add(Finding.Summary what, String how, String todo) {
        findings.add(new Finding(false, what, how, todo));
    }

    private void away(ProbeResult seen) {
        if (seen.silent()) {
            add(
                    Kind.STATUS_UNAVAILABLE.about(seen.id()),
                    "Asked at " + seen.address() + ": " + seen.problem() + ".",
                    "If it runs version 0.1.0, upgrade it; otherwise try again, and look at its load.");
        } else if (seen.news() == null) {
            add(
                    Kind.REPLICA_UNREACHABLE.about(seen.id()),
                    "Asked at " + seen.address() + ": " + seen.problem() + ".",
                    comeBack(seen));
        } else if (Diagnosis.status(seen).halted() != null) {
            add(
                    Kind.REPLICA_HALTED.about(seen.id()),
                    "It says: " + Diagnosis.status(seen).halted(),
                    "Correct what it names, then start it again as usual.");
        }
    }

    /** Returns the remedy for an unreachable replica. */
    private static String comeBack(ProbeResult seen) {
        return switch (seen.problem()) {
            case ProbeResult.HELD_UP ->
                "See on its machine who listens there (ss -ltnp) and what blocks it: kill -CONT PID resumes a paused"
                        + " process; otherwise give it memory and processor time.";
            case ProbeResult.NO_MACHINE ->
                "Start its machine, or let connections to " + seen.address()
                        + " through; the replica itself may be well.";
            case ProbeResult.NO_SUCH_HOST -> "Correct the name in DNS, or in /etc/hosts of this machine.";
            case ProbeResult.OTHER_KEY, ProbeResult.NO_REPLICA ->
                "If another program has " + seen.address()
                        + ", stop that one: replica " + seen.id()
                        + " cannot listen there. If it is the replica, it has the"
                        + " folder or the cluster.json of another cluster: copy the right ones there, and restart it.";
            case ProbeResult.STRANGER ->
                "Check with pbft config that this client is not revoked and has its current key. Otherwise compare"
                        + " cluster.json with the one on the replica's machine, and restart it if that was wrong.";
            default ->
                "Look at its machine and at the last lines of its log; start it with: pbft replica --dir D --id "
                        + seen.id();
        };
    }

    /** Reports each missing connection once, under the replica that lacks the most connections. */
    private void connections(List<ProbeResult> working) {
        Map<Integer, Set<Integer>> broken = new TreeMap<>();
        for (ProbeResult one : working) {
            for (ProbeResult other : working) {
                if (one.id() != other.id()
                        && !Diagnosis.status(one).connectedReplicas().contains(other.id())) {
                    broken.computeIfAbsent(one.id(), id -> new TreeSet<>()).add(other.id());
                    broken.computeIfAbsent(other.id(), id -> new TreeSet<>()).add(one.id());
                }
            }
        }
        while (!broken.isEmpty()) {
            int worst = Collections.max(
                    broken.keySet(),
                    Comparator.comparing((Integer id) ->
                                    broken.getOrDefault(id, Set.of()).size())
                            .thenComparing(Comparator.reverseOrder()));
            List<Integer> unreached = List.copyOf(broken.getOrDefault(worst, Set.of()));
            broken.remove(worst);
            broken.values().forEach(others -> others.remove(worst));
            broken.values().removeIf(Set::isEmpty);
            add(
                    Kind.PEERS_UNREACHABLE.about(worst, unreached),
                    "All of them answer here, and it has no connection with those.",
                    "From its machine these must be open, and its own from theirs: "
                            + working.stream()
                                    .filter(seen -> unreached.contains(seen.id()))
                                    .map(ProbeResult::address)
                                    .collect(Collectors.joining(", "))
                            + ". Where one listens only for its own machine, start it with --listen 0.0.0.0.");
        }
    }
}
