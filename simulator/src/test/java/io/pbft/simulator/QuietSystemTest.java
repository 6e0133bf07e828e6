package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Tests a replica that rejoins after losing its disk while the cluster is almost idle. */
class QuietSystemTest {
    private static SimResult run(String line) {
        return Simulation.run(SimOptions.parse(List.of(line.split(" "))), true);
    }

    /**
     * Four operations run seconds apart. Replica 3 loses its disk after the first, and replica 2 crashes before the
     * last. The last operation needs replica 3's vote, although requests never filled a checkpoint interval.
     */
    @Test
    @DisplayName("A rejoining replica regains its vote without client traffic")
    void rejoiningReplicaRegainsVoteWithoutTraffic() {
        SimResult result =
                run("--seed 5 --clients 1 --ops 4 --think 5000 --read-share 0 --lose-disk 3@1000 --crash 2@9000");
        assertThat(result.replyCount()).as(result.violations().toString()).isEqualTo(4);
        assertThat(result.trace()).contains("NULL_REQUEST_PROPOSED");
        assertExercised(result);
    }

    @Test
    @DisplayName("A graceful restart does not trigger null requests")
    void gracefulRestartTriggersNoNullRequests() {
        SimResult result =
                run("--seed 5 --clients 1 --ops 4 --think 5000 --read-share 0 --stop 3@1000 --restart 3@2000");
        assertExercised(result);
        assertThat(result.trace()).doesNotContain("NULL_REQUEST_PROPOSED");
    }
}
