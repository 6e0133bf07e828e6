package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.ERA_CHANGE;
import static io.pbft.simulator.SimAssertions.STATE_TRANSFER;
import static io.pbft.simulator.SimAssertions.VIEW_CHANGE;
import static io.pbft.simulator.SimAssertions.assertReached;
import static io.pbft.simulator.check.CoverageProbes.TRANSFER_REPLAYED;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.core.CoreEvent;
import io.pbft.simulator.check.CoverageProbes;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests state transfers that the cluster outruns, because the receiver's disk is slow for a while. */
class ReplayedTransferTest {
    private static final String SLOW_TRANSFER = " --crash 3@100 --restart 3@1500 --slow-disk 3@1500..4000";

    /** Few runs let the cluster outrun a learner, and a run depends on the feature level. */
    private static final String SLOW_LEARNER =
            " --feature-level 7 --ops 600 --replace-replica 3@1000 --drop-type state-nodes=0.5";

    private static SimResult run(String options) {
        return run(1, 0, options);
    }

    private static SimResult run(int seed, double readShare, String options) {
        String line = "--seed " + seed + " --read-share " + readShare
                + " --clients 4 --latency 20ms..25ms --disk-latency 5ms..8ms"
                + " --parameters checkpointInterval=4,window=16,statusIntervalMillis=50" + options;
        return Simulation.run(SimOptions.parse(List.of(line.split(" "))), false);
    }

    @Test
    void replaySurvivesALyingSourceAndAViewChange() {
        SimResult result = run(" --ops 240 --workload bulk" + SLOW_TRANSFER
                + " --byzantine 1=bad-state-chunk,forge-signature --stop 0@3000 --restart 0@3100");
        assertReached(
                result,
                TRANSFER_REPLAYED,
                STATE_TRANSFER,
                VIEW_CHANGE,
                CoverageProbes.coreEventProbe(CoreEvent.STATE_SOURCE_BANNED));
        assertThat(result.probeHits().get(CoverageProbes.coreEventProbe(CoreEvent.STATE_REPLAY)))
                .as("one attempt, which is never abandoned")
                .isOne();
    }

    @Test
    void replayReproducesConfirmedOutcomesAndTheLedger() {
        assertReached(run(",ledger=1 --ops 400 --confirm-outcomes" + SLOW_TRANSFER), TRANSFER_REPLAYED, STATE_TRANSFER);
    }

    @Test
    void replicaRecoversFromACrashDuringTheReplay() {
        SimResult result = run(" --ops 500 --confirm-outcomes" + SLOW_TRANSFER + " --crash 3@3990 --restart 3@4100");
        assertReached(result, TRANSFER_REPLAYED, STATE_TRANSFER);
    }

    @Test
    void learnerDoesNotReportAStableCheckpointThatItsReplayDiscards() {
        SimResult result = run(6, 0.2, SLOW_LEARNER);
        assertReached(result, TRANSFER_REPLAYED, ERA_CHANGE);
    }

    @Test
    void learnerReplaysUntilItIsReady() {
        SimResult result = run(SLOW_LEARNER);
        assertReached(result, TRANSFER_REPLAYED, ERA_CHANGE);
    }
}
