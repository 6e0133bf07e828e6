package io.pbft.simulator;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Overloads a healthy cluster with correct clients, and times a light client. Virtual time excludes the CPUs, so slow disks
 * and a short pipeline limit the capacity instead. All timeouts have their defaults.
 */
public final class OverloadScenario {
    private static final long LIGHT_MILLIS_MAX = 2_000;
    private static final long RECOVERY_MICROS_MAX = 300_000_000;

    private final World world;
    private final RunCheckers checks;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final FixedRateClient light;
    private final List<FixedRateClient> busy;

    /** The most requests that the first primary has queued. */
    int queuedMax;

    /** @param firstHeap the heap of the first primary. Its backups have large heaps, so they queue requests that it rejects */
    OverloadScenario(long seed, int busyClients, int diskMillis, ReplicaHeap firstHeap) {
        String line = "--seed " + seed + " --clients " + (busyClients + 1) + " --gst 0ms --latency 100us..2ms"
                + " --disk-latency " + diskMillis + "ms.." + diskMillis + "ms";
        ProtocolParameters parameters = ProtocolParameters.builder()
                .pipelineDepth(1)
                .batchBytesMax(512 << 10)
                .build();
        SimOptions options = SimOptions.parse(List.of(line.split(" "))).toBuilder()
                .parameters(parameters)
                .build();
        world = new World(options, false);
        checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < options.replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), true, checks));
        }
        setHeap(replicas.getFirst(), firstHeap);
        light = new FixedRateClient(world, 0, checks);
        busy = IntStream.rangeClosed(1, busyClients)
                .mapToObj(id -> new FixedRateClient(world, id, checks))
                .toList();
        replicas.forEach(replica -> replica.start(false));
        light.start();
        busy.forEach(FixedRateClient::start);
    }

    private static void setHeap(ReplicaNode replica, ReplicaHeap heap) {
        Config old = replica.config();
        replica.setNextStartConfig(new Config(
                old.self(),
                old.quorum(),
                old.clients(),
                old.parameters(),
                old.terms(),
                old.founders(),
                old.era(),
                old.links(),
                heap));
    }

    /**
     * Runs a load in which a round of full requests would exceed the fairness timeout. Returns the first violation as {@code
     * CHECK: TEXT}, or an empty string if the run passed.
     */
    public static String firstViolation(long seed) {
        OverloadScenario scenario = new OverloadScenario(seed, 24, 200, ReplicaHeap.LARGEST);
        scenario.submitBacklogs(130, 8_000);
        long lightMillis = IntStream.range(0, 10)
                .mapToLong(_ -> scenario.light.write(1, 0).getFirst())
                .max()
                .orElseThrow();
        String violation = scenario.recover();
        if (lightMillis > LIGHT_MILLIS_MAX) {
            return "latency: the light client waited " + lightMillis + " ms";
        }
        long view = scenario.firstPrimary().view();
        return view > 0 ? "calm: the overload caused " + view + " view changes" : violation;
    }

    /** Lets each busy client submit all of its writes at once. */
    void submitBacklogs(int writes, int valueBytes) {
        String value = "v".repeat(valueBytes);
        busy.forEach(client -> IntStream.range(0, writes).forEach(_ -> client.submit(value)));
    }

    /** Runs the cluster until all writes are answered, and returns the first violation or an empty string. */
    String recover() {
        long endMicros = world.now() + RECOVERY_MICROS_MAX;
        for (long events = 0; !busy.stream().allMatch(FixedRateClient::isIdle); events++) {
            if (world.now() > endMicros) {
                return "liveness: the cluster did not answer all writes";
            }
            world.eventQueue().runNextEvent();
            if (events % 100 == 0) {
                queuedMax = Math.max(queuedMax, firstPrimary().queuedRequests());
            }
        }
        return checks.findings().violations().stream()
                .map(Object::toString)
                .findFirst()
                .orElse("");
    }

    ReplicaReport firstPrimary() {
        return replicas.getFirst().report().orElseThrow();
    }
}
