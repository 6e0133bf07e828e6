package io.pbft.replica.server.doctor;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.config.Greeting;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.net.MessageCounters;
import io.pbft.replica.server.status.AbuseReport;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Produces findings from what replicas report about other nodes: configuration mismatches, slow
 * primaries, invalid signatures and flooding. Not thread-safe.
 */
final class PeerReportChecks {
    /** Rejection reasons that a correct replica cannot cause, regardless of its version and era. */
    private static final Set<String> BYZANTINE_REJECTIONS = Stream.of(
                    Rejection.BAD_SIGNATURE,
                    Rejection.NOT_BY_PRIMARY,
                    Rejection.PREPARE_BY_PRIMARY,
                    Rejection.WRONG_COUNT,
                    Rejection.NOT_ASCENDING,
                    Rejection.VOTE_MISMATCH,
                    Rejection.DUPLICATE_REQUEST,
                    Rejection.DIGEST_MISMATCH)
            .map(Rejection::name)
            .collect(Collectors.toUnmodifiableSet());

    /** The prefix of client names. */
    private static final String CLIENT_PREFIX = "client-";

    private final Quorum quorum;
    private final Members members;
    private final boolean hasCharter;
    private final List<ProbeResult> runningReplicas;
    private final List<Finding> findings = new ArrayList<>();

    private PeerReportChecks(ClusterConfig cluster, List<ProbeResult> runningReplicas) {
        this.quorum = cluster.quorum();
        this.hasCharter = cluster.charter().exists();
        this.members = cluster.era().members();
        this.runningReplicas = runningReplicas;
    }

    /** Returns the findings that follow from the reports of the running replicas. */
    static List<Finding> of(ClusterConfig cluster, List<ProbeResult> working) {
        PeerReportChecks accusations = new PeerReportChecks(cluster, working);
        accusations.checkConfigurations();
        accusations.checkInvalidMessages();
        accusations.checkSlowPrimaries();
        accusations.checkClientSignatures();
        accusations.checkAbusiveClients();
        accusations.checkUnauthenticatedPeers();
        return accusations.findings;
    }

    private void addFinding(Finding.Summary description, String detail, String advice) {
        findings.add(new Finding(false, description, detail, advice));
    }

    /** Two replicas that differ report each other, so blame only a replica that f + 1 peers report. */
    private void checkConfigurations() {
        Map<Integer, List<String>> differences = new TreeMap<>();
        Map<Integer, Integer> namedBy = new TreeMap<>();
        for (ProbeResult probe : runningReplicas) {
            Diagnosis.status(probe).otherConfigurations().forEach((other, description) -> {
                differences.putIfAbsent(other, description);
                namedBy.merge(other, 1, Integer::sum);
            });
        }
        differences.forEach((other, description) -> {
            if (namedBy.getOrDefault(other, 0) < quorum.weak()) {
                return;
            }
            String evidence = "Its peers report a difference, which one of them describes as: "
                    + String.join("; ", description) + ".";
            if (Greeting.areServiceDifferences(description)) {
                addFinding(
                        Kind.SERVICE_MISMATCH.summary(other),
                        evidence,
                        "Install the same build on all machines, one at a time.");
            } else {
                addFinding(
                        Kind.CONFIG_MISMATCH.summary(other),
                        evidence,
                        "Stop it, copy cluster.json from a peer, and restart it.");
            }
        });
    }

    private void checkInvalidMessages() {

        Map<Integer, List<Integer>> refusedBy = new TreeMap<>();
        Map<Integer, Set<String>> reasons = new TreeMap<>();
        for (ProbeResult probe : runningReplicas) {
            for (int other : members.ids()) {
                Set<String> byzantineReasons = new TreeSet<>(Diagnosis.status(probe)
                        .refused()
                        .getOrDefault(NodeId.replica(other).toString(), Map.of())
                        .keySet());
                byzantineReasons.retainAll(BYZANTINE_REJECTIONS);
                if (!byzantineReasons.isEmpty()) {
                    refusedBy
                            .computeIfAbsent(other, suspect -> new ArrayList<>())
                            .add(probe.id());
                    reasons.computeIfAbsent(other, suspect -> new TreeSet<>()).addAll(byzantineReasons);
                }
            }
        }
        refusedBy.forEach((suspect, refusing) -> {
            if (refusing.size() >= quorum.weak()) {
                addFinding(
                        Kind.INVALID_MESSAGES.summary(suspect),
                        "Replicas " + refusing + " have rejected its messages since they started: "
                                + String.join(", ", reasons.getOrDefault(suspect, Set.of())) + ".",
                        "Restart it with the same version and cluster.json as its peers. The finding remains until"
                                + " those peers restart. If their metric pbft_messages_refused_total keeps growing,"
                                + " its memory may be faulty or its machine compromised, so replace it.");
            }
        });
    }

