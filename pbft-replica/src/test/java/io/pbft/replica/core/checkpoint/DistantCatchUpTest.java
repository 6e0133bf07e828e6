package io.pbft.replica.core.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests a replica that lags across distant sites (rule: distant sites). The status interval is 10 ticks. A round trip of
 * 50 ms extends a timeout by 120 ticks, and its transit time is 40 ticks.
 */
class DistantCatchUpTest {
    private final CoreHarness world = new CoreHarness(4);

    /** Orders one checkpoint interval, of which replica 3 receives either the proof or two CHECKPOINTs. */
    private void leaveReplica3Behind(int millis, boolean proven) {
        for (int peer = 0; peer < 3; peer++) {
            world.step(3, new Input.PeerHeard(peer, millis));
        }
        world.link = letter -> letter.to() != 3
                || letter.message() instanceof Status
                || (proven
                        ? letter.message() instanceof StableProof
                        : CoreHarness.carries(letter, Checkpoint.class)
                                && letter.from().index() < 2);
        for (int number = 1; number <= 4; number++) {
            world.submit(0, number, "op", 0);
            world.deliver();
        }
        world.holdSnapshots = true;
    }

    private boolean hasStartedTransfer() {
        return !world.node(3).effects(Effect.InstallState.class).isEmpty();
    }

    private long requestsForDecisions() {
        return world.sent.stream()
                .filter(letter -> letter.from().equals(NodeId.replica(3)))
                .filter(letter -> letter.message() instanceof Status status && !status.isResponse())
                .count();
    }

    @ParameterizedTest
    @CsvSource({"0, true, 20", "0, false, 20", "50, true, 140", "50, false, 140", "5000, true, 170"})
    void stateTransferWaitsForStalledConnectionsUpToALimit(int millis, boolean proven, int ticks) {
        leaveReplica3Behind(millis, proven);
        world.tick(ticks);
        assertThat(hasStartedTransfer()).isFalse();
        world.tick(30);
        assertThat(hasStartedTransfer()).isTrue();
    }

    @Test
    void decisionsAreRequestedOncePerTransitTime() {
        leaveReplica3Behind(50, true);
        world.tick(120);
        assertThat(requestsForDecisions()).isEqualTo(3);
    }

    /** Replica 0 withholds the first decision, and repeats the second one often enough to resemble a full response. */
    @ParameterizedTest
    @CsvSource({"0", "50"})
    void peerCannotAttractEveryRequestWithDecisionsThatLeaveAGap(int millis) {
        for (int peer = 0; peer < 3; peer++) {
            world.step(3, new Input.PeerHeard(peer, millis));
        }
        world.link = letter -> letter.to() != 3
                || letter.message() instanceof Status
                || (letter.message() instanceof Decision && letter.from().index() != 0);
        for (int number = 1; number <= 2; number++) {
            world.submit(0, number, "op", 0);
            world.deliver();
        }
        ProposedBatch second = world.sent.stream()
                .map(CoreHarness.Envelope::message)
                .filter(ProposedBatch.class::isInstance)
                .map(ProposedBatch.class::cast)
                .reduce((earlier, later) -> later)
                .orElseThrow();
        Decision decision = world.decision(0, 2, second.batch());
        for (int interval = 0; interval < 12; interval++) {
            for (int copy = 0; copy < 64; copy++) {
                world.receive(3, 0, decision);
            }
            world.tick(10);
        }
        assertThat(world.node(3).executed).hasSize(2);
    }

    @Test
    void decisionsAreRequestedOnlyAfterTheStateTransfer() {
        leaveReplica3Behind(50, true);
        world.tick(170);
        assertThat(hasStartedTransfer()).isTrue();
        long before = requestsForDecisions();
        world.submit(0, 5, "op", 0);
        world.tick(200);
        assertThat(requestsForDecisions()).isEqualTo(before);

        world.link = letter -> true;
        world.holdSnapshots = false;
        world.tick(30);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(5);
    }
}
