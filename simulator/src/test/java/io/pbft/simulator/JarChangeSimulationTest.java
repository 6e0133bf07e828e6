package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.Service;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class JarChangeSimulationTest {
    @Test
    @Tag("slow")
    void jarWithoutConfirmationIsReplacedOnlyFromAStableCheckpoint() {
        assertThat(LongStream.rangeClosed(1, Long.getLong("jarchange.seeds", 10))
                        .mapToObj(seed -> "seed " + seed + ": " + JarChangeScenario.firstViolation(seed))
                        .filter(result -> !result.endsWith(": ")))
                .isEmpty();
    }

    @Test
    void repairNeedsACheckpointOfTheWritesAfterAnExecutedJarChange() {
        RepairCluster cluster = new RepairCluster(
                "--seed 1 --drop-type checkpoint=1 --gst 60s",
                5,
                (version, node) -> new RandomService(() -> false, () -> {}));
        Bytes write = Service.prefix(RepairCluster.SERVICE).concat(Bytes.utf8("write"));
        cluster.start(0);
        for (long seq = cluster.registrationSeq;
                seq < cluster.genesis.parameters().checkpointInterval();
                seq++) {
            cluster.await(cluster.submit(0, "client", write));
        }
        cluster.enact(new Action.ChangeJar(
                        cluster.jar(2, "").version(),
                        cluster.jar(1, "").version().digest())
                .withoutConfirmation());
        cluster.enact(new Action.SetQuota(0, 100_000));
        cluster.sleep(100);

        assertThat(new RecoveryOperator(cluster, new Random(1)).history(1).needsCheckpoint())
                .isTrue();
    }

    /** A replica of release 0.7.0 would not sign the checkpoint. */
    @Test
    void jarChangeWaitsOnlyFromLevel6() {
        assertThat(new JarChangeScenario(1, 5).waitsForCheckpoint()).isFalse();
        assertThat(new JarChangeScenario(1, 6).waitsForCheckpoint()).isTrue();
    }
}
