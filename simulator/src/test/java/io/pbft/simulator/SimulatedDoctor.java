package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.Config;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.doctor.StopCheck;
import io.pbft.replica.server.doctor.Verdict;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.LocalStatus;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import io.pbft.replica.votes.VoteReport.Observation;
import io.pbft.simulator.node.Diagnostics;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Runs the real diagnosis on the replicas of a simulation at fixed intervals, and checks every result. It neither sends
 * messages nor draws random numbers of the run, so the run is the same as without it. It does not cover changes of
 * members or keys, the transport of a status, or connections that a partition breaks.
 */
final class SimulatedDoctor implements Simulation.Operator {
    static final long INTERVAL_MICROS = 200_000;

    private static final Pattern BAN = Pattern.compile("(?i)do not (stop or )?restart");
    private static final Pattern REQUEST = Pattern.compile("(?i)restart (it|them|th(e|is) replica)");

    /** The ways in which a faulty replica can report. */
    enum Reporting {
        TRUTHFULLY,
        /** Claims that all votes match. */
        FLATTERING,
        /** Accuses random peers of everything, with forged evidence. */
        ACCUSING
    }

    final List<ClusterHealth> history = new ArrayList<>();
    World world;
    List<ReplicaNode> replicas;
    ReplicaProcesses processes;

    private ClusterConfig cluster;
    private final Reporting reporting;
    private final Set<Integer> liars;
    private final Random random;
    private final Consumer<SimulatedDoctor> afterRound;

    SimulatedDoctor(SimOptions options, Reporting reporting, Set<Integer> liars, Consumer<SimulatedDoctor> afterRound) {
        this.reporting = reporting;
        this.liars = liars;
        this.random = new Random(options.seed());
        this.afterRound = afterRound;
    }

    static SimOptions options(String line) {
        return SimOptions.parse(List.of(line.trim().split(" +")));
    }

    @Override
    public void attach(World world, List<ReplicaNode> replicas, ReplicaProcesses processes) {
        this.world = world;
        this.cluster = world.firstConfig();
        this.replicas = replicas;
        this.processes = processes;
        world.eventQueue().scheduleAfter(INTERVAL_MICROS, this::round);
    }

    /** Continues a finished run without clients. */
    void idle(long micros) {
        long end = world.now() + micros;
        while (world.eventQueue().nextEventMicros() <= end) {
            world.eventQueue().runNextEvent();
        }
    }

    ClusterHealth latest() {
        return history.get(history.size() - 1);
    }

    private void round() {
        List<ProbeResult> probes = replicas.subList(0, world.options().replicas()).stream()
                .map(this::probe)
                .toList();
        history.add(ClusterHealth.of(-1, cluster(), probes, world.scheme()));
        checkNoCorrectReplicaIsCalledFaulty(latest(), liars);
        checkAdviceOnRestartsIsConsistent(latest().findings());
        afterRound.accept(this);
        world.eventQueue().scheduleAfter(INTERVAL_MICROS, this::round);
    }

    ClusterConfig cluster() {

        ReplicaNode correct =
                replicas.stream().filter(ReplicaNode::isCorrect).findFirst().orElseThrow();
        Config current = correct.config();
        if (current.era().number() > cluster.era().number()) {
            cluster = new ClusterConfig(
                    cluster.clusterId(),
                    cluster.replicas(),
                    cluster.clients(),
                    current.parameters(),
                    cluster.administrators(),
                    current.era());
        }
        return cluster;
    }

    StopCheck.Answer mayStop(List<Integer> stopping, long fromSeq) {
        return StopCheck.of(cluster(), latest().replicas(), latest().margin(), stopping, fromSeq)
                .answer();
    }

    static void checkNoCorrectReplicaIsCalledFaulty(ClusterHealth health, Set<Integer> faulty) {
        for (Verdict verdict : health.margin().verdicts()) {
            if (verdict.kind() == Verdict.Kind.PROVEN_FAULTY) {
                assertThat(faulty).as(verdict.describe()).contains(verdict.replica());
            } else {
                assertThat(verdict.witnesses()).as(verdict.describe()).anyMatch(id -> !faulty.contains(id));
            }
        }
        for (Finding finding : health.findings()) {
            if (List.of("EQUIVOCATION", "INVALID_MESSAGES").contains(finding.code())) {
                assertThat(faulty)
                        .as("%s", finding)
                        .anyMatch(id -> finding.what().startsWith("Replica " + id + " "));
            }
        }
    }

