package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.STATE_TRANSFER;
import static io.pbft.simulator.SimAssertions.assertExercised;
import static io.pbft.simulator.SimAssertions.assertReached;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LedgerSimulationTest {
    private static final String LEDGER_ENTRY = "a replica appends an entry to its ledger";

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--crash 3@20 --restart 3@900 --crash 1@1000 --restart 1@1100",
                "--crash 2@20 --restart 2@900 --byzantine 3=lie-read",
                "--administrators 1 --replace-replica 3@300"
            })
    void everyReplicaEndsWithTheWholeLedger(String faults) {
        String line = "--seed 1 --think 20ms --parameters ledger=1,window=8,checkpointInterval=4 " + faults;
        assertExercised(
                Simulation.run(SimOptions.parse(List.of(line.split(" "))), false), LEDGER_ENTRY, STATE_TRANSFER);
    }

    @Test
    @Tag("slow")
    void generatedFaultsLeaveNoGap() {
        SimOptions base = SimOptions.parse(List.of("--parameters", "ledger=1"));
        List<SimResult> results = new ArrayList<>();
        for (long seed = 1; seed <= 8; seed++) {
            SimOptions options = SwarmGenerator.generate(seed, base);
            results.add(assertReached(Simulation.run(options, false), LEDGER_ENTRY));
        }
        // A state transfer leaves a gap that the replica has to close.
        assertThat(results).anyMatch(result -> result.probeHits().containsKey(STATE_TRANSFER));
    }
}