    private void checkSlowPrimaries() {
        Map<Integer, Set<Integer>> namedBy = new TreeMap<>();
        for (ProbeResult probe : runningReplicas) {
            Diagnosis.status(probe).concerns().stream()
                    .filter(concern -> concern.kind() == Concern.Kind.SLOW)
                    .forEach(concern -> namedBy.computeIfAbsent(concern.replica(), slow -> new TreeSet<>())
                            .add(probe.id()));
        }
        namedBy.forEach((slow, naming) -> {
            if (naming.size() >= quorum.weak()) {
                addFinding(
                        Kind.SLOW_PRIMARY.summary(slow),
                        "Replicas " + naming + " were idle while they waited for its PRE-PREPAREs.",
                        "Check its CPU, disk and network load. If these are normal, it may have delayed"
                                + " PRE-PREPAREs deliberately.");
            }
        });
    }

    /** Such requests cost the replicas little and achieve nothing, but they suggest that a client key has leaked. */
    private void checkClientSignatures() {
        checkClientRejections(
                Rejection.BAD_SIGNATURE.name(),
                Kind.CLIENT_BAD_SIGNATURES,
                "They block the client for 100 ms after each one.");
        checkClientRejections(
                MessageCounters.CLIENT_EQUIVOCATION,
                Kind.CLIENT_EQUIVOCATION,
                "While this continues, each replica limits the client to 40 messages per second.");
    }

    private void checkClientRejections(String reason, Kind kind, String consequence) {
        Map<String, List<Integer>> refusedBy = new TreeMap<>();
        for (ProbeResult probe : runningReplicas) {
            Diagnosis.status(probe).refused().forEach((sender, reasons) -> {
                if (sender.startsWith(CLIENT_PREFIX) && reasons.containsKey(reason)) {
                    refusedBy
                            .computeIfAbsent(sender.substring(CLIENT_PREFIX.length()), client -> new ArrayList<>())
                            .add(probe.id());
                }
            });
        }
        refusedBy.forEach((client, refusing) -> {
            if (refusing.size() >= quorum.weak()) {
                addFinding(
                        kind.summary(client),
                        "Replicas " + refusing + " have rejected such requests since they started. " + consequence,
                        clientRemedy(client));
            }
        });
    }

    private String clientRemedy(String client) {
        return "Find the program that uses the key in client-" + client
                + ". If you do not recognize it, run: pbft client revoke --dir D " + client
                + (hasCharter ? " --propose FILE" : "");
    }

    private void checkAbusiveClients() {
        checkClientAbuse(AbuseReport::expensive, Kind.CLIENT_EXPENSIVE, "spent seconds on its calls in one batch");
        checkClientAbuse(AbuseReport::greedy, Kind.CLIENT_THROTTLED, "paused reading from it to protect other clients");
        checkClientAbuse(
                AbuseReport::deaf,
                Kind.CLIENT_NOT_READING,
                "had a backlog of replies that it did not" + " read for several seconds");
    }

    private void checkClientAbuse(Function<AbuseReport, List<Integer>> clients, Kind kind, String description) {
        Map<Integer, List<Integer>> namedBy = new TreeMap<>();
        for (ProbeResult probe : runningReplicas) {
            for (int client : clients.apply(abuseReport(probe))) {
                namedBy.computeIfAbsent(client, first -> new ArrayList<>()).add(probe.id());
            }
        }
        // A correct replica that pauses blames the running call, so its report and a false one must not suffice.
        int reportsMin = kind == Kind.CLIENT_EXPENSIVE ? quorum.quorum() : quorum.weak();
        namedBy.forEach((client, naming) -> {
            if (naming.size() >= reportsMin) {
                addFinding(
                        kind.summary(client),
                        "In the last minute, replicas " + naming + " " + description + ".",
                        clientRemedy(client.toString()));
            }
        });
    }

    /** Unauthenticated peers may target a single replica, so one report is sufficient. */
    private void checkUnauthenticatedPeers() {
        List<ProbeResult> crowded = runningReplicas.stream()
                .filter(probe -> !abuseReport(probe).strangers().isEmpty())
                .toList();
        if (!crowded.isEmpty()) {
            addFinding(
                    Kind.HANDSHAKE_SLOTS_EXHAUSTED.summary(
                            crowded.stream().map(ProbeResult::id).toList()),
                    "In the last minute, new connections were rejected because unfinished TLS"
                            + " handshakes occupied the slots: "
                            + crowded.stream()
                                    .map(probe -> "replica " + probe.id() + " reports "
                                            + String.join(
                                                    ", ", abuseReport(probe).strangers()))
                                    .collect(Collectors.joining("; "))
                            + ".",
                    "Configure a firewall to allow only replicas and clients. If these addresses are"
                            + " yours, check their keys and load.");
        }
    }

    private static AbuseReport abuseReport(ProbeResult probe) {
        return probe.report() == null ? AbuseReport.NONE : probe.report().nuisances();
    }
}
