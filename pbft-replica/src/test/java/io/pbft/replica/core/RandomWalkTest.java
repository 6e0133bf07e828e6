package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs correct cores under random reordering, loss, duplication, disk stalls, partitions and crashes. The replicas must
 * never execute different batches, and once the faults stop, every request must be executed exactly once.
 */
@Tag("seeded")
class RandomWalkTest {
    private static final int OPERATIONS = 60;
    private static final int SEEDS = Boolean.getBoolean("tests.long") ? 100 : 25;
    private static final int SEEDS_OF_OTHER_SIZES = 5;

    @ParameterizedTest
    @ValueSource(ints = {4, 6, 7})
    void replicasExecuteSameOperationsExactlyOnce(int n) {
        for (int seed = 0; seed < SEEDS; seed++) {
            walk(n, seed);
        }
    }

    /** Covers larger clusters and sizes other than 3f + 1. */
    @ParameterizedTest
    @ValueSource(ints = {5, 8, 10, 13})
    @Tag("slow")
    void replicasExecuteSameOperationsAtOtherClusterSizes(int n) {
        for (int seed = 0; seed < SEEDS_OF_OTHER_SIZES; seed++) {
            walk(n, seed);
        }
    }

    /**
     * Regression cases, by cluster size and seed. In (7, 172), two kinds of catch-up request shared a round-robin
     * counter, so the only replica that could respond was never asked.
     */
    @ParameterizedTest
    @CsvSource({"4, 172", "7, 172"})
    void previouslyFailingSeedsPass(int n, int seed) {
        walk(n, seed);
    }

    private static void walk(int n, int seed) {
        try {
            new Walk(n, seed).run();
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("n = " + n + ", seed = " + seed + ": " + e.getMessage(), e);
        }
    }

    private static final class Walk {
        private final CoreHarness world;
        private final Random random;
        private final double loss;
        private final double crashes;
        private final double stalls;
        private int submitted;
        private int cutOff = -1;
        /** The batch that any replica executed at each sequence number. */
        private final Map<Long, Digest> history = new TreeMap<>();

        Walk(int n, int seed) {
            world = new CoreHarness(n);
            random = new Random(seed);
            loss = random.nextInt(3) * 0.05;
            crashes = random.nextInt(3) * 0.002;
            stalls = random.nextInt(3) * 0.003;
            world.link = letter -> true;
        }

        void run() {
            for (int step = 0; step < 6_000; step++) {
                act();
            }
            heal();
            check();
        }

        private void act() {
            if (submitted < OPERATIONS && random.nextInt(60) == 0) {
                submit();
            }
            if (random.nextDouble() < crashes) {
                crashOrRestart();
            }
            if (random.nextDouble() < stalls) {
                CoreHarness.Node node = world.node(random.nextInt(world.n));
                node.disk = !node.disk;
                if (node.disk && node.up) {
                    world.persistPromises(node);
                    world.step(node.id, new Input.ConnectionChanged((node.id + 1) % world.n, true));
                }
            }
            if (random.nextInt(800) == 0) {
                cutOff = cutOff < 0 ? random.nextInt(world.n) : -1;
            }
            if (random.nextInt(40) == 0) {
                tickSome();
            }
            deliverOne();
        }

        private void submit() {
            int client = submitted % 4;
            int[] to = random.nextInt(4) == 0 ? world.all() : new int[] {random.nextInt(world.n)};
            world.submit(client, 1 + submitted / 4, "op" + submitted, to);
            submitted++;
        }

        private void crashOrRestart() {
            List<Integer> down = new ArrayList<>();
            for (CoreHarness.Node node : world.nodes) {
                if (!node.up) {
                    down.add(node.id);
                }
            }
            if (!down.isEmpty() && random.nextBoolean()) {
                world.node(down.get(0)).disk = true;
                world.restart(down.get(0));
            } else if (down.size() < world.n) {
                // More than f replicas may be down at once, which affects only liveness.
                world.crash(random.nextInt(world.n));
            }
        }

        private void tickSome() {
            for (CoreHarness.Node node : world.nodes) {
                if (node.up && random.nextInt(4) != 0) {
                    world.step(node.id, new Input.Tick(world.wallMillis() + submitted));
                }
            }
        }

        private void deliverOne() {
            if (world.inFlight.isEmpty()) {
                return;
            }
            List<CoreHarness.Envelope> mail = new ArrayList<>(world.inFlight);
            CoreHarness.Envelope letter = mail.remove(random.nextInt(Math.min(mail.size(), 30)));
            if (random.nextInt(50) == 0) {
                mail.add(letter);
            }
            world.inFlight.clear();
            world.inFlight.addAll(mail);
            boolean cut =
                    cutOff >= 0 && (letter.to() == cutOff) != (letter.from().index() == cutOff);
            if (world.node(letter.to()).up && !cut && random.nextDouble() >= loss) {
                world.step(letter.to(), new Input.Received(world.verified(letter.from(), letter.message())));
            }
        }

        private void heal() {
            for (CoreHarness.Node node : world.nodes) {
                node.disk = true;
                if (node.up) {
                    world.persistPromises(node);
                } else {
                    world.restart(node.id);
                }
            }
            // Clients resend their requests.
            for (int i = 0; i < submitted; i++) {
                world.submit(i % 4, 1 + i / 4, "op" + i, world.all());
            }
            world.deliver();
            world.tick(4_000);
        }

        private void check() {
            List<String> order = world.node(0).executed;
            assertThat(order).hasSize(submitted);
            assertThat(new HashSet<>(order)).hasSize(submitted);
            for (CoreHarness.Node node : world.nodes) {
                assertThat(node.executed).as("replica %d", node.id).isEqualTo(order);
                // All replicas are correct, so no crash may produce evidence of equivocation.
                assertThat(node.effects(Effect.StoreEvidence.class))
                        .as("replica %d", node.id)
                        .isEmpty();
                for (Effect.Execute execute : node.effects(Effect.Execute.class)) {
                    Digest other = history.putIfAbsent(execute.seq(), execute.seed());
                    assertThat(other == null || other.equals(execute.seed()))
                            .as("one batch for sequence number %d", execute.seq())
                            .isTrue();
                }
            }
        }
    }
}