    static void checkAdviceOnRestartsIsConsistent(List<Finding> findings) {
        if (findings.stream().anyMatch(finding -> BAN.matcher(finding.todo()).find())) {
            assertThat(findings)
                    .filteredOn(finding -> !BAN.matcher(finding.todo()).find()
                            && REQUEST.matcher(finding.todo()).find())
                    .allMatch(finding -> finding.todo().startsWith("Resolve "));
        }
    }

    private ProbeResult probe(ReplicaNode node) {
        int id = node.index();
        if (node.diagnostics().isEmpty()) {
            return ProbeResult.unreachable(id, "r" + id, ProbeResult.CONNECTION_REFUSED);
        }
        Diagnostics data = node.diagnostics().get();
        Set<Integer> peers = replicas.stream()
                .filter(other -> other != node && other.isUp())
                .map(ReplicaNode::index)
                .collect(Collectors.toCollection(TreeSet::new));
        ReplicaStatus status = new LocalStatus(id, cluster(), data.counters(), peers)
                .buildStatus(
                        data.report(),
                        data.transfer(),
                        new DiskStatus(0, 0, 0, List.of()),
                        Map.of(),
                        Optional.empty(),
                        ServiceReport.NONE,
                        Optional.empty(),
                        Optional.empty());
        return switch (liars.contains(id) ? reporting : Reporting.TRUTHFULLY) {
            case TRUTHFULLY -> result(status, data.votes(), data.evidence(), 0);
            case FLATTERING -> result(status, claim(peers, VoteReport.Result.MATCHED), Map.of(), 0);
            case ACCUSING -> accusation(node, status, peers);
        };
    }

    private static VoteReport claim(Set<Integer> peers, VoteReport.Result result) {
        return new VoteReport(
                0,
                peers.stream()
                        .flatMap(peer -> VoteReport.TYPES.stream()
                                .map(type -> new Observation(peer, type, result, Long.MAX_VALUE)))
                        .toList(),
                true);
    }

    private ProbeResult accusation(ReplicaNode node, ReplicaStatus own, Set<Integer> peers) {
        Set<Integer> victims =
                peers.stream().filter(peer -> random.nextBoolean()).collect(Collectors.toCollection(TreeSet::new));
        List<Concern> concerns = new ArrayList<>();
        Map<String, Map<String, Long>> refused = new TreeMap<>();
        Map<Integer, List<String>> configurations = new TreeMap<>();
        Map<Integer, Equivocation> evidence = new TreeMap<>();
        for (int victim : victims) {
            for (Concern.Kind kind : Concern.Kind.values()) {
                concerns.addAll(List.of(new Concern(kind, victim, 8), new Concern(kind, victim, 8)));
            }
            refused.put(NodeId.replica(victim).toString(), Map.of("BAD_SIGNATURE", 9L));
            configurations.put(victim, List.of("window is 1"));
            evidence.put(
                    victim,
                    new Equivocation(
                            new Signed<>(new Commit(0, 1, Digest.ZERO, victim), signature(node)),
                            new Signed<>(new Commit(0, 1, world.clusterId(), victim), signature(node))));
        }
        List<Integer> connected =
                peers.stream().filter(peer -> random.nextInt(4) > 0).toList();
        ReplicaStatus status = new ReplicaStatus(
                own.id(),
                1,
                own.role(),
                own.state(),
                own.view() + random.nextInt(2),
                Long.MAX_VALUE / 2,
                0,
                "",
                0,
                0,
                0,
                0,
                connected,
                1,
                Map.of(),
                refused,
                Map.of(),
                own.disk(),
                null,
                configurations,
                null,
                concerns,
                0,
                null,
                ServiceReport.NONE,
                null);
        VoteReport.Result result = random.nextBoolean() ? VoteReport.Result.MISSING : VoteReport.Result.DIFFERED;
        return result(status, claim(victims, result), evidence, random.nextInt(3) * 3_600_000L - 3_600_000L);
    }

    private static Signature signature(ReplicaNode node) {
        return node.sealer()
                .seal(new Commit(0, 1, Digest.ZERO, node.index()))
                .message()
                .signature();
    }

    private static ProbeResult result(
            ReplicaStatus status, VoteReport votes, Map<Integer, Equivocation> proofs, long clockAheadMillis) {
        Map<Integer, String> evidence = new TreeMap<>();
        proofs.forEach((id, proof) -> evidence.put(
                id, Base64.getEncoder().encodeToString(proof.encode().toByteArray())));
        HealthReport report = new HealthReport(
                status,
                true,
                "",
                "1",
                0,
                -1,
                List.copyOf(evidence.keySet()),
                null,
                null,
                null,
                null,
                null,
                null,
                null,
                null,
                false,
                votes,
                evidence,
                0,
                false,
                Map.of());
        return ProbeResult.of(status.id(), "r" + status.id(), report, clockAheadMillis, 0);
    }
}
