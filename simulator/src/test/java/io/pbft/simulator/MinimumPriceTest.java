package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.JarMachine;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.workload.UnusedJarApplication;
import io.pbft.simulator.workload.WorkloadMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Computes the rates in docs/reference/batch-budget.md, in virtual time and with confirmed outcomes. */
@Tag("long")
class MinimumPriceTest {
    private static final int CALLS = 30_000;

    private record Priced(int minSteps) implements Application {
        @Override
        public StateMachine newMachine(String node, boolean correct) {
            return new JarMachine(new WorkloadMachine(), new JarRules(WorkLimits.DEFAULT, 6, true, minSteps));
        }

        @Override
        public Call generateCall(long number) {
            throw new UnsupportedOperationException("the client creates its own calls");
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

    @ParameterizedTest
    @CsvSource({"0, 14527", "16384, 2711", "65536, 770"})
    void oneKeyReachesThePublishedRateAcrossRegions(int minSteps, long callsPerSecond) {
        SimOptions options =
                SimOptions.parse(List.of("--topology", "wan5", "--feature-level", "6", "--gst", "0ms")).toBuilder()
                        .parameters(ProtocolParameters.DEFAULT)
                        .build();
        World world = new World(options, false, random -> new UnusedJarApplication(new Priced(minSteps)));
        List<ReplicaNode> replicas = new ArrayList<>();
        RunCheckers checks = new RunCheckers(world, replicas::get);
        for (int id = 0; id < options.replicas(); id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), false, checks));
        }
        FixedRateClient client = new FixedRateClient(world, 0, checks);
        replicas.forEach(replica -> replica.start(false));
        client.start();

        long millis = client.write(CALLS, 0).get(CALLS - 1);

        assertThat(replicas).allMatch(replica -> replica.report().orElseThrow().view() == 0);
        assertThat(1_000L * CALLS / millis).isCloseTo(callsPerSecond, Percentage.withPercentage(5));
    }
}
