package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.StuckCall;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.DiskWatchdog;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Produces findings for replicas that are unreachable, halted or disconnected from each other. Not thread-safe. */
final class AvailabilityChecks {
    /** A replica with a single thread cannot report over the network that it is stuck. */
    static final String STUCK_HINT =
            "On one or two CPUs, a stuck service or a hung disk also blocks the replica's network."
                    + " To detect that, run pbft doctor on the replica's machine.";

    private static final int STACK_FRAMES_MAX = 12;

    private final List<Finding> findings = new ArrayList<>();

    private AvailabilityChecks() {}

    /** Returns findings for the replicas that do not respond or that have halted. */
    static List<Finding> checkReplicas(Members members, List<ProbeResult> probes) {
        AvailabilityChecks absences = new AvailabilityChecks();
        probes.forEach(each -> absences.checkReplica(each, probes, describeSuccessor(members, each, probes)));
        return absences.findings;
    }

    /** Returns findings for the replicas that wait for a service or a disk. They block the cluster if no quorum remains. */
    static List<Finding> checkStuckReplicas(Quorum quorum, List<ProbeResult> all) {
        List<ProbeResult> stuck = all.stream()
                .filter(probe -> probe.reportsStuck() || probe.reportsStalledDisk())
                .toList();
        boolean blocks = quorum.replicas() - stuck.size() < quorum.quorum();
        return stuck.stream()
                .map(probe -> probe.reportsStalledDisk() ? diskFinding(probe, blocks) : stuckFinding(probe, blocks))
                .toList();
    }

    private static Finding diskFinding(ProbeResult probe, boolean blocks) {
        return new Finding(
                blocks,
                Kind.DISK_STALLED.summary(probe.id()),
                "It reports that a write to its journal has been pending for "
                        + DiskWatchdog.reportedStall(Diagnosis.status(probe))
                                .orElseThrow()
                                .amount() + " s.",
                "Check the volume of its data directory and the kernel log (journalctl -k). The replica continues when"
                        + " the write completes, so keep the directory and do not rejoin.");
    }

    private static Finding stuckFinding(ProbeResult probe, boolean blocks) {
        StuckCall call = Objects.requireNonNull(Diagnosis.status(probe).stuck());
        return new Finding(
                blocks,
                Kind.SERVICE_STUCK.summary(probe.id()),
                "It reports that " + call.describe() + ". Stack: "
                        + call.stack().stream().limit(STACK_FRAMES_MAX).collect(Collectors.joining(" < ")),
                "If the call is only slow, wait. Otherwise stop that client, keep the data directories, and give the"
                        + " stack to the service's developers. A restart executes an ordered call again, and clients"
                        + " resend an unanswered query as an ordered call. If the replicas stay stuck, run pbft"
                        + " repair prepare. If a repair has already resumed the cluster, only restart this replica."
                        + " See \"Repair the cluster\" in the manual.");
    }

    /** Returns findings for missing connections between running replicas. */
    static List<Finding> checkConnections(Quorum quorum, List<ProbeResult> working) {
        AvailabilityChecks absences = new AvailabilityChecks();
        absences.reportMissingConnections(quorum, working);
        return absences.findings;
    }

    private void addFinding(Finding.Summary summary, String detail, String advice) {
        findings.add(new Finding(false, summary, detail, advice));
    }

    private void checkReplica(ProbeResult probe, List<ProbeResult> all, String successor) {
        if (probe.silent()) {
            addFinding(
                    Kind.STATUS_UNAVAILABLE.summary(probe.id()),
                    "Probed at " + probe.address() + ": " + probe.problem() + "." + successor,
                    "Check its load and retry. " + STUCK_HINT);
        } else if (probe.report() == null) {
            addFinding(
                    Kind.REPLICA_UNREACHABLE.summary(probe.id()),
                    "Probed at " + probe.address() + ": " + probe.problem() + "." + describeConnectedPeers(probe, all)
                            + successor,
                    unreachableRemedy(probe));
        } else if (Diagnosis.status(probe).halted() != null) {
            addFinding(
                    Kind.REPLICA_HALTED.summary(probe.id()),
                    (successor + " Reported cause: ").stripLeading()
                            + Diagnosis.status(probe).halted(),
                    "Fix the cause and restart the replica normally.");
        }
    }

    /** An idle cluster keeps a failed primary, because only a waiting request starts a view change. */
    private static String describeSuccessor(Members members, ProbeResult absent, List<ProbeResult> all) {
        Map<Long, List<Integer>> votersByView = all.stream()
                .filter(Diagnosis::isVoting)
                .collect(Collectors.groupingBy(
                        probe -> Diagnosis.status(probe).view(),
                        Collectors.mapping(ProbeResult::id, Collectors.toList())));
        return votersByView.entrySet().stream()
                .filter(view -> view.getValue().size() >= members.quorum().quorum()
                        && members.primary(view.getKey()) == absent.id())
                .flatMap(view -> IntStream.range(1, members.ids().size())
                        .mapToObj(later -> members.primary(view.getKey() + later))
                        .filter(view.getValue()::contains))
                .findFirst()
                .map(next -> " It is the primary. If it is down, replica " + next
                        + " takes over after a client's next write.")
                .orElse("");
    }

