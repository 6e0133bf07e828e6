package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.zookeeper.mirror.TreeMirror;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the ordering and session guarantees under random faults. */
@Tag("seeded")
class FrontEndSimulationTest {
    private static final int SEEDS = Boolean.getBoolean("tests.long") ? 20 : 6;
    private static final int FRONT_ENDS = 3;
    private static final int CLIENTS = 5;
    private static final int FAULTS = 60;
    private static final int CALM_MILLIS = 60_000;

    @Test
    void orderingAndLocksHoldUnderRandomFaults() {
        int answers = 0;
        int expirations = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            Simulation simulation = new Simulation(seed, FRONT_ENDS, CLIENTS);
            for (int i = 0; i < FAULTS; i++) {
                fault(simulation);
                for (int millis = simulation.random.nextInt(4_000); millis > 0; millis -= 100) {
                    simulation.run(100);
                    locksHold(simulation, "seed " + seed + " at " + simulation.now);
                }
            }
            simulation.run(CALM_MILLIS);
            for (SimulatedClient zkClient : simulation.clients) {
                int before = zkClient.answers;
                simulation.run(2_000);
                assertThat(zkClient.isServed() && zkClient.answers > before)
                        .as("seed %s: the client recovers", seed)
                        .isTrue();
                answers += zkClient.answers;
                expirations += zkClient.expirations;
            }
        }
        assertThat(answers).isGreaterThan(SEEDS * CLIENTS * 100);
        assertThat(expirations)
                .as("expired sessions, without which the lock check would be vacuous")
                .isPositive();
    }

    private static void locksHold(Simulation simulation, String as) {
        TreeMirror tree = simulation.tree.load();
        for (SimulatedClient zkClient : simulation.clients) {
            if (zkClient.assumesItHoldsLock()) {
                assertThat(tree.find(zkClient.lock()))
                        .as("%s: %s", as, zkClient.lock())
                        .isPresent();
            }
        }
    }

    private static void fault(Simulation simulation) {
        Simulation.Host host = simulation.hosts.get(simulation.random.nextInt(FRONT_ENDS));
        int millis = simulation.random.nextInt(15_000);
        switch (simulation.random.nextInt(8)) {
            case 0 -> host.crash();
            case 1 -> host.sleep(millis);
            case 2, 3 -> host.cutOff(millis);
            case 4 -> simulation.loseQuorum(millis);
            case 5, 6 ->
                simulation.clients.get(simulation.random.nextInt(CLIENTS)).breakConnection();
            default -> simulation.run(1_000);
        }
    }
}
