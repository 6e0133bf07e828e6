package io.pbft.replica.server.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Readiness;
import io.pbft.replica.server.testing.HealthReports;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class DiagnosisTest {
    private static final DiskStatus SOUND = new DiskStatus(0, 0, 0, List.of());

    private final ClusterConfig cluster = cluster();
    private final List<ProbeResult> seen = new ArrayList<>(
            IntStream.range(0, 4).mapToObj(id -> sighting(id, "NORMAL", 3, 0)).toList());

    private static ClusterConfig cluster() {
        Random random = new Random(1);
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>();
        for (int id = 0; id < 4; id++) {
            byte[] key = new byte[32];
            random.nextBytes(key);
            replicas.add(new ClusterConfig.ReplicaInfo(
                    id, "host" + id, 7000, new Ed25519().signer(Bytes.wrap(key)).publicKey()));
        }
        return new ClusterConfig(Digest.ZERO, replicas, List.of(), ProtocolParameters.DEFAULT);
    }

    private static ProbeResult sighting(int id, String state, long view, long clockAhead) {
        List<Integer> others =
                IntStream.range(0, 4).filter(other -> other != id).boxed().toList();
        return sighting(status(id, state, view, others, SOUND, null, null), clockAhead, 1L << 40);
    }

    private static ProbeResult sighting(ReplicaStatus status, long clockAhead, long freeBytes) {
        return ProbeResult.of(
                status.id(),
                "host" + status.id(),
                HealthReports.of(status, true, "", "1", 0, freeBytes, List.of()),
                clockAhead,
                2);
    }

    private static ReplicaStatus status(
            int id,
            String state,
            long view,
            List<Integer> connected,
            DiskStatus disk,
            @Nullable TransferReport transfer,
            @Nullable String halted) {
        return new ReplicaStatus(
                id,
                1,
                "backup",
                state,
                view,
                10,
                0,
                "00",
                10,
                0,
                0,
                0,
                connected,
                1,
                Map.of(),
                Map.of(),
                Map.of(),
                disk,
                transfer,
                Map.of(),
                halted,
                List.of(),
                0,
                null,
                ServiceReport.NONE,
                null);
    }

    private List<String> said() {
        return health().findings().stream().map(Finding::what).toList();
    }

    private ClusterHealth health() {
        return ClusterHealth.of(-1, cluster, seen);
    }

    @Test
    void aHealthyClusterHasNoFinding() {
        assertThat(said()).isEmpty();
        assertThat(health().headline())
                .isEqualTo(
                        "The cluster is available and can lose 1 more of its replicas, if their own reports are true.");
    }

    @Test
    void headlineOfAFailoverNamesTheMissingPrimary() {
        seen.replaceAll(one -> sighting(one.id(), "VIEW_CHANGE", 1, 0));
        seen.set(0, ProbeResult.unreachable(0, "host0", ProbeResult.NOT_CONNECTED));
        assertThat(health().headline()).isEqualTo("The cluster is unavailable until its replicas agree on a primary.");

        seen.replaceAll(one -> sighting(status(one.id(), "NO_QUORUM", 1, List.of(), SOUND, null, null), 0, 1L << 40));
        assertThat(health().headline())
                .isEqualTo("The cluster is unavailable: too few of its replicas are connected to each other.");
    }

    @Test
    void findingOfAnAbsentPrimaryNamesItsSuccessorWhileAQuorumRemains() {
        seen.set(3, ProbeResult.unreachable(3, "host3", ProbeResult.NOT_CONNECTED));
        assertThat(health().findings()).anyMatch(finding -> finding.how().contains("replica 0 takes over"));

        seen.set(1, sighting(1, "NORMAL", 7, 0));
        assertThat(health().findings()).noneMatch(finding -> finding.how().contains("takes over"));
    }

    @Test
    void oneUnreachableReplicaWarnsAndTwoBlock() {
        seen.set(3, ProbeResult.unreachable(3, "host3", ProbeResult.CONNECTION_REFUSED));
        assertThat(said())
                .containsExactly("The loss of one more replica would stop the cluster.", "Replica 3 is unreachable.");
        seen.set(2, ProbeResult.unreachable(2, "host2", ProbeResult.UNRESPONSIVE));
        seen.set(0, sighting(status(0, Readiness.NO_QUORUM, 3, List.of(1), SOUND, null, null), 0, 1L << 40));
        seen.set(1, sighting(status(1, Readiness.NO_QUORUM, 3, List.of(0), SOUND, null, null), 0, 1L << 40));
        List<Finding> findings = health().findings();
        assertThat(findings.get(0).blocks()).isTrue();
        assertThat(findings.get(0).how())
                .isEqualTo("A quorum needs 3 of 4 replicas. The cluster lacks the votes of replicas 2 and 3.");
        assertThat(findings.get(0).todo()).startsWith("Bring back 1 of them");
        assertThat(findings).hasSize(3).anyMatch(finding -> finding.todo().contains("kill -CONT"));
    }

    @Test
    void widespreadTimeoutsBlameOnlyReplicasThatAreCertainlyDown() {
        seen.replaceAll(one -> ProbeResult.unreachable(one.id(), one.address(), ProbeResult.UNRESPONSIVE));
        seen.set(3, ProbeResult.unreachable(3, "host3", ProbeResult.CONNECTION_REFUSED));
        assertThat(said())
                .containsExactly(
                        "All probes timed out. A service or a disk may be stuck, or this machine may be overloaded.",
                        "Replica 3 is unreachable.");
        assertThat(health().headline()).startsWith("It is unknown");
    }

    @Test
    void stoppedLocalClusterSuggestsPbftUp() {
        seen.replaceAll(one -> ProbeResult.unreachable(one.id(), "127.0.0.1:7000", ProbeResult.CONNECTION_REFUSED));
        assertThat(health().findings().get(0).todo()).startsWith("Start all of them with: pbft up --dir D.");
        seen.replaceAll(one -> ProbeResult.unreachable(one.id(), "a.example:7000", ProbeResult.CONNECTION_REFUSED));
        assertThat(health().findings().get(0).todo()).startsWith("Bring back 3 of them");
    }

    @Test
    void foreignProcessOnTheAddressIsReported() {
        seen.replaceAll(one -> ProbeResult.unreachable(one.id(), "127.0.0.1:700" + one.id(), ProbeResult.KEY_MISMATCH));
        List<Finding> findings = health().findings();
        assertThat(findings.get(0).todo()).startsWith("Bring back 3 of them");
        assertThat(findings.get(2).todo()).startsWith("Before you stop anything, check that --dir");
    }

    private Finding unreachableFinding(String problem) {
        seen.set(3, ProbeResult.unreachable(3, "host3:7000", problem));
        return AvailabilityChecks.checkReplicas(cluster.era().members(), seen).get(0);
    }

    @Test
    void refusedConnectionNamesThePeersThatAreConnectedToTheReplica() {
        seen.set(1, sighting(status(1, "NORMAL", 3, List.of(0, 2), SOUND, null, null), 0, 1L << 40));
        Finding finding = unreachableFinding(ProbeResult.CONNECTION_REFUSED);
        assertThat(finding.how()).contains("Replicas [0, 2] report a connection to it");
        assertThat(finding.todo()).containsSubsequence("listen at host3:7000", "--listen", "--id 3", "--pack");
    }

    @Test
    void failureThatDoesNotShowAStoppedReplicaSuggestsNoStart() {
        Map.of(
                        ProbeResult.NOT_CONNECTED,
                        "either replica",
                        ProbeResult.HANDSHAKE_ABORTED,
                        "proxy",
                        ProbeResult.NO_LOCAL_PORT,
                        "network of this machine",
                        "the connection fails: No route to host",
                        "route to host3:7000")
                .forEach((problem, remedy) -> assertThat(
                                unreachableFinding(problem).todo())
                        .contains(remedy)
                        .doesNotContain("pbft replica"));
    }

    @Test
    void missingPrimaryBlocksTheCluster() {
        seen.replaceAll(one -> sighting(one.id(), "VIEW_CHANGE", 4, 0));
        Finding first = health().findings().get(0);
        assertThat(first.what()).isEqualTo("The cluster has no quorum and cannot accept writes.");
        assertThat(first.how()).isEqualTo("4 replicas are running, but they have no primary.");
        assertThat(first.todo()).startsWith("Wait a few seconds.");
    }

    @Test
    void missingPeerConnectionsAreReported() {
        seen.set(0, sighting(status(0, Readiness.NO_QUORUM, 3, List.of(1), SOUND, null, null), 0, 1L << 40));
        assertThat(said()).contains("Replica 0 is not connected to replicas [2, 3].");
    }

    @Test
    void partitionReportsEachMissingConnectionOnce() {
        seen.replaceAll(one ->
                sighting(status(one.id(), "VIEW_CHANGE", 4, List.of(one.id() ^ 1), SOUND, null, null), 0, 1L << 40));
        List<Finding> findings = health().findings();
        assertThat(findings.get(0).how()).isEqualTo("4 replicas are running, but they cannot reach each other.");
        assertThat(said())
                .containsExactly(
                        "The cluster has no quorum and cannot accept writes.",
                        "Replica 0 is not connected to replicas [2, 3].",
                        "Replica 1 is not connected to replicas [2, 3].");
    }

    @Test
    void replicasWithoutStatusDoNotCountAsDown() {
        seen.replaceAll(one -> ProbeResult.silent(one.id(), one.address()));
        assertThat(health().findings()).hasSize(4).noneMatch(Finding::blocks);
        assertThat(health().headline()).startsWith("It is unknown");
    }

    @Test
    void clocksAreComparedWithTheMedian() {
        seen.set(2, sighting(2, "NORMAL", 3, -60_000));
        assertThat(said()).containsExactly("Replica 2 has a skewed clock.");
        seen.replaceAll(one -> sighting(one.id(), "NORMAL", 3, 60_000));
        assertThat(said()).containsExactly("This machine has a skewed clock.");
    }

    @Test
    void isolatedViewChangeIsReported() {
        seen.set(1, sighting(1, "VIEW_CHANGE", 4, 0));
        assertThat(said()).contains("Replica 1 is waiting for view 4 without its peers and cannot vote.");
        assertThat(health().findings().get(0).how()).isEqualTo("The margin does not count replica 1 as voting.");
    }

    @Test
    void diskProblemsHaltAndRejoinAreReported() {
        List<Integer> others = List.of(0, 1, 2);
        seen.set(3, sighting(status(3, "NORMAL", 3, others, SOUND, null, null), 0, 1_000));
        assertThat(said()).containsExactly("Replica 3 is low on disk space and will halt if the disk fills up.");
        DiskStatus damaged = new DiskStatus(1, 2, 1, List.of());
        seen.set(3, sighting(status(3, "NORMAL", 3, others, damaged, null, null), 0, 1L << 40));
        assertThat(said()).containsExactly("Replica 3 has a disk that corrupts data.");
        seen.set(3, sighting(status(3, "HALTED", 3, others, SOUND, null, "no space left"), 0, 1L << 40));
        assertThat(said()).contains("Replica 3 has halted.");
        seen.set(3, sighting(status(3, "REJOINING", 3, others, SOUND, null, null), 0, 1L << 40));
        assertThat(said()).contains("Replica 3 is rejoining after the loss of its journal and cannot vote yet.");
    }

    @Test
    void moreThanFRejoinsReplaceTheAdviceToWait() {
        seen.set(3, sighting(3, "REJOINING", 3, 0));
        seen.set(2, with(2, "REJOINING", Map.of("REPAIR", 1L), List.of()));
        assertThat(health().findings()).extracting(Finding::code).doesNotContain("TOO_MANY_REJOINS");

        seen.set(2, sighting(2, "REJOINING", 3, 0));
        Finding first = health().findings().getFirst();
        assertThat(first.code()).isEqualTo("TOO_MANY_REJOINS");
        assertThat(first.blocks()).isTrue();
        assertThat(first.how()).contains("replicas 2 and 3");
        assertThat(health().findings()).extracting(Finding::code).doesNotContain("REJOINING");
    }

    @Test
    void configurationMismatchBlamesTheReplicaThatSeveralPeersReport() {
        seen.replaceAll(one -> {
            Map<Integer, List<String>> others = one.id() == 2
                    ? Map.of(0, List.of("x"), 1, List.of("x"), 3, List.of("x"))
                    : Map.of(2, List.of("window is 128, not 256"));
            ReplicaStatus status = new ReplicaStatus(
                    one.id(),
                    1,
                    "backup",
                    "NORMAL",
                    3,
                    10,
                    0,
                    "00",
                    10,
                    0,
                    0,
                    0,
                    List.of(0, 1, 2, 3),
                    1,
                    Map.of(),
                    Map.of(),
                    Map.of(),
                    SOUND,
                    null,
                    others,
                    null,
                    List.of(),
                    0,
                    null,
                    ServiceReport.NONE,
                    null);
            return sighting(status, 0, 1L << 40);
        });
        assertThat(said()).containsExactly("Replica 2 runs with a different cluster.json.");
    }

    private static ProbeResult with(int id, Map<String, Long> events, List<Concern> concerns) {
        return with(id, "NORMAL", events, concerns);
    }

    private static ProbeResult with(int id, String state, Map<String, Long> events, List<Concern> concerns) {
        ReplicaStatus status = new ReplicaStatus(
                id,
                1,
                "backup",
                state,
                3,
                10,
                0,
                "00",
                10,
                0,
                0,
                0,
                List.of(0, 1, 2, 3),
                1,
                Map.of(),
                Map.of(),
                events,
                SOUND,
                null,
                Map.of(),
                null,
                concerns,
                0,
                null,
                ServiceReport.NONE,
                null);
        return sighting(status, 0, 1L << 40);
    }

    @Test
    void replicasWithDifferentStatesAreNamedInTheirGroups() {
        seen.replaceAll(one -> with(
                one.id(),
                Map.of(),
                (one.id() < 2 ? List.of(2, 3) : List.of(0, 1))
                        .stream()
                                .map(other -> new Concern(Concern.Kind.STATE_DIFFERS, other, 256))
                                .toList()));
        List<Finding> findings = health().findings();
        assertThat(findings).hasSize(1);
        assertThat(findings.get(0).what()).startsWith("The replicas have different states");
        assertThat(health().headline()).startsWith("The cluster will soon be unavailable");
        assertThat(findings.get(0).how())
                .contains("At checkpoint 256", "replicas [0, 1] share one state", "replicas [2, 3] share one state");
        assertThat(findings.get(0).todo()).contains("not deterministic", "different builds", "do not stop or restart");
    }

    @Test
    void oneReplicaCannotChooseThePositionOrTheRemedyOfADivergence() {
        seen.replaceAll(one -> with(
                one.id(),
                Map.of(),
                List.of(
                        new Concern(Concern.Kind.STATE_DIFFERS, one.id() ^ 1, one.id() == 0 ? 999 : 256),
                        new Concern(Concern.Kind.REPLIES_HELD, one.id(), one.id() == 0 ? 999 : 0))));
        Finding finding = health().findings().get(0);
        assertThat(finding.how()).startsWith("At checkpoint 256");
        assertThat(finding.todo()).contains("do not stop or restart").doesNotContain("inspect");
        assertThat(health().headline()).startsWith("The cluster is unavailable");
    }

    @Test
    void stallAfterADivergenceIsNotBlamedOnTheNetwork() {
        seen.replaceAll(one -> with(
                one.id(),
                "VIEW_CHANGE",
                Map.of(),
                List.of(new Concern(Concern.Kind.STATE_DIFFERS, one.id() ^ 1, 256))));
        assertThat(health().headline()).isEqualTo("The cluster is unavailable: its replicas have different states.");
        Finding first = health().findings().get(0);
        assertThat(first.code()).isEqualTo("NO_QUORUM");
        assertThat(first.todo()).contains("STATES_DIFFER").doesNotContain("network");
    }

    @Test
    void replicaThatLacksThePendingRepairIsToldToRestart() {
        seen.replaceAll(one -> with(one.id(), "REJOINING", Map.of("REPAIR", 1L), List.of()));
        seen.set(3, sighting(3, "VIEW_CHANGE", 8, 0));
        assertThat(health().findings())
                .filteredOn(finding -> finding.code().equals("ISOLATED_VIEW_CHANGE"))
                .singleElement()
                .satisfies(finding ->
                        assertThat(finding.todo()).contains("restart it").doesNotContain("automatically"));
    }

    @Test
    void singleDivergenceIsNotReported() {
        seen.set(1, with(1, Map.of("CHECKPOINT_DIVERGED", 1L), List.of()));
        assertThat(said()).isEmpty();
        seen.set(1, with(1, Map.of("CHECKPOINT_DIVERGED", 4L), List.of()));
        assertThat(said()).containsExactly("Replica 1 repeatedly diverges from the state of its peers.");
    }

    @Test
    void slowPrimaryRequiresReportsFromFPlusOneReplicas() {
        Concern slow = new Concern(Concern.Kind.SLOW, 2, 2);
        seen.set(0, with(0, Map.of(), List.of(slow, slow)));
        assertThat(said()).isEmpty();

        seen.set(1, with(1, Map.of(), List.of(slow)));
        assertThat(said()).containsExactly("Replica 2 was replaced as the primary because it was slow.");
    }
}
