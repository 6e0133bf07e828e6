package io.pbft.simulator.junit;

import static io.pbft.simulator.junit.RolloutScenario.jar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.List;
import java.util.Locale;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests simulated rollouts of pinned jars. */
class RolloutTest {
    private static final long SEEDS = Long.getLong("rollout.seeds", 12);

    @Test
    void lateReplicaHaltsWhileClientsSendOperationsOfAllVersions() {
        SimResult result = SimulatedCluster.ofJars(jar(1), jar(2))
                .operations((number, random) -> Service.prefix("log").concat(Bytes.utf8("" + (1 + number % 2))))
                .runner("")
                .run(
                        SimOptions.parse(List.of(
                                "--organizations a,b,c,d --activate-version 2@100 --install-jars 0@200".split(" "))),
                        true);

        assertThat(result.violations()).isEmpty();
        assertThat(result.probeHits()).containsKey("halted for a missing jar");
        // Version 1 rejects the 24 operations of version 2 only until the activation.
        assertThat(result.trace()
                        .lines()
                        .filter(line -> line.contains("refused: version 1 has"))
                        .count())
                .isBetween(1L, 23L);
        assertThat(result.replyCount()).isEqualTo(48);
    }

    @Test
    @Tag("slow")
    void rolloutsPassUnderTheUsualFaults() {
        SimulatedCluster.ofJars(jar(1), jar(2), jar(3)).check(1, SEEDS);
        SimulatedCluster.ofJars(jar(5), jar(4)).organizations("a", "b", "c").check(SEEDS + 1, 2 * SEEDS);
    }

    @Test
    @Tag("slow")
    void generatedRolloutHaltsTheLateReplicaInMostRuns() {
        CampaignOptions campaign = CampaignOptions.parse(List.of("--organizations", "a,b,c,d"));
        long halted = LongStream.rangeClosed(1, SEEDS)
                .mapToObj(seed -> RolloutScenario.run(campaign.optionsForService(seed)))
                .filter(result -> result.probeHits().containsKey("halted for a missing jar"))
                .count();

        assertThat(halted).isGreaterThan(SEEDS / 2);
    }

    @Test
    void migrationIsCheckedLikeAnOperation() {
        SimulatedCluster failing = SimulatedCluster.ofJars(jar(1), jar(2, state -> {
            throw new IllegalStateException("cannot convert");
        }));
        SimulatedCluster localized = SimulatedCluster.ofJars(
                jar(1), jar(2, state -> state.put(Bytes.utf8("I".toLowerCase(Locale.getDefault())), Bytes.EMPTY)));

        assertThatThrownBy(() -> failing.replay("--ops 9")).hasMessageContaining("failed: cannot convert");
        assertThatThrownBy(() -> localized.replay("--ops 9"))
                .hasMessageContainingAll("activate log 1 to 2", "has two outcomes");
    }

    @Test
    void jarsHaveRandomValuesWithoutAnActivation() {
        SimResult result = SimulatedCluster.ofJars(jar(1))
                .operations((number, random) -> Service.prefix("log").concat(RolloutScenario.RANDOM))
                .runner("")
                .run(SimOptions.parse(List.of("--ops", "3")), true);

        assertThat(result.violations()).isEmpty();
        assertThat(result.trace()).doesNotContain("refused");
    }

    @Test
    void versionsMustBeConsecutive() {
        assertThatThrownBy(() -> SimulatedCluster.ofJars(jar(1), jar(3))).hasMessageContaining("consecutive");
        assertThatThrownBy(() -> SimulatedCluster.ofJars(jar(1), jar(1))).hasMessageContaining("consecutive");
    }
}
