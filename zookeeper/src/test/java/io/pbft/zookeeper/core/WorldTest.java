package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.zookeeper.tree.Mirror;
import org.junit.jupiter.api.Test;

/** Checks the ordering and session guarantees under random faults. */
class WorldTest {
    private static final int SEEDS = 20;
    private static final int FRONT_ENDS = 3;
    private static final int PROGRAMS = 5;
    private static final int FAULTS = 60;
    private static final int CALM_MILLIS = 60_000;

    @Test
    void programsSeeOneOrderAndKeepTheirLocks() {
        int answers = 0;
        int ends = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            World world = new World(seed, FRONT_ENDS, PROGRAMS);
            for (int i = 0; i < FAULTS; i++) {
                fault(world);
                for (int millis = world.random.nextInt(4_000); millis > 0; millis -= 100) {
                    world.run(100);
                    locksHold(world, "seed " + seed + " at " + world.now);
                }
            }
            world.run(CALM_MILLIS);
            for (Program program : world.programs) {
                int before = program.answers;
                world.run(2_000);
                assertThat(program.isServed() && program.answers > before)
                        .as("seed %s: the client recovers", seed)
                        .isTrue();
                answers += program.answers;
                ends += program.ends;
            }
        }
        assertThat(answers).isGreaterThan(SEEDS * PROGRAMS * 100);
        assertThat(ends)
                .as("expired sessions, without which the lock check would be vacuous")
                .isPositive();
    }

    private static void locksHold(World world, String as) {
        Mirror tree = world.tree.load();
        for (Program program : world.programs) {
            if (program.thinksItHasTheLock()) {
                assertThat(tree.find(program.lock()))
                        .as("%s: %s", as, program.lock())
                        .isPresent();
            }
        }
    }

    private static void fault(World world) {
        World.Host host = world.hosts.get(world.random.nextInt(FRONT_ENDS));
        int millis = world.random.nextInt(15_000);
        switch (world.random.nextInt(8)) {
            case 0 -> host.crash();
            case 1 -> host.sleep(millis);
            case 2, 3 -> host.cutOff(millis);
            case 4 -> world.loseQuorum(millis);
            case 5, 6 -> world.programs.get(world.random.nextInt(PROGRAMS)).breakConnection();
            default -> world.run(1_000);
        }
    }
}
