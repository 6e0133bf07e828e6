package io.pbft.simulator;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.Service;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.world.SplitMix64;
import java.util.Random;
import java.util.stream.IntStream;

/**
 * Splits the outcomes of a batch two against two, and then restarts replicas while a request waits. In even seeds, the next
 * primary has missed that batch. No further batch may prepare, because an approved repair would not list it.
 */
public final class PauseScenario {
    private final Random random;
    private final RepairCluster cluster;
    private boolean splits;

    private PauseScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 2));
        cluster = new RepairCluster(
                "--seed " + seed,
                FeatureLevel.NEWEST,
                (version, node) -> new RandomService(() -> splits && node.compareTo("r2") < 0, () -> {}));
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new PauseScenario(seed).run(seed % 2 == 0);
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void run(boolean missesBatch) {
        cluster.start(0);
        long splitSeq = cluster.await(write()).seq() + 1;
        cluster.sleep(100);
        splits = true;
        if (missesBatch) {
            cluster.stop(1);
        }
        long split = write();
        cluster.sleep(2_000 + random.nextInt(200));
        long waiting = write();
        for (int round = 0; round < 3; round++) {
            int restarted = random.nextBoolean() ? 4 : 2;
            IntStream.range(0, restarted).forEach(cluster::stop);
            IntStream.range(0, restarted).forEach(cluster::restart);
            cluster.send(waiting);
            cluster.sleep(3_000);
        }
        OutcomeCheck.require(
                cluster.preparedBatches(splitSeq, cluster.genesis.era()).values().stream()
                        .allMatch(prepared -> prepared.batch().isNull()),
                "a further batch prepares during a divergence");
        OutcomeCheck.require(
                cluster.preparedBatches(splitSeq - 1, cluster.genesis.era()).containsKey(splitSeq)
                        && !cluster.replies.containsKey(split),
                "the outcomes have not split");
    }

    private long write() {
        return cluster.submit(0, "client", Service.prefix(RepairCluster.SERVICE).concat(Bytes.utf8("write")));
    }
}
