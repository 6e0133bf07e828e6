package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how cores bound their retained outcomes (rule: outcome budget). */
class OutcomeBudgetTest {
    private final CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters());
    private final int interval = world.parameters.checkpointInterval();
    private long seq;

    @BeforeEach
    void chainOutcomes() {
        world.chainsOutcomes = true;
    }

    private void proposeAsFaultyPrimary(Signed<Request> request) {
        world.link = letter -> letter.to() != 0;
        ProposedBatch proposed = world.proposedBatch(0, ++seq, world.batch(world.wallMillis(), List.of(request)));
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, proposed);
        }
        world.deliver();
    }

    @Test
    void clientsTakeTurnsAtFillingAnInterval() {
        for (int number = 1; number <= 6; number++) {
            world.submit(0, number, "fill a", world.all());
            world.submit(1, number, "fill b", world.all());
        }
        world.tick(100);
        assertThat(world.node(1).executed).hasSize(12);
        assertThat(world.node(1).executed.subList(0, 3)).contains("fill a", "fill b");
        assertThat(world.node(1).report().stableCheckpoint()).isEqualTo(12L * interval);
        assertThat(world.nodes).allMatch(node -> node.report().view() == 0);
    }

    @Test
    void faultyPrimaryCannotFillASecondIntervalBeforeTheFirstIsStable() {
        world.nodes.forEach(node -> node.store = false);
        for (int i = 0; i < interval; i++) {
            proposeAsFaultyPrimary(world.request(0, 1, "fill a", "fill b"));
        }
        proposeAsFaultyPrimary(world.request(1, 1, "fill c"));
        world.tick(10);
        assertThat(world.node(1).executed).containsExactly("fill a");
        world.nodes.forEach(world::persistSnapshots);
        world.tick(10);
        assertThat(world.node(1).executed).containsExactly("fill a", "fill c");
    }

    @Test
    void primaryThatOrdersAClientOnlyIntoFullIntervalsIsReplaced() {
        world.link = letter -> letter.to() != 0;
        Signed<Request> victim = world.submit(1, 1, "put", 1, 2, 3);
        for (int tick = 0;
                tick < 2 * world.ticks(world.parameters.fairnessTimeoutMillis())
                        && world.node(1).report().view() == 0;
                tick++) {
            proposeAsFaultyPrimary(seq % interval == 0 ? world.request(0, 1 + seq / interval, "fill") : victim);
            world.tick(1);
        }
        assertThat(world.node(1).report().view()).isOne();
        world.tick(20);
        assertThat(world.node(1).executed).contains("put");
    }
}
