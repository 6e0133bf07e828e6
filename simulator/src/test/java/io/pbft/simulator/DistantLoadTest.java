package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.node.DistantLoad;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bounds the waits that the protocol adds across regions. Virtual time excludes TCP and the CPUs. */
class DistantLoadTest {
    /** A quarter of the client's distance of 137 ms, rounded to ticks. */
    private static final int CLIENT_PACE_MILLIS = 30;

    private static final int JITTER_MILLIS = 10;

    private static DistantLoad start(String diskLatency) {
        String line = "--topology wan5 --gst 0ms --clients 3 --latency 100us..2ms --disk-latency " + diskLatency;
        SimOptions.Builder options = SimOptions.parse(List.of(line.split(" "))).toBuilder();
        options.parameters = ProtocolParameters.DEFAULT;
        return new DistantLoad(options.build(), 2);
    }

    private static void assertWritesWaitOnlyForTheClientsPace(DistantLoad load, int count) {
        List<Long> millis = load.write(count, 100);
        long alone = load.write(1, 1).get(0);

        assertThat(millis.get(count - 1)).isLessThanOrEqualTo(alone + CLIENT_PACE_MILLIS + JITTER_MILLIS);
    }

    @Test
    void firstWritesOfANewPrimaryDoNotWaitForALatencySample() {
        assertWritesWaitOnlyForTheClientsPace(start("1ms..2ms"), 50);
    }

    /** The run has more batches than the window, and the disks make agreement longer than two round trips. */
    @Test
    @Tag("slow")
    void steadyWritesWaitNeitherForCheckpointsNorForLatencySamples() {
        assertWritesWaitOnlyForTheClientsPace(start("30ms..30ms"), 900);
    }
}
