package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static io.pbft.simulator.SimAssertions.assertReached;
import static io.pbft.simulator.TracedRun.text;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests crashes, graceful stops and restarts of replicas and clients. */
class ProcessFaultsTest {
    private static TracedRun ok(String line) {
        TracedRun run = TracedRun.run(line);
        assertExercised(run.result());
        return run;
    }

    /** A crash may lose votes, so the replica abstains in its reserved range. A graceful stop loses none. */
    @Test
    void replicaVotesImmediatelyAfterStopButNotAfterCrash() {
        String others = " --ops 96 --read-share 0";
        assertThat(preparesSoonAfterTheRestart(ok("--seed 31 --stop 2@200 --restart 2@210" + others)))
                .isGreaterThan(3);
        assertThat(preparesSoonAfterTheRestart(ok("--seed 31 --crash 2@200 --restart 2@210" + others)))
                .isZero();
    }

    private static long preparesSoonAfterTheRestart(TracedRun run) {
        return run.sent("r2", "PREPARE").stream()
                .mapToLong(line -> TracedRun.number(line, "t"))
                .filter(micros -> micros > 210_000 && micros < 260_000)
                .count();
    }

    @Test
    void clusterSurvivesFullRestart() {
        TracedRun run = ok("--seed 32 --stop 0@100 --stop 1@110 --stop 2@120 --stop 3@130"
                + " --restart 0@300 --restart 1@310 --restart 2@320 --restart 3@330");
        assertThat(run.events("stop", line -> true)).hasSize(4);
        assertThat(run.events("start", line -> true)).hasSize(8);
        assertThat(run.result().replyCount()).isEqualTo(48);
    }

    @Test
    void restartedClientContinuesInNewSession() {
        TracedRun run = ok("--seed 33 --restart-client 1@200");
        assertThat(run.events("restart", line -> text(line, "at").equals("c1"))).hasSize(1);
        assertThat(run.events(
                        "answer",
                        line -> text(line, "at").equals("c1")
                                && TracedRun.number(line, "t") > 200_000
                                && !text(line, "detail").equals("outcome unknown")))
                .isNotEmpty();
    }

    @Test
    void offlineConfigurationRequiresAllReplicasStopped() {
        String change = " --configure 250=sessionWindow=16,sessionsPerClient=9";
        TracedRun refused = TracedRun.run("--seed 34" + change);
        assertReached(refused.result());
        assertThat(refused.events("configure", line -> text(line, "detail").startsWith("refused, a replica runs")))
                .hasSize(1);
        StringBuilder all = new StringBuilder("--seed 34" + change);
        for (int i = 0; i < 4; i++) {
            all.append(" --stop ").append(i).append("@200 --restart ").append(i).append("@300");
        }
        TracedRun changed = ok(all.toString());
        assertThat(changed.events(
                        "configure", line -> text(line, "detail").equals("sessionWindow=16,sessionsPerClient=9")))
                .hasSize(1);
        assertThat(changed.result().replyCount()).isEqualTo(48);
    }

    /**
     * After the clocks are set back, the agreed time stays constant until they catch up. Backups would reject a
     * PRE-PREPARE made with the old time at the moment of the step, which costs one view change, but this run has no such
     * PRE-PREPARE.
     */
    @Test
    void agreedTimeNeverGoesBackward() {
        StringBuilder line = new StringBuilder("--seed 36");
        for (int i = 0; i < 4; i++) {
            line.append(" --step-clock ")
                    .append(i)
                    .append("@100=60s --step-clock ")
                    .append(i)
                    .append("@250=-60s");
        }
        TracedRun run = ok(line.toString());
        assertThat(run.events("step-clock", event -> true)).hasSize(8);
        assertThat(run.result().highestView()).isZero();
    }

    /**
     * Each operation writes or deletes hundreds of entries. A replica that missed some of them fetches the resulting
     * state.
     */
    @Test
    void bulkWritesAndDeletesSurviveStateTransfer() {
        TracedRun run =
                ok("--seed 36 --workload bulk --ops 160 --read-share 0 --crash 3@150 --restart 3@900 --crash 1@950"
                        + " --restart 1@1000 --parameters checkpointInterval=3,window=6");
        assertThat(run.events("note", line -> text(line, "at").equals("r3")))
                .anyMatch(line -> text(line, "detail").startsWith("STATE_TRANSFER_FINISHED"));
        assertThat(run.result().replyCount()).isEqualTo(160);
    }
}
