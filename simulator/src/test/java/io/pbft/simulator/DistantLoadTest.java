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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Bounds the waits that the protocol adds across regions. Virtual time excludes TCP and the CPUs. The bounds do not
 * cover confirmed outcomes, which add two fsyncs and which the simulator enables for every eleventh seed.
 */
class DistantLoadTest {
    /** A quarter of the client's distance of 137 ms, rounded to ticks. */
    private static final int CLIENT_PACE_MILLIS = 30;

    private static final int JITTER_MILLIS = 10;

    /** The latencies of a series of writes, and that of a later write without any load. */
    private record Latencies(List<Long> millis, long aloneMillis) {
        long bound(int paces) {
            return aloneMillis + (long) paces * CLIENT_PACE_MILLIS + JITTER_MILLIS;
        }

        List<Long> above(long bound) {
            return millis.stream().filter(latency -> latency > bound).toList();
        }
    }

    private static Latencies write(String diskLatency, int seed, int count) {
        String line = "--topology wan5 --gst 0ms --clients 3 --latency 100us..2ms --disk-latency " + diskLatency;
        SimOptions options = SimOptions.parse(List.of((line + " --seed " + seed).split(" ")));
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
        return new Latencies(millis, alone);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    void firstWritesOfANewPrimaryDoNotWaitForALatencySample(int seed) {
        Latencies first = write("1ms..2ms", seed, 50);
        assertThat(first.above(first.bound(1))).isEmpty();
    }

    /** The run has more batches than the window, and the disks make agreement longer than two round trips. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    @Tag("slow")
    void steadyWritesWaitNeitherForCheckpointsNorForLatencySamples(int seed) {
        Latencies all = write("30ms..30ms", seed, 900);
        assertThat(all.above(all.bound(2))).isEmpty();
        // Writes can wait for a second pace only while the load starts. A shorter run with the same seed has all of
        // these.
        assertThat(all.above(all.bound(1)))
                .isEqualTo(write("30ms..30ms", seed, 100).above(all.bound(1)));
    }
}
