package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static io.pbft.simulator.SimAssertions.assertReached;
import static io.pbft.simulator.SimulatedDoctor.options;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.doctor.Margin;
import io.pbft.replica.server.doctor.StopCheck;
import io.pbft.replica.server.doctor.Verdict;
import io.pbft.simulator.SimulatedDoctor.Reporting;
import io.pbft.simulator.node.ReplicaNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the properties of spec/diagnosis.md. {@link SimulatedDoctor} checks two of them in every run. */
@Tag("slow")
class DiagnosisSimulationTest {
    /** Keeps the cluster busy for about six seconds. */
    private static final String LOAD = " --clients 2 --ops 200 --think 60 --read-share 0 ";

    private static final String SITES =
            "--topology wan5 --parameters requestTimeoutMillis=1000,fairnessTimeoutMillis=4000,"
                    + "viewChangeTimeoutMillis=1000";

    private static SimulatedDoctor run(SimOptions options, Reporting reporting, Set<Integer> liars) {
        SimulatedDoctor doctor = new SimulatedDoctor(options, reporting, liars, round -> {});
        assertExercised(Simulation.runWithOperator(options, doctor));
        doctor.idle(2_000L * options.parameters().fairnessTimeoutMillis());
        return doctor;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--seed 1",
                "--seed 10 --confirm-outcomes",
                "--seed 2 --replicas 7",
                "--seed 10 --confirm-outcomes " + SITES,
                "--seed 3 --replicas 7 " + SITES,
                "--seed 4 --think 0 --ops 2000 --clients 8 --latency 200us..40ms"
            })
    void busyClusterWithoutFaultsHasItsFullMargin(String line) {
        SimOptions options = options(line.contains("--ops") ? line : LOAD + line);

        SimulatedDoctor doctor = run(options, Reporting.TRUTHFULLY, Set.of());

        assertThat(doctor.history).hasSizeGreaterThan(10).allSatisfy(health -> {
            assertThat(health.findings()).isEmpty();
            assertThat(health.margin().spare())
                    .as("%s", health.margin())
                    .isEqualTo(options.quorum().faulty());
        });
        assertThat(doctor.latest().margin().unobserved()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 7, 10})
    void falseReportsOfFReplicasOnlyRaiseDoubts(int replicas) {
        SimOptions options = options(LOAD + "--seed 5 --replicas " + replicas);
        Set<Integer> liars = IntStream.range(0, options.quorum().faulty())
                .map(i -> 3 * i)
                .boxed()
                .collect(Collectors.toSet());

        SimulatedDoctor doctor = run(options, Reporting.ACCUSING, liars);

        assertThat(doctor.history)
                .anyMatch(health -> !health.margin().doubts().isEmpty())
                .allSatisfy(health -> {
                    assertThat(health.margin().verdicts()).isEmpty();
                    assertThat(health.margin().spare()).isNotNegative();
                    assertThat(health.findings())
                            .allMatch(finding -> finding.code().equals("NO_FAULT_MARGIN")
                                    || liars.stream()
                                            .anyMatch(id -> finding.what().startsWith("Replica " + id + " ")));
                });
    }

    /** The load ends before the replica returns, so it never sends the votes that it has missed. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "--stop 2@300 --restart 2@4000",
                "--crash 2@300 --restart 2@4000",
                "--crash 0@300 --restart 0@4000",
                "--crash 2@300 --lose-disk 2@4000",
                "--crash 3@3000 --lose-journal 3@4000",
                "--pause 1@300..4000"
            })
    void recoveredReplicaOfAnIdleClusterRaisesNoFinding(String faults) {
        for (int seed = 8; seed <= 10; seed++) {
            SimOptions options = options("--seed " + seed + " --ops 80 " + faults);

            SimulatedDoctor doctor = run(options, Reporting.TRUTHFULLY, options.faultyReplicas());

            assertThat(doctor.latest().findings()).as("seed %d", seed).isEmpty();
        }
    }

    @Test
    void outvotedReplicaDisagreesUntilItIsRestartedWithTheRightBuild() {
        SimulatedDoctor doctor = run(
                options(LOAD + "--seed 10 --confirm-outcomes --diverge 3@500..3000"), Reporting.TRUTHFULLY, Set.of());

        // The rounds from 1.2 to 2.8 seconds.
        assertThat(doctor.history.subList(5, 14)).allSatisfy(health -> {
            assertThat(health.margin().verdicts())
                    .extracting(Verdict::replica, Verdict::kind)
                    .containsExactly(tuple(3, Verdict.Kind.DISAGREES));
            assertThat(health.margin().spare()).isZero();
        });
        assertThat(doctor.latest().findings()).isEmpty();
    }

    /** Replica 3 forwards a request to replica 1, which has already replaced the client's key. */
    @Test
    void forwardedRequestWithAReplacedKeyBlamesNoReplica() {
        SimOptions options = SwarmGenerator.generate(188, SimOptions.defaults());

        SimulatedDoctor doctor =
                new SimulatedDoctor(options, Reporting.ACCUSING, options.faultyReplicas(), round -> {});
        assertReached(Simulation.runWithOperator(options, doctor));
        doctor.idle(2_000L * options.parameters().fairnessTimeoutMillis());

        assertThat(doctor.replicas
                        .get(1)
                        .diagnostics()
                        .orElseThrow()
                        .counters()
                        .rejectionsBySender()
                        .get("replica-3"))
                .containsOnlyKeys("UNKNOWN_SIGNER");
    }

    @Test
    @Tag("seeded")
    void diagnosisIsConsistentInCampaignSeeds() {
        int diagnosed = 0;
        List<Reporting> ways = List.of(Reporting.values());
        for (long seed = 1; seed <= (Boolean.getBoolean("tests.long") ? 1_500 : 50); seed++) {
            SimOptions options = SwarmGenerator.generate(seed, SimOptions.defaults());
            if (options.eraChangeCount() == 0 && !options.parties().hasCharter()) {
                SimulatedDoctor doctor =
                        new SimulatedDoctor(options, ways.get((int) (seed % 3)), options.faultyReplicas(), round -> {});
                Simulation.runWithOperator(options, doctor);
                diagnosed += doctor.history.isEmpty() ? 0 : 1;
            }
        }
        assertThat(diagnosed).isGreaterThan(15);
    }

    /**
     * Stops the replicas as soon as the rule allows it, once three checkpoints could have been observed. Returns
     * "continued" if the cluster then serves clients for two log windows, "stalled" if it does not, and "refused" if
     * the rule never allowed it.
     */
    private static String stopAfterYes(String line, List<Integer> stopping, BiPredicate<SimulatedDoctor, Long> rule) {
        SimOptions options = options("--clients 2 --ops 400 --think 40 --read-share 0 " + line);
        List<Long> fromSeq = new ArrayList<>();
        List<String> outcome = new ArrayList<>();
        SimulatedDoctor doctor = new SimulatedDoctor(options, Reporting.FLATTERING, options.faultyReplicas(), round -> {
            if (fromSeq.isEmpty() && round.world.now() >= 4_000_000) {
                fromSeq.add(
                        StopCheck.firstRecentSeq(round.cluster(), round.latest().replicas()));
            } else if (!fromSeq.isEmpty()
                    && outcome.isEmpty()
                    && round.world.now() < 5_000_000
                    && rule.test(round, fromSeq.get(0))) {
                outcome.add("stalled");
                stopUntilLater(round, stopping, () -> outcome.set(0, "continued"));
            }
        });
        Simulation.runWithOperator(options, doctor);
        doctor.idle(20_000_000);
        return outcome.isEmpty() ? "refused" : outcome.get(0);
    }

    private static void stopUntilLater(SimulatedDoctor doctor, List<Integer> stopping, Runnable onProgress) {
        int replies = doctor.world.latenciesMicros().size();
        List<ReplicaNode> nodes = stopping.stream().map(doctor.replicas::get).toList();
        nodes.forEach(node -> doctor.processes.stopAndNotifyPeers(node, node::crash));
        doctor.world.eventQueue().scheduleAfter(15_000_000, () -> {
            // Each batch has at most one operation of each of the two clients.
            if (doctor.world.latenciesMicros().size()
                    >= replies + 4 * doctor.world.options().parameters().window()) {
                onProgress.run();
            }
            nodes.forEach(doctor.processes::startAndNotifyPeers);
        });
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--seed 1                                                     | 0   | continued",
                "--seed 10 --confirm-outcomes --byzantine 2=lie-reply,lie-read | 3   | continued",
                "--seed 1 --byzantine 2=mute                                  | 3   | refused",
                "--seed 1 --byzantine 2=mute                                  | 2   | continued",
                "--seed 1 --byzantine 2=bad-checkpoint                        | 1   | refused",
                "--seed 1 --byzantine 2=bad-checkpoint                        | 2   | continued",
                "--seed 1 --byzantine 2=selective=0,1                         | 1   | refused",
                "--seed 10 --confirm-outcomes --byzantine 2=selective=0,1     | 3   | continued",
                "--seed 1 --byzantine 0=selective=1,2                         | 1   | refused",
                "--seed 1 --replicas 7 --byzantine 2=mute                     | 0   | continued",
                "--seed 1 --replicas 7 --byzantine 2=mute                     | 0,1 | refused",
                "--seed 1 --replicas 7 --byzantine 2=mute --byzantine 3=selective=0,1,4,5 | 6 | continued",
                "--seed 1 --replicas 7 --byzantine 2=mute --byzantine 3=selective=0,1,4,5 | 5 | refused"
            })
    void clusterContinuesAfterAYes(String line, String ids, String expected) {
        List<Integer> stopping =
                List.of(ids.split(",")).stream().map(Integer::valueOf).toList();

        assertThat(stopAfterYes(line, stopping, (doctor, seq) -> doctor.mayStop(stopping, seq) == StopCheck.Answer.YES))
                .isEqualTo(expected);
    }

    @Test
    void unfoundedYesIsDetected() {
        assertThat(stopAfterYes("--seed 1 --byzantine 2=mute", List.of(3), (doctor, seq) -> true))
                .isEqualTo("stalled");
    }

    @Test
    void checkersRejectAFramedReplicaAndContradictoryAdvice() {
        for (Verdict.Kind kind : Verdict.Kind.values()) {
            Margin margin =
                    new Margin(0, List.of(), List.of(new Verdict(1, kind, List.of(0), "")), List.of(), List.of());
            ClusterHealth health = new ClusterHealth(-1, "", List.of(), List.of(), null, margin);
            assertThatThrownBy(() -> SimulatedDoctor.checkNoCorrectReplicaIsCalledFaulty(health, Set.of(0)))
                    .isInstanceOf(AssertionError.class);
        }
        List<Finding> advice = List.of(
                new Finding("A", true, "", "", "Do not stop or restart a replica."),
                new Finding("B", false, "", "", "Restart them."));
        assertThatThrownBy(() -> SimulatedDoctor.checkAdviceOnRestartsIsConsistent(advice))
                .isInstanceOf(AssertionError.class);
    }
}
