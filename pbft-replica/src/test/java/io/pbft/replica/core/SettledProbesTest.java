package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that the replicas order a session's probe once, and answer further copies themselves (rule: settled probes). */
class SettledProbesTest {
    private final CoreHarness world = new CoreHarness(4);
    private final Signed<Request> probe = world.probe(0, CoreHarness.EPOCH);

    /** Sends the probe to a backup, and returns the replies that it causes there. */
    private List<Effect.UnsignedReply> sendProbe() {
        world.node(1).effects.clear();
        world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), 1, probe));
        world.deliver();
        return world.node(1).effects(Effect.SendReplies.class).stream()
                .flatMap(sent -> sent.replies().stream())
                .toList();
    }

    private void assertIdleAfter(long seq) {
        world.tick(3 * world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.report().view()).isZero();
            assertThat(node.report().lastExecuted()).isEqualTo(seq);
            assertThat(node.report().queuedRequests()).isZero();
        });
    }

    @Test
    void repeatedProbeGetsItsFirstReplyEvenAfterARestart() {
        world.featureLevel = FeatureLevel.NEWEST;
        List<Effect.UnsignedReply> first = sendProbe();
        assertThat(first).extracting(Effect.UnsignedReply::outcome).containsExactly(Outcome.OUT_OF_WINDOW);
        int checkpointSeq = world.parameters.checkpointInterval();
        for (int number = 1; number < checkpointSeq; number++) {
            world.tick(1);
            world.submit(1, number, "op", 0);
            world.deliver();
        }
        assertThat(sendProbe()).isEqualTo(first);

        world.crash(1);
        world.restart(1);
        assertThat(sendProbe()).isEqualTo(first);
        assertIdleAfter(checkpointSeq);
    }

    @Test
    void probeOfASessionInUseIsDropped() {
        world.featureLevel = FeatureLevel.NEWEST;
        sendProbe();
        world.submit(0, 1, "op", 0);
        world.deliver();
        assertThat(sendProbe()).isEmpty();
        assertIdleAfter(2);
    }

    /** With ledger budgets, such a replay leaves no trace in the session. */
    @Test
    void omittedReplayGetsNoReplyThatCouldNotBeRepeated() {
        ClientTable table = new ClientTable(ExecutionParameters.of(0, 1, world.parameters));
        table.setFeatureLevel(FeatureLevel.NEWEST);
        table.planOperations(1, world.wallMillis, probe.statement());
        assertThat(table.probeReply(probe.statement(), 0)).as("still executing").isNull();
        assertThat(table.planWithoutEffect(world.wallMillis, probe.statement())).isEmpty();
    }

    /** A faulty client can move its window up to the probe's number. */
    @Test
    void featureLevelDoesNotDecideWhetherAProbeIsExecuted() {
        ClientTable table = new ClientTable(ExecutionParameters.of(0, 1, world.parameters));
        long number = Request.PROBE_NUMBER - 1;
        table.planOperations(
                1, world.wallMillis, new Request(0, CoreHarness.EPOCH, number, number, -1, List.of(Bytes.EMPTY)));
        assertThat(table.planWithoutEffect(world.wallMillis, probe.statement())).isNull();
        table.setFeatureLevel(FeatureLevel.NEWEST);
        assertThat(table.planWithoutEffect(world.wallMillis, probe.statement())).isNull();
    }

    /** A backup of release 0.5.0 would suspect a primary that does not order the probe. */
    @Test
    void repeatedProbeIsOrderedAgainBeforeTheActivation() {
        sendProbe();
        assertThat(sendProbe()).extracting(Effect.UnsignedReply::seq).containsExactly(2L);
    }

    @Test
    void activationDropsAProbeThatThePrimaryWillNotOrder() {
        sendProbe();
        world.link = letter -> letter.from().isClient();
        sendProbe();
        assertThat(world.node(1).report().queuedRequests()).isEqualTo(1);

        world.link = letter -> true;
        world.featureLevel = FeatureLevel.NEWEST;
        world.submit(1, 1, "activation", 0);
        world.deliver();
        assertIdleAfter(2);
    }
}
