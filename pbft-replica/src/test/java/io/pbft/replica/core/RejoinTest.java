package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a replica that lost its disk votes only above all of its possible earlier votes (rule: lost disk). */
class RejoinTest {
    private final CoreHarness world = new CoreHarness(4);
    private int submitted;

    private void order(int count) {
        for (int i = 0; i < count; i++) {
            submitted++;
            world.submit(submitted % 4, 1 + submitted / 4, "op" + submitted, world.all());
            world.deliver();
        }
    }

    private void loseDiskOf(int id) {
        world.crash(id);
        world.loseDisk(id);
        world.node(id).signedStatements.clear();
        world.restart(id, true);
        world.deliver();
    }

    private long highestVoteBeforeTheLoss(int id) {
        long highest = 0;
        for (Statement statement : world.node(id).signedStatements) {
            if (statement instanceof Prepare prepare) {
                highest = Math.max(highest, prepare.seq());
            } else if (statement instanceof Commit commit) {
                highest = Math.max(highest, commit.seq());
            }
        }
        return highest;
    }

    @Test
    void votesOnlyAboveItsPossibleEarlierVotes() {
        order(11);
        long before = highestVoteBeforeTheLoss(3);
        assertThat(before).isEqualTo(11);
        loseDiskOf(3);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);
        for (int i = 0; i < 60; i++) {
            order(1);
            world.tick(7);
        }
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        assertThat(world.node(3).signedStatements).isNotEmpty();
        long bound = world.parameters.window();
        for (Statement statement : world.node(3).signedStatements) {
            if (statement instanceof Prepare prepare) {
                assertThat(prepare.seq()).isGreaterThan(before + bound);
            } else if (statement instanceof Commit commit) {
                assertThat(commit.seq()).isGreaterThan(before + bound);
            } else if (statement instanceof Checkpoint checkpoint) {
                assertThat(checkpoint.seq()).isGreaterThan(before + bound);
            }
        }
        // After this crash, the quorum needs the rejoined replica.
        world.crash(2);
        order(10);
        assertThat(world.node(3).executed).hasSize(submitted);
        assertThat(world.node(0).executed).hasSize(submitted);
    }

    @Test
    void rejoinBoundMustBeStableAndNotOnlyExecuted() {
        order(3);
        loseDiskOf(3);
        long bound = 2L * world.parameters.window();
        world.link = letter -> letter.to() != 3 || CoreHarness.provenCheckpoint(letter) < bound;
        for (int i = 0; i < 26; i++) {
            order(1);
            world.tick(12);
        }
        assertThat(world.node(3).report().lastExecuted()).isGreaterThan(bound);
        assertThat(world.node(3).report().stableCheckpoint()).isLessThan(bound);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);
        assertThat(world.node(3).core.mayRead(0)).isEmpty();
        assertThat(world.node(3).signedStatements).isEmpty();
        world.link = letter -> true;
        world.tick(50);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 12, 16, 40})
    void replicaThatKeptItsStateRejoinsIfCheckpointProofArrivesLate(int stateSeq) {
        order(stateSeq);
        world.crash(3);
        world.loseJournal(3);
        world.node(3).signedStatements.clear();
        // The replica learns that it is behind and receives one peer's CHECKPOINT, but nothing that moves its window.
        world.link = letter -> letter.to() != 3
                || (CoreHarness.carries(letter, Checkpoint.class)
                        && letter.from().index() == 0)
                || letter.message() instanceof Status;
        world.restart(3, true);
        order(world.parameters.checkpointInterval());
        world.tick(100);
        assertThat(world.node(3).report().stableCheckpoint()).isZero();
        assertThat(world.node(3).report().lastExecuted()).isEqualTo(stateSeq);
        assertThat(world.node(3).signedStatements).isEmpty();

        world.link = letter -> true;
        for (int i = 0; i < 60; i++) {
            order(1);
            world.tick(7);
        }
        // After this crash, the quorum needs the rejoined replica.
        world.crash(2);
        order(10);
        assertThat(world.node(3).executed).hasSize(submitted).isEqualTo(world.node(0).executed);
    }

    @Test
    void replicaThatNeverLagsStillLearnsRejoinBound() {
        loseDiskOf(3);
        for (int i = 0; i < 60; i++) {
            order(1);
        }
        world.tick(30);
        order(30);
        world.tick(30);
        order(30);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
    }

    @Test
    void rejoiningReplicaNeitherVotesNorAnswersReads() {
        order(6);
        loseDiskOf(3);
        world.link = letter -> letter.from().isClient() || letter.to() != 3;
        world.submit(1, 1, "waits", 3);
        world.deliver();
        for (int sender = 0; sender < 3; sender++) {
            world.receive(3, sender, world.viewChange(sender, 1, CheckpointCertificate.GENESIS));
        }
        world.tick(10 * world.ticks(world.parameters.requestTimeoutMillis()));
        world.step(
                3,
                new Input.Received(world.verified(
                        io.pbft.protocol.NodeId.client(0),
                        new io.pbft.protocol.message.client.ReadRequest(
                                1, true, true, io.pbft.crypto.Bytes.utf8("read")))));
        var certification = new ReadRequest.Certification(3, world.wallMillis(), 0);
        world.step(
                3,
                new Input.Received(
                        world.verified(NodeId.client(0), ReadRequest.certified(2, certification, Bytes.utf8("read")))));
        assertThat(world.node(3).signedStatements).isEmpty();
        assertThat(world.node(3).effects(Effect.RunQuery.class)).isEmpty();
    }

    @Test
    void viewChangeInOldJournalCopyDoesNotEnableVoting() {
        order(2);
        // The journal copy dates from when the replica had left view 0 alone. It later voted in view 2.
        world.link = letter -> letter.from().isClient();
        world.submit(0, 50, "waits", 3);
        world.deliver();
        while (world.node(3).viewChange.isEmpty()) {
            world.step(3, new Input.Tick(world.wallMillis()));
        }
        world.crash(3);
        world.restart(3, true);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);
        world.node(3).signedStatements.clear();
        Batch batch = world.batch("voted against in the life that is lost");
        world.receive(3, 1, world.newView(1, viewChangesFor(1), 1));
        world.receive(3, 1, world.proposedBatch(1, 3, batch));
        assertThat(world.node(3).signedStatements).isEmpty();
    }

    private List<Signed<ViewChange>> viewChangesFor(long view) {
        return List.of(
                world.viewChange(0, view, CheckpointCertificate.GENESIS),
                world.viewChange(1, view, CheckpointCertificate.GENESIS),
                world.viewChange(2, view, CheckpointCertificate.GENESIS));
    }

    @Test
    void rejoinedReplicaDoesNotVoteInViewItHadLeft() {
        order(2);
        world.link = letter -> letter.from().isClient();
        world.submit(0, 50, "waits", 3);
        world.deliver();
        while (world.node(3).viewChange.isEmpty()) {
            world.step(3, new Input.Tick(world.wallMillis()));
        }
        world.crash(3);
        world.restart(3, true);
        world.link = letter -> true;
        for (int i = 0; i < 80 && world.node(3).report().status() == ReplicaReport.Status.REJOINING; i++) {
            order(1);
            world.tick(7);
        }
        assertThat(world.node(0).report().view()).isZero();
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        order(8);
        RestartTest.neverContradictsItself(world.node(3));
        // Once its peers change the view too, the replica votes again.
        world.crash(0);
        order(1);
        world.tick(2 * world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(world.node(3).executed).hasSize(submitted + 1).isEqualTo(world.node(1).executed);
    }

    @Test
    void rejoinedReplicaSkipsViewItMayHaveLed() {
        order(2);
        world.link = letter -> letter.from().isClient();
        world.receive(3, 0, world.viewChange(0, 3, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.viewChange(1, 3, CheckpointCertificate.GENESIS));
        assertThat(world.node(3).promises(Promise.SendNewView.class)).hasSize(1);
        world.deliver();
        world.crash(3);
        // The journal copy dates from just before the NEW-VIEW.
        world.node(3).newView = java.util.Optional.empty();
        world.restart(3, true);
        world.link = letter -> true;
        for (int i = 0; i < 80 && world.node(3).report().status() == ReplicaReport.Status.REJOINING; i++) {
            order(1);
            world.tick(7);
        }
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        // The status change deletes the rejoin marker, so the VIEW-CHANGE must be journaled first.
        assertThat(world.node(3).effects)
                .filteredOn(effect -> leaves(effect, 4) || changesStatusTo(effect, ReplicaReport.Status.VIEW_CHANGE))
                .last()
                .isInstanceOf(Effect.ReportEvent.class);
        world.receive(3, 0, world.viewChange(0, 3, world.node(0).stable));
        world.receive(3, 2, world.viewChange(2, 3, world.node(0).stable));
        assertThat(world.node(3).promises(Promise.SendNewView.class)).hasSize(1);
        assertThat(world.node(3).report().view()).isEqualTo(4);
        RestartTest.neverContradictsItself(world.node(3));
    }

    private static boolean leaves(Effect effect, long view) {
        return effect instanceof Effect.JournalAndSend bind
                && bind.promise() instanceof Promise.SendViewChange leave
                && leave.viewChange().view() == view;
    }

    private static boolean changesStatusTo(Effect effect, ReplicaReport.Status status) {
        return effect instanceof Effect.ReportEvent note
                && note.event() == CoreEvent.STATUS_CHANGED
                && note.detail().startsWith(status + ":");
    }

    @Test
    void pendingNewViewDoesNotReturnReplicaToEarlierView() {
        order(2);
        world.link = letter -> letter.from().isClient();
        world.receive(3, 0, world.viewChange(0, 2, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.viewChange(1, 2, CheckpointCertificate.GENESIS));
        assertThat(world.node(3).viewChange.orElseThrow().statement().view()).isEqualTo(2);
        world.crash(3);
        world.restart(3, true);
        world.link = letter -> true;
        world.tick(2 * world.ticks(world.parameters.statusIntervalMillis()));
        world.link = letter -> letter.to() != 3;
        Batch unknown = world.batch("unknown here");
        List<Signed<ViewChange>> v = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS),
                world.viewChange(1, 1, CheckpointCertificate.GENESIS, world.preparedCertificate(0, 1, unknown)),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.newView(1, v, 1, Codec.digest(unknown)));
        order(30);
        // The replica installs a checkpoint above the rejoin bound, but the batch never arrives.
        world.link = letter -> true;
        world.tick(20 * world.ticks(world.parameters.statusIntervalMillis()));
        assertThat(world.node(3).report().lastExecuted()).isGreaterThanOrEqualTo(28);
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        assertThat(world.node(3).report().view()).isEqualTo(2);
    }

    @Test
    void joinsViewChangeRequestedWhileRejoining() {
        order(3);
        loseDiskOf(3);
        world.receive(3, 1, world.viewChange(1, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 2, world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.REJOINING);
        world.tick(60 * world.ticks(world.parameters.statusIntervalMillis()));
        assertThat(world.node(3).notes(CoreEvent.JOINED_VIEW_CHANGE)).hasSize(1);
        // No peer really left the view, so this replica moves on to view 2. It takes two resignations to restore its
        // vote.
        world.tick(world.ticks(world.parameters.viewChangeTimeoutMaxMillis()));
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(world.node(0).report().view())
                .isEqualTo(world.node(3).report().view());
    }

    @Test
    void signsPendingCheckpointsAfterRejoining() {
        order(3);
        loseDiskOf(3);
        for (int i = 0; i < 80 && world.node(3).report().status() != ReplicaReport.Status.NORMAL; i++) {
            order(1);
            world.tick(3);
        }
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        world.crash(1);
        order(20);
        world.tick(50);
        order(20);
        assertThat(world.node(3).executed).hasSize(submitted);
    }

    private long nullRequestsProposed() {
        return world.nodes.stream()
                .flatMap(node -> node.promises(Promise.SendPrePrepare.class).stream())
                .filter(propose -> propose.batch().requests().isEmpty())
                .count();
    }

    @Test
    void idleClusterReachesRejoinBoundWithNullRequests() {
        order(3);
        loseDiskOf(3);
        world.tick(60 * world.ticks(world.parameters.statusIntervalMillis()));
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        // The cluster advances exactly two windows beyond checkpoint 0.
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(24);
        assertThat(nullRequestsProposed()).isEqualTo(21);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        assertThat(world.node(1).report().view()).isZero();
        // After this crash, the quorum needs the rejoined replica.
        world.crash(2);
        order(1);
        world.tick(5);
        assertThat(world.node(0).executed).hasSize(4);
        assertThat(world.node(3).executed).hasSize(4);
    }

    @Test
    void lightTrafficDoesNotDelayRejoining() {
        order(3);
        loseDiskOf(3);
        // One request every two status intervals: never quiet, but too few to reach sequence number 24.
        for (int i = 0; i < IdleCheckpointTrigger.WAIT_INTERVALS; i++) {
            order(1);
            world.tick(2 * world.ticks(world.parameters.statusIntervalMillis()));
        }
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(world.node(0).report().view()).isZero();
        assertThat(world.node(3).executed).hasSize(submitted).isEqualTo(world.node(0).executed);
        assertThat(nullRequestsProposed()).isBetween(1L, 21L);
    }

    @Test
    void lightTrafficGivesAByzantineReplicaNoMoreThanItsCredit() {
        int intervals = 100;
        for (int i = 0; i < intervals; i++) {
            order(1);
            for (int tick = 0; tick < world.ticks(world.parameters.statusIntervalMillis()); tick++) {
                world.tick(1);
                long executed = world.node(0).report().lastExecuted();
                world.receive(0, 3, new Status(0, false, executed, 0, true, executed + 20));
            }
        }
        long credit = 2L * world.parameters.window() + world.parameters.checkpointInterval();
        assertThat(nullRequestsProposed()).isBetween(credit, credit + intervals);
        assertThat(world.node(0).executed).hasSize(intervals);
    }

    @Test
    void busyClusterReachesRejoinBoundWithoutNullRequests() {
        order(3);
        loseDiskOf(3);
        for (int i = 0; i < 20; i++) {
            order(3);
            world.tick(7);
        }
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        assertThat(nullRequestsProposed()).isZero();
    }

    @Test
    @DisplayName("A replica that always awaits a checkpoint costs its credit, then one null request per interval")
    void replicaThatAlwaysWaitsIsLimitedToItsCredit() {
        order(3);
        int interval = world.ticks(world.parameters.statusIntervalMillis());
        for (int i = 0; i < 100; i++) {
            world.receive(
                    0,
                    3,
                    new Status(0, false, 3, 0, true, world.node(0).report().lastExecuted() + 20));
            world.receive(0, 2, new Status(0, false, 3, 0, true, Long.MAX_VALUE));
            world.tick(interval);
        }
        long once = 2L * world.parameters.window() + world.parameters.checkpointInterval();
        assertThat(nullRequestsProposed()).isBetween(once + 50, once + 101);
    }
}
