package io.pbft.simulator;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.workload.WorkloadMachine;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/** Measures the latency of writes in virtual time, with the default parameters. Not thread-safe. */
public final class ConfirmationDelay {
    private final World world;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final FixedRateClient client;

    /** The client never calls the jar, but its presence chains every batch. */
    private record UnusedJar(boolean isActive) implements Application {
        private static final PinnedJar JAR =
                PinnedJar.of(RepairCluster.SERVICE, 1, () -> new RandomService(() -> false, () -> {}));

        @Override
        public StateMachine newMachine(String node, boolean correct) {
            return Services.of(new WorkloadMachine()).withJars(JarStore.of().add(JAR));
        }

        @Override
        public List<JarVersion> jars() {
            return isActive ? List.of(JAR.version()) : List.of();
        }

        @Override
        public Call generateCall(long number) {
            throw new UnsupportedOperationException("the client generates its own operations");
        }

        @Override
        public boolean isFastRead(long number) {
            return false;
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }

    ConfirmationDelay(String commandLine, boolean confirms) {
        String line = commandLine + " --gst 0ms --disk-latency 1ms..2ms --feature-level " + FeatureLevel.NEWEST;
        SimOptions options = SimOptions.parse(List.of(line.split(" "))).toBuilder()
                .parameters(ProtocolParameters.DEFAULT)
                .build();
        world = new World(options, false, unused -> new UnusedJar(confirms));
        RunCheckers checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < options.replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), true, checks));
        }
        client = new FixedRateClient(world, 2, checks);
        replicas.forEach(replica -> replica.start(false));
        client.start();
    }

    /** Returns the sorted latencies in milliseconds. */
    List<Long> write(int count, long intervalMicros) {
        return client.write(count, intervalMicros);
    }

    /** Makes the primary leave replica 3 out of the agreement, and withhold its own votes for outcomes. */
    ConfirmationDelay withExcludedBackup() {
        new OutcomeLiar(world, replicas.get(0), vote -> false, 3).install();
        return this;
    }

    /** Returns a violation if replies wait until an excluded backup catches up by itself, and otherwise an empty string. */
    public static String firstViolation(long seed) {
        long millis = Collections.max(new ConfirmationDelay("--seed " + seed, true).withExcludedBackup().write(30, 70_000));
        return millis <= ProtocolParameters.DEFAULT.statusIntervalMillis() / 2
                ? ""
                : "latency: a write takes " + millis + " ms while the primary excludes a backup";
    }
}
