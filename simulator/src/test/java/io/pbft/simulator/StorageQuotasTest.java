package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StorageQuotasTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "--seed 1 --set-quota 2@0ms",
                "--seed 2 --crash 0@200ms --restart 0@900ms",
                "--seed 3 --feature-level 7 --lose-disk 2@300ms --rotate-replica 1@400ms"
            })
    void quotasMatchTheModel(String faults) {
        String options = "--clients 3 --ops 90 --think 20 --set-quota 0@0ms --set-quota 1@100ms " + faults;
        SimResult result = Simulation.run(SimOptions.parse(List.of(options.split(" "))));

        assertExercised(result, "a write exceeds its client's quota");
        assertThat(result.replyCount()).isEqualTo(90);
    }
}