    /** A replica dials its peers with lower IDs, so it can be connected to them although its own address is unreachable. */
    private static String describeConnectedPeers(ProbeResult absent, List<ProbeResult> all) {
        List<Integer> peers = all.stream()
                .filter(peer -> peer.reportsRunning()
                        && Diagnosis.status(peer).connectedReplicas().contains(absent.id()))
                .map(ProbeResult::id)
                .toList();
        return peers.isEmpty() ? "" : " Replicas " + peers + " report a connection to it, so it may be running.";
    }

    /** Returns the remedy for an unreachable replica. */
    private static String unreachableRemedy(ProbeResult probe) {
        return switch (probe.problem()) {
            case ProbeResult.UNRESPONSIVE ->
                "On its machine, find the process on that port (ss -ltnp). If it is paused, resume it"
                        + " with kill -CONT PID. Otherwise check its disk, memory and CPU. " + STUCK_HINT;
            case ProbeResult.CONNECT_TIMED_OUT ->
                "Start its machine, or allow connections to " + probe.address()
                        + " in the firewall. The replica itself may be healthy.";
            case ProbeResult.NO_SUCH_HOST -> "Correct the name in DNS, or in /etc/hosts of this machine.";
            case ProbeResult.LOOKUP_TIMED_OUT ->
                "Check the name servers of that domain and of this machine, or add the name to /etc/hosts."
                        + " The replica itself may be healthy.";
            case ProbeResult.KEY_MISMATCH ->
                "Before you stop anything, check that --dir names the intended cluster, and compare its cluster.json"
                        + " with the one on the replica's machine. If they match, find the process on that port"
                        + " (ss -ltnp), and check its --dir, --id and --listen.";
            case ProbeResult.HANDSHAKE_ABORTED ->
                "On its machine, find the process on that port (ss -ltnp). If it is a proxy, check that the replica"
                        + " runs behind it. If it is the replica, retry. Move any other program to a different port.";
            case ProbeResult.CLOSED_BEFORE_ACCEPTED ->
                "Check the load of both machines and the network between them, and retry."
                        + " The replica itself may be healthy.";
            case ProbeResult.CLIENT_KEY_REJECTED ->
                "Check with pbft config that this client is not revoked and has its current key. Otherwise compare"
                        + " cluster.json with the one on the replica's machine, and restart it if that was wrong.";
            case ProbeResult.CONNECTION_REFUSED ->
                "If it is running, make it listen at " + probe.address() + ": check --listen, PBFT_LISTEN and the"
                        + " cluster.json of both machines. Otherwise read the end of its log, and start it on its"
                        + " machine with: pbft replica --dir D --id " + probe.id() + ". If it is not unpacked yet,"
                        + " add --pack with its pack." + Diagnosis.SERVICE_HINT;
            case ProbeResult.NOT_CONNECTED ->
                "It may be stopped, or the address, firewall or cluster.json of either replica may be incorrect."
                        + " To find the cause, run pbft doctor in a directory with a client key.";
            default ->
                "Check the network of this machine and its route to " + probe.address()
                        + ", and whether the replica's machine is running.";
        };
    }

    private static boolean lacksConnection(ProbeResult reporter, ProbeResult peer) {
        return reporter.id() != peer.id()
                && !Diagnosis.status(reporter).connectedReplicas().contains(peer.id());
    }

    /**
     * Reports each missing connection once, under the replica that lacks the most connections. That replica must report the
     * problem itself, unless f + 1 peers do.
     */
    private void reportMissingConnections(Quorum quorum, List<ProbeResult> working) {
        Map<Integer, Set<Integer>> broken = new TreeMap<>();
        for (ProbeResult probe : working) {
            List<Integer> reporters = working.stream()
                    .filter(other -> lacksConnection(other, probe))
                    .map(ProbeResult::id)
                    .toList();
            Set<Integer> peers = new TreeSet<>(reporters.size() >= quorum.weak() ? reporters : List.of());
            working.stream().filter(other -> lacksConnection(probe, other)).forEach(other -> peers.add(other.id()));
            if (!peers.isEmpty()) {
                broken.put(probe.id(), peers);
            }
        }
        while (!broken.isEmpty()) {
            int worst = Collections.max(
                    broken.keySet(),
                    Comparator.comparingInt((Integer id) ->
                                    broken.getOrDefault(id, Set.of()).size())
                            .thenComparing(Comparator.reverseOrder()));
            List<Integer> unreached = List.copyOf(broken.getOrDefault(worst, Set.of()));
            broken.remove(worst);
            unreached.forEach(
                    other -> broken.getOrDefault(other, new TreeSet<>()).remove(worst));
            broken.values().removeIf(Set::isEmpty);
            addFinding(
                    Kind.PEERS_UNREACHABLE.summary(worst, unreached),
                    "All of these replicas are reachable from here, but the connections between them are down.",
                    "Allow connections in both directions between its machine and: "
                            + working.stream()
                                    .filter(probe -> unreached.contains(probe.id()))
                                    .map(ProbeResult::address)
                                    .collect(Collectors.joining(", "))
                            + ". If a replica listens only on loopback, start it with --listen 0.0.0.0."
                            + " Also check these addresses in its cluster.json, and that no replica runs twice.");
        }
    }
}
