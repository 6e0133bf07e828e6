package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a state transfer whose target checkpoint is discarded because the peers keep making progress. */
class TransferRetargetTest {
    private static final String LINE = " --clients 4 --ops 400 --think 100 --read-share 0 --latency 50ms..55ms"
            + " --parameters checkpointInterval=8,window=32";

    /**
     * Replica 3 restarts, begins a state transfer and is paused until its peers have discarded that checkpoint. If it
     * kept requesting the checkpoint it would never recover. Replica 2 then crashes, so the last operations need
     * replica 3's vote.
     */
    @ParameterizedTest
    @ValueSource(ints = {47, 49})
    @DisplayName("A state transfer switches to a newer checkpoint if its target is discarded")
    void transferSwitchesToNewerCheckpoint(int seed) {
        String faults = " --crash 3@100 --restart 3@4000 --pause 3@4200..9000 --crash 2@11000";
        SimResult result =
                Simulation.run(SimOptions.parse(List.of(("--seed " + seed + LINE + faults).split(" "))), true);
        List<String> transfers = notes(result, "STATE_TRANSFER_").toList();
        assertThat(transfers)
                .as("the first transfer is abandoned and a later transfer finishes")
                .hasSizeGreaterThanOrEqualTo(3);
        assertThat(transfers.get(0)).contains("STARTED");
        assertThat(transfers.get(1)).contains("STARTED");
        assertThat(transfers.get(transfers.size() - 1)).contains("FINISHED");
        assertExercised(result);
        assertThat(result.replyCount()).isEqualTo(400);
    }

    private static Stream<String> notes(SimResult result, String event) {
        return result.trace()
                .lines()
                .filter(line ->
                        Stream.of("\"e\":\"note\"", "\"at\":\"r3\"", event).allMatch(line::contains));
    }
}
