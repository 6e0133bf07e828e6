package io.pbft.simulator;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.BuiltInApplication;
import io.pbft.simulator.workload.UnusedJarApplication;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Measures the latency of writes in virtual time, with the default parameters. Not thread-safe. */
public final class ConfirmationDelay {
    private final FixedRateClient client;

    /** @param excludesBackup whether the primary leaves replica 3 out of the agreement, and withholds its own OUTCOMEs */
    ConfirmationDelay(String commandLine, boolean confirms, boolean excludesBackup) {
        String line = commandLine + " --gst 0ms --disk-latency 1ms..2ms";
        SimOptions options = SimOptions.parse(List.of(line.split(" "))).toBuilder()
                .parameters(ProtocolParameters.DEFAULT)
                .build();
        World world = new World(options, false, random -> {
            Application plain = new BuiltInApplication(Workload.KV, 0, random);
            return confirms ? new UnusedJarApplication(plain) : plain;
        });
        List<ReplicaNode> replicas = new ArrayList<>();
        RunCheckers checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < options.replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), true, checks));
        }
        if (excludesBackup) {
            new OutcomeLiar(world, replicas.get(0), vote -> false, 3).install();
        }
        client = new FixedRateClient(world, 2, checks);
        replicas.forEach(replica -> replica.start(false));
        client.start();
    }

    /** Returns the sorted latencies in milliseconds. */
    List<Long> write(int count, long intervalMicros) {
        return client.write(count, intervalMicros);
    }

    /** Returns a violation if replies wait until an excluded backup catches up by itself, and otherwise an empty string. */
    public static String firstViolation(long seed) {
        long millis = Collections.max(new ConfirmationDelay("--seed " + seed, true, true).write(30, 70_000));
        return millis <= ProtocolParameters.DEFAULT.statusIntervalMillis() / 2
                ? ""
                : "latency: a write takes " + millis + " ms while the primary excludes a backup";
    }
}
