package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bounds the waits that the protocol adds across regions. Virtual time excludes TCP and the CPUs. */
class DistantLoadTest {
    /** A quarter of the client's distance of 137 ms, rounded to ticks. */
    private static final int CLIENT_PACE_MILLIS = 30;

    private static final int JITTER_MILLIS = 10;

    private static void assertWritesWaitOnlyForTheClientsPace(String diskLatency, int count) {
        String line = "--topology wan5 --gst 0ms --clients 3 --latency 100us..2ms --disk-latency " + diskLatency;
        SimOptions options = SimOptions.parse(List.of(line.split(" ")));
        World world = new World(
                options.toBuilder().parameters(ProtocolParameters.DEFAULT).build(), false);
        List<ReplicaNode> replicas = new ArrayList<>();
        RunCheckers checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < options.replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), true, checks));
        }
        FixedRateClient client = new FixedRateClient(world, 2, checks);
        replicas.forEach(replica -> replica.start(false));
        client.start();

        List<Long> millis = client.write(count, 10_000);
        long alone = client.write(1, 0).get(0);

        assertThat(checks.findings().violations()).isEmpty();
        assertThat(alone).isLessThan(1_000);
        assertThat(millis.get(count - 1)).isLessThanOrEqualTo(alone + CLIENT_PACE_MILLIS + JITTER_MILLIS);
    }

    @Test
    void firstWritesOfANewPrimaryDoNotWaitForALatencySample() {
        assertWritesWaitOnlyForTheClientsPace("1ms..2ms", 50);
    }

    /** The run has more batches than the window, and the disks make agreement longer than two round trips. */
    @Test
    @Tag("slow")
    void steadyWritesWaitNeitherForCheckpointsNorForLatencySamples() {
        // The level selects the random delays. With other delays, about 1% of the writes can wait for a second pace.
        assertWritesWaitOnlyForTheClientsPace("30ms..30ms --feature-level 3", 900);
    }
}
