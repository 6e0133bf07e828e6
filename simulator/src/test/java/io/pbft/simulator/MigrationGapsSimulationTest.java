package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Migrates the workload under its subscribers, while one replica lies about events and a second one restarts. */
class MigrationGapsSimulationTest {
    @ParameterizedTest
    @CsvSource({"7, 1", "8, 1", "8, 2", "8, 3"})
    void watchesEndAtAMigrationFromLevel8On(int level, int seed) {
        String line =
                "--seed " + seed + " --feature-level " + level + " --ops 30 --administrators 1 --byzantine 0=lie-events"
                        + " --parameters eventBytesMax=1000000,checkpointInterval=4,window=16"
                        + " --activate-version 2@60 --activate-version 3@150 --crash 3@120 --restart 3@400";

        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))));

        assertThat(result.violations()).isEmpty();
        assertThat(result.probeHits().containsKey("events GONE")).isEqualTo(level == 8);
    }
}
