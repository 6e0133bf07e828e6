package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.Batch;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the timer batch of a Byzantine primary in a cluster without timers. */
class TimerBatchTest {
    private final CoreHarness cluster = new CoreHarness(4);
    private final Batch batch = new Batch(CoreHarness.START_MILLIS, List.of());

    @Test
    void backupDoesNotPrepareItBecauseReplicasOfAnEarlierReleaseWouldRejectIt() {
        cluster.tick(1);
        cluster.receive(1, 0, cluster.proposedBatch(0, 1, batch));
        assertThat(cluster.node(1).promises(Promise.SendPrepare.class)).isEmpty();

        cluster.receive(1, 0, cluster.proposedBatch(0, 2, cluster.batch("a")));
        assertThat(cluster.node(1).promises(Promise.SendPrepare.class)).hasSize(1);
    }

    @Test
    void committedOneIsExecutedAsANullRequest() {
        cluster.tick(1);
        cluster.receive(1, 0, cluster.decision(0, 1, batch));

        assertThat(cluster.node(1).effects(Effect.Execute.class))
                .singleElement()
                .matches(executed -> executed.isNull() && executed.timeMillis() == 0);
    }
}
