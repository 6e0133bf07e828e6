package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests that a replica never contradicts votes that it may have lost in a crash (rule: reserved votes). */
class ReservationTest {
    private final CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters());

    private void restarted(int replica, long upTo) {
        world.crash(replica);
        world.node(replica).reserved = new Reservation(0, upTo);
        world.restart(replica);
    }

    private void alone() {
        world.link = letter -> letter.from().isClient();
    }

    @Test
    void restartedBackupPreparesOnlyAboveReservedRange() {
        restarted(3, 2);
        alone();
        for (long seq = 1; seq <= 3; seq++) {
            world.receive(3, 0, world.proposedBatch(0, seq, world.batch("at " + seq)));
        }
        assertThat(world.node(3).promises(Promise.SendPrepare.class))
                .extracting(promise -> promise.prepare().seq())
                .containsExactly(3L);
    }

    @Test
    void commitJournalsBatchOnlyIfNoPrepareDid() {
        restarted(3, 1);
        alone();
        for (long seq = 1; seq <= 2; seq++) {
            Batch batch = world.batch("at " + seq);
            ProposedBatch proposed = world.proposedBatch(0, seq, batch);
            world.receive(3, 0, proposed);
            world.receive(3, 1, world.prepare(1, 0, seq, batch));
            world.receive(3, 2, world.prepare(2, 0, seq, batch));
            boolean alone = seq == 1;
            assertThat(world.node(3).promises(Promise.SendCommit.class))
                    .last()
                    .satisfies(promise -> assertThat(promise.proposedBatch().filter(proposed::equals))
                            .isEqualTo(promise.proposedBatch())
                            .matches(kept -> kept.isPresent() == alone));
        }
    }

    /** Only the restarted backup requests the checkpoint that ends the divergence, and its STATUS names one number. */
    @Test
    void reservedRangeDoesNotHideTheCheckpointThatEndsADivergence() {
        world.node(2).version = "faulty";
        world.node(3).version = "faulty";
        int prePrepareLimit = world.parameters.window() - world.parameters.checkpointInterval();
        for (int number = 1; number <= prePrepareLimit; number++) {
            world.submit(0, number, "operation " + number, 0);
            world.tick(1);
        }
        world.tick(100);
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(prePrepareLimit);
        assertThat(world.node(0).stable.seq()).isZero();

        world.node(3).version = "";
        world.node(3).snapshots.put(0L, new CoreHarness.Snapshot(Digest.ZERO, List.of(), new TreeMap<>()));
        restarted(3, 2L * world.parameters.window());
        world.tick(500);

        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.stable.seq()).isGreaterThan(prePrepareLimit);
            assertThat(node.report().view()).isZero();
        }
    }

    @Test
    void primaryThatMayHaveLostPrePreparesResigns() {
        world.submit(0, 1, "a", 0);
        world.deliver();
        restarted(0, 8);
        world.submit(0, 2, "b", world.all());
        world.tick(3);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().view()).isEqualTo(1);
            assertThat(node.executed).containsExactly("a", "b");
        }
        assertThat(world.node(0).promises(Promise.SendPrePrepare.class))
                .extracting(promise -> promise.prePrepare().seq())
                .containsExactly(1L);
    }

    @Test
    void primaryWithAllItsPrePreparesKeepsItsView() {
        world.submit(0, 1, "a", 0);
        world.deliver();
        restarted(0, 1);
        world.submit(0, 2, "b", 0);
        world.deliver();
        assertThat(world.node(3).executed).containsExactly("a", "b");
        assertThat(world.node(3).report().view()).isZero();
    }

    @Test
    void backupRelaysPrimarysResignation() {
        world.link = letter -> !letter.from().equals(io.pbft.protocol.NodeId.replica(0)) || letter.to() == 1;
        restarted(0, 8);
        world.tick(3);
        for (int i = 1; i < 4; i++) {
            assertThat(world.node(i).report().view()).isEqualTo(1);
            assertThat(world.node(i).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        }
    }

    @Test
    void idleClusterSkipsReservedRangeWithNullRequests() {
        restarted(3, 5);
        int interval = world.ticks(world.parameters.statusIntervalMillis());
        world.tick((IdleCheckpointTrigger.QUIET_INTERVALS + 3) * interval);
        assertThat(world.node(3).report().lastExecuted()).isGreaterThanOrEqualTo(5);
        long executed = world.node(0).report().lastExecuted();
        world.tick(10 * interval);
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(executed);
    }

    @Test
    void encodingRoundTripsAndRejectsMalformedInput() {
        Reservation reservation = new Reservation(3, 1L << 40);
        assertThat(Reservation.decode(reservation.encode())).isEqualTo(reservation);
        assertThatThrownBy(() -> Reservation.decode(Bytes.utf8("short"))).isInstanceOf(MalformedMessage.class);
        assertThatThrownBy(() -> Reservation.decode(new Reservation(0, -1).encode()))
                .isInstanceOf(MalformedMessage.class);
    }
}
