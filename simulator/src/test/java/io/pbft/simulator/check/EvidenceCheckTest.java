package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Verifies in complete runs that evidence identifies Byzantine nodes. Every run already checks for false accusations.
 */
class EvidenceCheckTest {
    private static final int SEEDS = 300;

    private static SimResult run(String line) {
        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))), false);
        assertThat(result.verdict())
                .as("%s: %s", result.reproduceCommand(), result.violations())
                .isEqualTo(SimResult.Verdict.OK);
        return result;
    }

    private static boolean hit(SimResult result, String probe) {
        return result.probeHits().getOrDefault(probe, 0L) > 0;
    }

    @ParameterizedTest
    @CsvSource({"4, 0=equivocate", "5, 0=equivocate", "7, 0=equivocate --byzantine 1=equivocate"})
    @DisplayName("An equivocating primary is identified if no message is lost")
    @Tag("slow")
    void equivocatingPrimaryIsIdentified(int n, String liars) {
        int splits = 0;
        for (int seed = 1; seed <= SEEDS / n; seed++) {
            SimResult result =
                    run("--seed " + seed + " --replicas " + n + " --ops 24 --latency 1..2 --byzantine " + liars);
            if (hit(result, CoverageProbes.CONFLICTING_PREPARES)) {
                splits++;
                assertThat(hit(result, CoverageProbes.PRE_PREPARE_FORWARDED))
                        .as(result.reproduceCommand())
                        .isTrue();
                assertThat(hit(result, CoverageProbes.EVIDENCE_STORED))
                        .as(result.reproduceCommand())
                        .isTrue();
            }
        }
        assertThat(splits).isGreaterThan(SEEDS / n / 2);
    }

    @Test
    @DisplayName("Two replicas that share a key produce evidence against it")
    void twinsAreIdentified() {
        int named = 0;
        for (int seed = 1; seed <= 40; seed++) {
            named +=
                    hit(run("--seed " + seed + " --ops 24 --byzantine 0=twin"), CoverageProbes.EVIDENCE_STORED) ? 1 : 0;
        }
        assertThat(named).isPositive();
    }

    @Test
    @DisplayName("Only a client that signs different operations with the same number is accused")
    void onlyClientsThatContradictThemselvesAreCaught() {
        int caught = 0;
        for (int seed = 1; seed <= 40; seed++) {
            String line = "--seed " + seed + " --ops 24 --drop 0.05 --duplicate 0.1 --byzantine 0=own-keys";
            assertThat(hit(run(line), CoverageProbes.CLIENT_EQUIVOCATED))
                    .as(line)
                    .isFalse();
            caught += hit(run(line + " --byzantine-client 1=conflicting-requests"), CoverageProbes.CLIENT_EQUIVOCATED)
                    ? 1
                    : 0;
        }
        assertThat(caught).isGreaterThan(20);
    }

    @Test
    @DisplayName("Crashes, restarts and lost messages produce no evidence")
    @Tag("slow")
    void correctReplicasAreNotAccused() {
        for (int seed = 1; seed <= SEEDS; seed++) {
            int first = seed % 4;
            int second = (seed + 1 + seed / 4 % 3) % 4;
            SimResult result = run("--seed " + seed + " --ops 24 --drop 0.05 --reorder 0.1 --duplicate 0.1"
                    + " --crash " + first + "@" + (20 + seed % 150) + " --restart " + first + "@400"
                    + " --crash " + second + "@" + (500 + seed % 300) + " --restart " + second + "@1200");
            assertThat(hit(result, CoverageProbes.EVIDENCE_STORED))
                    .as(result.reproduceCommand())
                    .isFalse();
        }
    }
}
