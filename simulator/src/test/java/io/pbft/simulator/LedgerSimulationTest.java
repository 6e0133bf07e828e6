package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LedgerSimulationTest {
    private static void assertPasses(SimOptions options) {
        SimResult result = Simulation.run(options, false);
        assertThat(result.verdict()).as(options + ": " + result.violations()).isEqualTo(SimResult.Verdict.OK);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--crash 3@20 --restart 3@900 --crash 1@1000 --restart 1@1100",
                "--crash 2@20 --restart 2@900 --byzantine 3=lie-read",
                "--administrators 1 --replace-replica 3@300"
            })
    void everyReplicaEndsWithTheWholeLedger(String faults) {
        String line = "--seed 1 --think 20ms --parameters ledger=1,window=8,checkpointInterval=4 " + faults;
        assertPasses(SimOptions.parse(List.of(line.split(" "))));
    }

    @Test
    @Tag("slow")
    void generatedFaultsLeaveNoGap() {
        SimOptions base = SimOptions.parse(List.of("--parameters", "ledger=1"));
        for (long seed = 1; seed <= 8; seed++) {
            SimOptions options = SwarmGenerator.generate(seed, base);
            assertThat(options.parameters().hasLedger()).isTrue();
            assertPasses(options);
        }
    }
}
