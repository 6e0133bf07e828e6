package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.OutcomeVote;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the pace of timer batches, and the timer batch of a Byzantine primary in a cluster without timers. */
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

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void primaryPausesTimerBatchesWhileItsPeersLag(boolean lacksOutcomes) {
        int interval = cluster.parameters.checkpointInterval();
        cluster.tick(1);
        cluster.chainsOutcomes = lacksOutcomes;
        cluster.link = letter -> !CoreHarness.carries(letter, OutcomeVote.class);
        cluster.nodes.forEach(node -> node.store = false);
        cluster.nextTimerMillis = cluster.wallMillis + 1;
        cluster.submit(0, 1, "a", 0);
        cluster.deliver();

        cluster.tick(1);
        int batches = lacksOutcomes ? 2 : interval;
        assertThat(cluster.node(0).effects(Effect.Execute.class)).hasSize(batches);

        cluster.tick(cluster.ticks(Math.min(100, cluster.parameters.requestTimeoutMillis() / 4)));
        assertThat(cluster.node(0).effects(Effect.Execute.class)).hasSize(batches + 1);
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
