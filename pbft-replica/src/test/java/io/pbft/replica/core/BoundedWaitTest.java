package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.monitor.PrimaryMonitor;
import org.junit.jupiter.api.Test;

/**
 * Tests that every extension of the request timeout is bounded, so that replicas cannot wait for each other forever.
 */
class BoundedWaitTest {
    private static final NodeId PRIMARY = NodeId.replica(0);

    /** Returns four replicas that have all executed three operations. */
    private static CoreHarness world() {
        CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters());
        for (int i = 1; i <= 3; i++) {
            world.submit(0, i, "op" + i, world.all());
            world.deliver();
        }
        return world;
    }

    private static int ticks(CoreHarness world, int requestTimeouts) {
        return requestTimeouts * world.ticks(world.parameters.requestTimeoutMillis());
    }

    @Test
    void laggingReplicasReplacePrimaryThatSendsOnlyStatus() {
        CoreHarness world = world();
        // Replica 3 misses the PRE-PREPARE for sequence number 4, and only replica 1 receives the primary's COMMIT.
        world.link = letter -> !letter.from().equals(PRIMARY)
                || switch (letter.message().type()) {
                    case STATUS -> true;
                    case PROPOSAL -> letter.to() != 3;
                    case COMMIT -> letter.to() == 1;
                    default -> false;
                };
        world.submit(0, 4, "op4", 0);
        world.deliver();
        world.crash(1);
        world.restart(1);
        world.link =
                letter -> !letter.from().equals(PRIMARY) || letter.message().type() == MessageType.STATUS;
        world.submit(0, 5, "op5", 1, 2, 3);
        world.deliver();
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(4);
        assertThat(world.node(2).report().lastExecuted()).isEqualTo(3);

        world.tick(ticks(world, 2 * PrimaryMonitor.LAGGING_TIMEOUT_FACTOR));
        for (int id = 1; id < 4; id++) {
            assertThat(world.node(id).executed).endsWith("op4", "op5");
            assertThat(world.node(id).report().view()).isEqualTo(1);
        }
    }

    @Test
    void restartedReplicaHelpsRebuildLostCertificate() {
        CoreHarness world = world();
        // Replica 2 receives no votes from 1 and 3, and the primary receives no COMMITs, so neither executes number 4.
        world.link = letter -> {
            MessageType type = letter.message().type();
            boolean vote = type == MessageType.COMMIT || type == MessageType.PREPARE;
            boolean toTwo = letter.to() == 2 && !letter.from().equals(PRIMARY);
            return letter.from().isClient() || !vote || !(toTwo || (letter.to() == 0 && type == MessageType.COMMIT));
        };
        world.submit(0, 4, "op4", 0);
        world.deliver();
        world.link = letter -> letter.message() instanceof Status status && status.isResponse();
        world.tick(world.ticks(world.parameters.statusIntervalMillis()));
        world.crash(3);
        world.crash(1);
        world.restart(1);
        world.link = letter -> true;
        world.tick(5 * world.ticks(world.parameters.statusIntervalMillis()));
        for (int id = 0; id < 3; id++) {
            assertThat(world.node(id).executed).as("replica %d", id).endsWith("op4");
            assertThat(world.node(id).report().view()).as("no view change").isZero();
        }
    }

    @Test
    void stalledPrimaryResignsIfOnlyOneBackupHasTheRequest() {
        CoreHarness world = world();
        world.crash(3);
        // The primary's PRE-PREPAREs are lost, and replica 2 never receives the request.
        world.link = letter -> letter.message().type() != MessageType.PROPOSAL
                || !letter.from().equals(PRIMARY);
        world.submit(0, 4, "op4", 0, 1);
        world.tick(ticks(world, PrimaryMonitor.LAGGING_TIMEOUT_FACTOR) - 2);
        assertThat(world.node(1).report().view()).isEqualTo(1);
        assertThat(world.node(2).report().view()).isZero();
        world.tick(ticks(world, 1));
        for (int id = 0; id < 3; id++) {
            assertThat(world.node(id).report().view()).isEqualTo(1);
            assertThat(world.node(id).executed).endsWith("op4");
        }
    }

    @Test
    void replicaInStalledStateTransferEventuallySuspectsPrimary() {
        CoreHarness world = world();
        world.holdSnapshots = true;
        world.link = letter -> letter.to() != 3;
        for (int i = 4; i <= 30; i++) {
            world.submit(0, i, "op" + i, 0, 1, 2);
            world.tick(1);
        }
        world.link = letter -> true;
        world.tick(10 * world.ticks(world.parameters.statusIntervalMillis()));
        assertThat(world.node(3).core.report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_STARTED)).isNotEmpty();
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_FINISHED)).isEmpty();

        world.crash(0);
        long view = world.node(3).report().view();
        world.link = letter -> letter.to() != 3 || letter.from().isClient();
        world.submit(0, 31, "op31", 3);
        world.tick(world.ticks(world.parameters.viewChangeTimeoutMaxMillis()) + 2);
        assertThat(world.node(3).report().view()).isEqualTo(view + 1);
    }
}
