package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a primary that delays all PRE-PREPAREs by less than the request timeout. */
class SlowPrimaryTest {
    /** The timeouts of a cluster with default parameters. */
    private static final String DEFAULTS = " --parameters requestTimeoutMillis=1000,disconnectedTimeoutMillis=150,"
            + "fairnessTimeoutMillis=4000,viewChangeTimeoutMillis=1000,viewChangeTimeoutMaxMillis=60000,"
            + "statusIntervalMillis=200,clockSkewMillis=10000,batchOperationsMax=2000,pipelineDepth=8";

    private static SimResult run(String line) {
        SimResult result = Simulation.run(SimOptions.parse(List.of((line + DEFAULTS).split(" "))), false);
        assertExercised(result);
        return result;
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 4, 16})
    @DisplayName("A primary that adds 900 ms is replaced, with one client or many")
    void slowPrimaryIsReplaced(int clients) {
        int operations = clients == 1 ? 60 : 40 * clients;
        SimResult slow = run("--seed 1 --clients " + clients + " --ops " + operations + " --byzantine 0=delay=900");
        assertThat(slow.highestView()).isEqualTo(1);
        assertThat(slow.replyCount()).isEqualTo(operations);
    }

    @Test
    @DisplayName("High WAN latency does not get the primary replaced")
    void slowNetworkCausesNoViewChange() {
        SimResult far = run("--seed 3 --clients 8 --ops 200 --replicas 5 --topology wan5");
        assertThat(far.highestView()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"400, 1, 150", "400, 4, 400", "200, 4, 1200"})
    @DisplayName("A delay below half the request timeout gets the primary replaced if agreement is much faster")
    void moderatelySlowPrimaryIsReplaced(int millis, int clients, int operations) {
        SimResult slow =
                run("--seed 1 --clients " + clients + " --ops " + operations + " --byzantine 0=delay=" + millis);

        assertThat(slow.highestView()).isEqualTo(1);
        assertThat(slow.replyCount()).isEqualTo(operations);
    }

    @Test
    @DisplayName("Queueing behind earlier batches does not count as primary delay")
    void queueingCausesNoViewChange() {
        String line = "--seed 53 --ops 250 --workload append --think 18685us --read-share 0.18"
                + " --latency 12500us..27777us --gst 0ms --parameters batchOperationsMax=1,checkpointInterval=13,"
                + "fairnessTimeoutMillis=1000,pipelineDepth=1,requestTimeoutMillis=250,statusIntervalMillis=120,"
                + "viewChangeTimeoutMaxMillis=3000,viewChangeTimeoutMillis=180,window=37";
        SimResult queued = Simulation.run(SimOptions.parse(List.of(line.split(" "))), false);

        assertThat(queued.violations()).isEmpty();
        assertThat(queued.highestView()).isZero();
    }

    @Test
    @DisplayName("A delay of 10 ms is tolerated")
    void smallDelayIsTolerated() {
        SimResult slow = run("--seed 1 --ops 2000 --byzantine 0=delay=10");
        assertThat(slow.highestView()).isZero();
    }
}
