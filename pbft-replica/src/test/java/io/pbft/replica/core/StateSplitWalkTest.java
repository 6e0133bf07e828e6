package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ProtocolParameters;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs replicas with different application versions under random crashes, restarts and message loss. The service must
 * resume once all replicas run the same version and at most f of them are down.
 */
class StateSplitWalkTest {
    private static final ProtocolParameters PARAMETERS = new ProtocolParameters(
            32,
            128,
            4,
            100,
            1 << 20,
            10,
            500,
            100,
            2_000,
            500,
            8_000,
            100,
            5_000,
            64,
            4,
            1 << 20,
            0,
            0,
            ProtocolParameters.NO_PREFERRED_PRIMARY);

    /** One random scenario, which its seed determines. */
    private static final class Walk {
        private final Random random;
        private final CoreHarness world;
        private final int faulty;
        private int operations;

        Walk(long seed) {
            this.random = new Random(seed);
            this.world = new CoreHarness(List.of(4, 5, 7).get(random.nextInt(3)), PARAMETERS);
            this.faulty = (world.n - 1) / 3;
        }

        private void order(int count) {
            for (int i = 0; i < count; i++) {
                submit(operations++);
                world.deliver();
            }
        }

        private void submit(int operation) {
            world.submit(operation / 64, 1 + operation % 64, "op" + operation, world.all());
        }

        private void waitIntervals(int count) {
            world.tick(count * world.ticks(PARAMETERS.statusIntervalMillis()));
        }

        private List<Integer> gone() {
            return world.nodes.stream()
                    .filter(node -> !node.up)
                    .map(node -> node.id)
                    .toList();
        }

        private void start(int id, String version) {
            world.crash(id);
            world.node(id).version = version;
            world.node(id).store = true;
            world.restart(id);
        }

        private void loses(double share) {
            world.link = letter -> letter.from().isClient() || random.nextDouble() >= share;
        }

        private void step() {
            int id = random.nextInt(world.n);
            CoreHarness.Node node = world.node(id);
            switch (random.nextInt(8)) {
                case 0, 1 -> start(id, random.nextBoolean() ? "" : " of another version");
                case 2 -> {
                    if (gone().size() < faulty || !node.up) {
                        world.crash(id);
                    }
                }
                case 3 -> node.promisesUntilCrash = gone().size() < faulty ? 1 + random.nextInt(6) : Integer.MAX_VALUE;
                case 4 -> loses(random.nextInt(3) * 0.2);
                case 5 -> {
                    node.store = !node.store;
                    if (node.up && node.store) {
                        world.persistSnapshots(node);
                    }
                }
                default -> waitIntervals(random.nextInt(8));
            }
            for (int back : gone()) {
                if (gone().size() > faulty) {
                    start(back, world.node(back).version);
                }
            }
        }

        void run() {
            order(32 + random.nextInt(10));
            waitIntervals(2);
            for (int id = 0; id < world.n; id++) {
                if (random.nextBoolean()) {
                    start(id, " of another version");
                    waitIntervals(random.nextInt(6));
                }
            }
            for (int i = 0; i < 6; i++) {
                order(random.nextInt(30));
                step();
            }
            int steps = random.nextInt(20);
            for (int i = 0; i < steps; i++) {
                step();
            }
            goesOn();
        }

        private void goesOn() {
            world.link = letter -> true;
            for (CoreHarness.Node node : world.nodes) {
                node.promisesUntilCrash = Integer.MAX_VALUE;
                node.store = true;
                if (node.up) {
                    world.persistSnapshots(node);
                }
            }
            List<Integer> wrong = new ArrayList<>();
            world.nodes.forEach(node -> {
                if (!node.version.isEmpty()) {
                    wrong.add(node.id);
                }
            });
            for (int id : wrong) {
                start(id, "");
                waitIntervals(random.nextInt(12));
            }
            if (gone().isEmpty() && random.nextBoolean()) {
                world.crash(random.nextInt(world.n));
            }
            waitIntervals(200);
            order(100);
            for (int operation = 0; operation < operations; operation++) {
                // The replicas that had the request queued may have crashed.
                submit(operation);
            }
            waitIntervals(300);
            List<CoreHarness.Node> up =
                    world.nodes.stream().filter(node -> node.up).toList();
            String where = up.stream()
                    .map(node -> node.id + ": " + node.report().status() + " view "
                            + node.report().view() + ", executed "
                            + node.report().lastExecuted() + ", stable "
                            + node.report().stableCheckpoint())
                    .toList()
                    .toString();
            for (CoreHarness.Node node : up) {
                assertThat(node.executed).as(where).hasSize(operations).isEqualTo(up.get(0).executed);
                RestartTest.neverContradictsItself(node);
            }
        }
    }

    /**
     * Regression seeds for permanent stalls, caused by an undetected divergence or by fetching the wrong version's
     * state.
     */
    @ParameterizedTest
    @ValueSource(longs = {283, 438, 532, 666, 751, 1027, 1049, 1058, 1073, 1169, 1170})
    @Tag("slow")
    void previouslyFailingSeedsPass(long seed) {
        new Walk(seed).run();
    }

    @Test
    void serviceResumesAfterDivergence() {
        for (long seed = 0; seed < 10; seed++) {
            new Walk(seed).run();
        }
    }
}
