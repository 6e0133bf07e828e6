package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.replica.core.ReplicaHeap;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AdmissionTest {
    private final Admission admission = new Admission(ReplicaHeap.LARGEST.framesFromClients());

    @Test
    void floodingSenderLosesOnlyItsOwnMessages() {
        for (int i = 0; i < Admission.REPLICA_MESSAGES_MAX; i++) {
            assertThat(admission.admit(NodeId.replica(1), 10, new CountingFlow()))
                    .isTrue();
        }
        assertThat(admission.admit(NodeId.replica(1), 10, new CountingFlow())).isFalse();
        assertThat(admission.admit(NodeId.replica(2), 10, new CountingFlow())).isTrue();
        assertThat(admission.admit(NodeId.client(1), 10, new CountingFlow())).isTrue();
        admission.release(NodeId.replica(1), 10);
        assertThat(admission.admit(NodeId.replica(1), 10, new CountingFlow())).isTrue();
        assertThat(admission.pendingMessageCount()).isEqualTo(Admission.REPLICA_MESSAGES_MAX + 2);
    }

    @Test
    void heldSenderIsResumedWhenReleased() {
        CountingFlow held = new CountingFlow();
        CountingFlow other = new CountingFlow();
        admission.throttle(NodeId.client(1));
        assertThat(admission.admit(NodeId.client(1), 10, held)).isTrue();
        assertThat(admission.admit(NodeId.client(1), 10, held)).isTrue();
        assertThat(admission.admit(NodeId.client(2), 10, other)).isTrue();
        admission.release(NodeId.client(1), 10);
        admission.release(NodeId.client(1), 10);
        assertThat(held.paused).isEqualTo(1);
        assertThat(held.resumed).isZero();
        assertThat(other.paused).isZero();
        admission.unthrottle(NodeId.client(1));
        assertThat(held.resumed).isEqualTo(1);
        assertThat(admission.admit(NodeId.client(1), 10, held)).isTrue();
        assertThat(held.paused).isEqualTo(1);
    }

    /** While the cluster has no quorum, client processes come and go, and their connections are never resumed. */
    @Test
    void closedConnectionsOfAHeldClientAreDiscarded() {
        NodeId client = NodeId.client(1);
        admission.throttle(client);
        List<CountingFlow> ended = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            CountingFlow flow = new CountingFlow();
            assertThat(admission.admit(client, 10, flow)).isTrue();
            admission.release(client, 10);
            assertThat(flow.paused).isEqualTo(1);
            flow.closed = true;
            ended.add(flow);
        }
        CountingFlow open = new CountingFlow();
        assertThat(admission.admit(client, 10, open)).isTrue();
        admission.release(client, 10);
        admission.unthrottle(client);
        assertThat(open.resumed).isEqualTo(1);
        assertThat(ended).allMatch(flow -> flow.resumed == 0);
    }

    @Test
    void byteLimitIsEnforced() {
        int half = (int) (Admission.REPLICA_BYTES_MAX / 2);
        assertThat(admission.admit(NodeId.replica(1), half, new CountingFlow())).isTrue();
        assertThat(admission.admit(NodeId.replica(1), half, new CountingFlow())).isTrue();
        assertThat(admission.admit(NodeId.replica(1), 1, new CountingFlow())).isFalse();
    }

    @Test
    void largestFrameIsAdmittedIfNothingIsPending() {
        assertThat(admission.admit(NodeId.replica(1), Limits.FRAME_BYTES_MAX, new CountingFlow()))
                .isTrue();
        assertThat(admission.admit(NodeId.replica(1), 1, new CountingFlow())).isFalse();
        admission.release(NodeId.replica(1), Limits.FRAME_BYTES_MAX);
        assertThat(admission.admit(NodeId.replica(1), 1, new CountingFlow())).isTrue();
    }

    @Test
    void totalClientLimitDoesNotAffectReplicas() {
        int share = (int) Admission.CLIENT_BYTES_MAX;
        int clients = (int) (ReplicaHeap.LARGEST.framesFromClients() / share);
        for (int i = 0; i < clients; i++) {
            assertThat(admission.admit(NodeId.client(i), share, new CountingFlow()))
                    .isTrue();
        }
        assertThat(admission.admit(NodeId.client(clients), 1, new CountingFlow()))
                .isFalse();
        assertThat(admission.admit(NodeId.replica(0), share, new CountingFlow()))
                .isTrue();
        admission.release(NodeId.client(3), share);
        assertThat(admission.admit(NodeId.client(clients), 1, new CountingFlow()))
                .isTrue();
    }

    @Test
    void releaseWithoutAdmissionThrows() {
        assertThatThrownBy(() -> admission.release(NodeId.client(0), 1)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void busySenderIsPausedAtHalfAndResumedBelowAQuarter() {
        CountingFlow busy = new CountingFlow();
        CountingFlow quiet = new CountingFlow();
        NodeId sender = NodeId.client(0);
        int half = Admission.CLIENT_MESSAGES_MAX / 2;
        for (int i = 0; i < half - 1; i++) {
            admission.admit(sender, 1, busy);
        }
        assertThat(busy.paused).isZero();
        admission.admit(sender, 1, busy);
        admission.admit(sender, 1, busy);
        admission.admit(NodeId.client(1), 1, quiet);
        assertThat(busy.paused).isEqualTo(1);
        assertThat(quiet.paused).isZero();

        for (int i = 0; i < half / 2; i++) {
            admission.release(sender, 1);
        }
        assertThat(busy.resumed).isZero();
        for (int i = 0; i < 2; i++) {
            admission.release(sender, 1);
        }
        assertThat(busy.resumed).isEqualTo(1);
    }

    @Test
    void pausedSenderIsResumedWhenNothingIsPending() {
        CountingFlow flow = new CountingFlow();
        admission.admit(NodeId.replica(1), Limits.FRAME_BYTES_MAX, flow);
        assertThat(flow.paused).isEqualTo(1);
        admission.release(NodeId.replica(1), Limits.FRAME_BYTES_MAX);
        assertThat(flow.resumed).isEqualTo(1);
    }

    @Test
    void blockedSenderIsResumedOnlyAfterThePenaltyPeriod() {
        NodeId sender = NodeId.client(0);
        CountingFlow flow = new CountingFlow();
        int half = Admission.CLIENT_MESSAGES_MAX / 2;
        for (int i = 0; i < half; i++) {
            admission.admit(sender, 1, flow);
        }
        assertThat(flow.paused).isEqualTo(1);
        admission.block(sender);
        assertThat(admission.isBlocked(sender)).isTrue();
        assertThat(admission.isBlocked(NodeId.client(1))).isFalse();
        // Releasing the pending messages does not end the block early.
        for (int i = 0; i < half; i++) {
            admission.release(sender, 1);
        }
        assertThat(flow.resumed).isZero();
        assertThat(admission.admit(sender, 1, flow)).isFalse();
        admission.expirePenalties(1_000);
        admission.expirePenalties(1_000 + Admission.BLOCK_NANOS - 1);
        assertThat(flow.resumed).isZero();
        admission.expirePenalties(1_000 + Admission.BLOCK_NANOS);
        assertThat(flow.resumed).isEqualTo(1);
        assertThat(admission.isBlocked(sender)).isFalse();
        assertThat(admission.admit(sender, 1, flow)).isTrue();
    }

    @Test
    void watchedSenderIsTemporarilyRateLimited() {
        NodeId sender = NodeId.client(0);
        CountingFlow flow = new CountingFlow();
        admission.blockAndRateLimit(sender);
        assertThat(admission.admit(sender, 1, flow)).isFalse();
        long now = 0;
        admission.expirePenalties(now);
        for (int turn = 0; turn < Admission.RATE_LIMITED_PERIODS; turn++) {
            assertThat(flow.paused - flow.resumed).isEqualTo(1);
            now += Admission.BLOCK_NANOS;
            admission.expirePenalties(now);
            assertThat(flow.paused).isEqualTo(flow.resumed);
            assertThat(admission.isBlocked(sender))
                    .as("admitted messages are processed")
                    .isFalse();
            for (int i = 0; i < Admission.RATE_LIMITED_MESSAGES_MAX; i++) {
                assertThat(flow.paused).isEqualTo(flow.resumed);
                assertThat(admission.admit(sender, 1, flow)).isTrue();
                admission.release(sender, 1);
            }
            assertThat(admission.admit(sender, 1, flow)).isFalse();
        }
        admission.expirePenalties(now + Admission.BLOCK_NANOS);
        for (int i = 0; i <= Admission.RATE_LIMITED_MESSAGES_MAX; i++) {
            assertThat(admission.admit(sender, 1, flow)).isTrue();
        }
        assertThat(flow.paused).isEqualTo(flow.resumed);
    }

    @Test
    void watchedSenderIsBlockedAgainIfItMisbehaves() {
        NodeId sender = NodeId.client(0);
        CountingFlow flow = new CountingFlow();
        admission.blockAndRateLimit(sender);
        admission.expirePenalties(0);
        admission.expirePenalties(Admission.BLOCK_NANOS);
        assertThat(admission.admit(sender, 1, flow)).isTrue();
        admission.blockAndRateLimit(sender);
        assertThat(admission.isBlocked(sender)).isTrue();
        assertThat(admission.admit(sender, 1, flow)).isFalse();
        assertThat(flow.paused).isEqualTo(1);
        admission.expirePenalties(Admission.BLOCK_NANOS + 1);
        admission.expirePenalties(2 * Admission.BLOCK_NANOS);
        assertThat(flow.resumed).isZero();
        admission.expirePenalties(2 * Admission.BLOCK_NANOS + 1);
        assertThat(flow.resumed).isEqualTo(1);
    }

    /** Connections outlive the era, and the next era does not know that they were paused. */
    @Test
    void endOfEraResumesAllConnections() {
        CountingFlow busy = new CountingFlow();
        CountingFlow caught = new CountingFlow();
        admission.admit(NodeId.replica(1), Limits.FRAME_BYTES_MAX, busy);
        admission.block(NodeId.client(0));
        admission.admit(NodeId.client(0), 1, caught);
        assertThat(busy.paused).isEqualTo(1);
        assertThat(caught.paused).isEqualTo(1);
        admission.endEra();
        assertThat(busy.resumed).isEqualTo(1);
        assertThat(caught.resumed).isEqualTo(1);

        admission.block(NodeId.client(0));
        admission.admit(NodeId.client(0), Limits.FRAME_BYTES_MAX, caught);
        assertThat(caught.paused)
                .as("no further pauses after the era has ended")
                .isEqualTo(1);
    }
}
