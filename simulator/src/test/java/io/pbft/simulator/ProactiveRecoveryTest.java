package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertReached;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.check.ViolationCollector;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An attacker breaks into every replica in turn and keeps all keys. */
class ProactiveRecoveryTest {
    private static final int SLOT_MILLIS = 1_500;

    private static SimResult run(long seed, int replicas, int rounds, boolean recovers, String more) {
        StringBuilder options =
                new StringBuilder("--seed " + seed + " --replicas " + replicas + " --ops 120 --think 300" + more);
        for (int slot = 0; slot < rounds * replicas; slot++) {
            options.append(" --break-in ").append(slot % replicas).append('@').append(slot * SLOT_MILLIS + 100);
            if (recovers) {
                options.append(" --recover-replica ")
                        .append(slot % replicas)
                        .append('@')
                        .append(slot * SLOT_MILLIS + 200);
            }
        }
        // The attacker keeps trying until the last scheduled event.
        options.append(" --restart-client 0@").append(rounds * replicas * SLOT_MILLIS);
        return Simulation.run(SimOptions.parse(List.of(options.toString().split(" "))));
    }

    @ParameterizedTest
    @CsvSource({"1, 4, 3", "2, 4, 2", "3, 7, 1"})
    void safetyHoldsWithRecovery(long seed, int replicas, int rounds) {
        SimResult result = run(seed, replicas, rounds, true, "");

        assertReached(result, "an intruder forges a decision", "rejected BAD_SIGNATURE");
        assertThat(result.probeHits()).containsEntry(CoverageProbes.REPLICA_RECOVERED, (long) rounds * replicas);
    }

    @ParameterizedTest
    @CsvSource({"1, 4", "3, 7"})
    void agreementBreaksWithoutRecovery(long seed, int replicas) {
        SimResult result = run(seed, replicas, 1, false, "");

        assertThat(result.verdict()).isEqualTo(SimResult.Verdict.SAFETY);
        assertThat(result.violations())
                .extracting(ViolationCollector.Violation::check)
                .contains(Check.AGREEMENT);
    }

    @Test
    void stolenRecoveryKeyAuthorizesNoOtherChange() {
        SimResult result = run(4, 4, 1, true, " --codec --steal-recovery-key 0@0 --rotate-client 0@0");

        assertThat(result.violations()).isEmpty();
        assertThat(result.probeHits()).containsKey("a thief abuses a recovery key");
    }

    @Test
    @Tag("slow")
    void sevenReplicasRecoverAlongsideAByzantineOneAndReconfigurations() {
        SimResult result = run(5, 7, 1, true, " --byzantine 3=mute --rotate-replica 5@2000 --replace-replica 1@5000");
        assertReached(result, CoverageProbes.REPLICA_RECOVERED);
        assertThat(result.runEvents().faults())
                .allMatch(fault -> fault.acted() || fault.option().startsWith("--break-in"));
    }
}
