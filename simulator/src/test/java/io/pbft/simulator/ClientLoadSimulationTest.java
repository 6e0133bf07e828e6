package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.pbft.simulator.ClientCallCheck.End;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ClientLoadSimulationTest {
    @Test
    @Tag("slow")
    void everyCallEndsWithItsTrueOutcome() {
        assertThat(LongStream.rangeClosed(1, 6).mapToObj(seed -> run(seed).check))
                .anyMatch(check -> check.count(End.SUCCEEDED_LATER) > 0)
                .anyMatch(check -> check.count(End.NOT_SENT) > 0);
    }

    @Test
    @Tag("slow")
    void seedReproducesItsRun() {
        assertThat(run(2).world.trace().hash()).isEqualTo(run(2).world.trace().hash());
    }

    @Test
    @Tag("long")
    void moreSeedsPass() {
        LongStream.rangeClosed(7, Long.getLong("client.seeds", 40)).forEach(ClientLoadSimulationTest::run);
    }

    private static ClientLoadScenario run(long seed) {
        ClientLoadScenario scenario = new ClientLoadScenario(seed);
        assertThatCode(scenario::run).as("seed %d", seed).doesNotThrowAnyException();
        return scenario;
    }
}
