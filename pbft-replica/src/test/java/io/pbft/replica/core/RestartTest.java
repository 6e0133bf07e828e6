package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadRequest;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Crashes replicas at arbitrary promises and restarts them from their disks. A restarted replica must never contradict
 * its earlier statements and must resume its work. To its peers, a replica that recovers from its disk is a correct
 * replica that was slow.
 */
public class RestartTest {
    private static final int OPERATIONS = 14;

    /**
     * Runs a workload with a view change, in which each replica in {@code dying} crashes after {@code promises}
     * promises.
     */
    private static CoreHarness livesUntil(int promises, boolean lastWords, int... dying) {
        CoreHarness world = new CoreHarness(4);
        for (int id : dying) {
            world.node(id).promisesUntilCrash = promises;
            world.node(id).sendsLastPromise = lastWords;
        }
        for (int i = 1; i <= OPERATIONS; i++) {
            world.submit(0, i, "op" + i, world.all());
            world.deliver();
            if (i == OPERATIONS / 2) {
                // Silence the primary temporarily to force a view change.
                world.link =
                        letter -> letter.from().index() != 0 || letter.from().isClient();
                world.submit(1, 1, "other", 1, 2, 3);
                world.deliver();
                world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
                world.link = letter -> true;
            }
        }
        return world;
    }

    private static void revive(CoreHarness world) {
        world.link = letter -> true;
        for (CoreHarness.Node node : world.nodes) {
            node.promisesUntilCrash = Integer.MAX_VALUE;
        }
        for (CoreHarness.Node node : world.nodes) {
            if (!node.up) {
                world.restart(node.id);
            }
        }
        world.deliver();
        for (int i = 1; i <= OPERATIONS; i++) {
            world.submit(0, i, "op" + i, world.all());
        }
        world.submit(1, 1, "other", world.all());
        world.deliver();
        world.tick(600);
    }

    public static void neverContradictsItself(CoreHarness.Node node) {
        Map<String, Object> said = new TreeMap<>();
        long left = 0;
        for (Statement statement : node.signedStatements) {
            String about = statement.type().name();
            Object what = statement;
            if (statement instanceof Vote vote) {
                about += " view " + vote.view() + " seq " + vote.seq();
                what = vote.digest();
                assertThat(vote.view())
                        .as("replica %d: %s after it left for view %d", node.id, about, left)
                        .isGreaterThanOrEqualTo(left);
            } else if (statement instanceof Checkpoint checkpoint) {
                about += " seq " + checkpoint.seq();
                what = checkpoint.state();
            } else if (statement instanceof ViewChange viewChange) {
                about += " view " + viewChange.view();
                left = Math.max(left, viewChange.view());
            } else if (statement instanceof NewView newView) {
                about += " view " + newView.view();
            }
            Object before = said.putIfAbsent(about, what);
            assertThat(before == null || before.equals(what))
                    .as("replica %d signs only one value for %s", node.id, about)
                    .isTrue();
        }
    }

    private static void allIsWell(CoreHarness world, String when) {
        List<String> order = world.node(0).executed;
        assertThat(new HashSet<>(order)).as(when).hasSize(OPERATIONS + 1);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).as("%s, replica %d", when, node.id).isEqualTo(order);
            assertThat(order).as(when).hasSize(OPERATIONS + 1);
            neverContradictsItself(node);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    @Tag("slow")
    void crashAfterAnyPromiseCausesNoConflictingVote(int replica) {
        for (int promises = 1; promises <= 60; promises += 2) {
            for (boolean lastWords : new boolean[] {true, false}) {
                CoreHarness world = livesUntil(promises, lastWords, replica);
                revive(world);
                allIsWell(world, "replica " + replica + " died after promise " + promises);
            }
        }
    }

    @Test
    void clusterRecoversFromPowerLossAfterAnyPromise() {
        for (int promises = 1; promises <= 60; promises++) {
            CoreHarness world = livesUntil(promises, promises % 2 == 0, 0, 1, 2, 3);
            revive(world);
            allIsWell(world, "all died after promise " + promises);
        }
    }

    @ParameterizedTest
    @CsvSource({"4", "8", "12"})
    void durableCheckpointIsSignedAfterRestart(int seq) {
        CoreHarness world = new CoreHarness(4, withWindow(2));
        for (int i = 1; i < seq; i++) {
            world.submit(0, i, "op" + i, 0);
            world.deliver();
        }
        // The snapshot becomes durable immediately, but the CHECKPOINT promise that follows it does not.
        for (CoreHarness.Node node : world.nodes) {
            node.disk = node.id == 3;
        }
        world.submit(0, seq, "op" + seq, 0);
        world.deliver();
        for (int round = 0; round < 3; round++) {
            // Persist the votes for the last sequence number one at a time, but not the CHECKPOINT.
            for (CoreHarness.Node node : world.nodes) {
                while (!node.pendingPromises.isEmpty()
                        && !(node.pendingPromises.peek() instanceof Promise.SendCheckpoint)) {
                    world.persistNextPromise(node);
                }
            }
            world.deliver();
        }
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.snapshots).containsKey((long) seq);
            assertThat(node.report().stableCheckpoint()).isLessThan(seq);
        }
        for (int id = 0; id < 3; id++) {
            world.crash(id);
            world.node(id).disk = true;
            world.restart(id);
        }
        world.deliver();
        for (int i = seq + 1; i < seq + 12; i++) {
            world.submit(0, i, "op" + i, world.all());
        }
        world.tick(300);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).hasSize(seq + 11);
            neverContradictsItself(node);
        }
    }

    static io.pbft.protocol.ProtocolParameters withWindow(int intervals) {
        return new ProtocolParameters(
                4,
                4 * intervals,
                4,
                100,
                1 << 20,
                10,
                500,
                100,
                2_000,
                500,
                8_000,
                100,
                5_000,
                64,
                4,
                1 << 20,
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
    }

    @Test
    void promisesMadeDuringStateTransferSurviveRestart() {
        CoreHarness world = new CoreHarness(4, withWindow(2));
        world.link = letter -> letter.to() != 3;
        for (int i = 1; i <= 12; i++) {
            world.submit(0, i, "op" + i, 0);
            world.deliver();
        }
        world.link = letter -> true;
        world.holdSnapshots = true;
        world.tick(100);
        CoreHarness.Node late = world.node(3);
        assertThat(late.report().stableCheckpoint()).isEqualTo(12);
        assertThat(late.report().lastExecuted()).isZero();
        world.submit(0, 13, "op13", 0);
        world.deliver();
        assertThat(late.prepared).extracting(PreparedCertificate::seq).containsExactly(13L);
        world.crash(3);
        world.restart(3);
        world.receive(3, 0, world.proposedBatch(0, 13, world.batch("another")));
        neverContradictsItself(late);
        CheckpointCertificate stable = world.node(1).stable;
        world.receive(3, 1, world.viewChange(1, 1, stable));
        world.receive(3, 2, world.viewChange(2, 1, stable));
        ViewChange shown = late.promises(Promise.SendViewChange.class).get(0).viewChange();
        assertThat(shown.stable().seq()).isEqualTo(12);
        assertThat(shown.prepared()).extracting(PreparedCertificate::seq).containsExactly(13L);
    }

    /**
     * Restarts a backup that crashed after entering view 1 and before voting. The NEW-VIEW proposes {@code carried} at
     * 1.
     */
    private static CoreHarness enteredAndDied(Batch carried) {
        CoreHarness world = new CoreHarness(4);
        world.receive(3, 0, world.proposedBatch(0, 1, carried));
        PreparedCertificate prepared = world.preparedCertificate(0, 1, carried);
        List<Signed<ViewChange>> v = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS, prepared),
                world.viewChange(1, 1, CheckpointCertificate.GENESIS),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.node(3).promisesUntilCrash = 1;
        world.receive(3, 1, world.newView(1, v, 1, carried.digest()));
        assertThat(world.node(3).up).isFalse();
        world.restart(3);
        assertThat(world.node(3).report().view()).isEqualTo(1);
        return world;
    }

    @Test
    void newViewStillBindsPrimaryAfterRestart() {
        CoreHarness world = new CoreHarness(4);
        Batch carried = world.batch("carried");
        world = enteredAndDied(carried);
        ProposedBatch other = world.proposedBatch(1, 1, world.batch("another"));
        world.receive(3, 1, other);
        assertThat(world.node(3).prepares)
                .as("no PREPARE that conflicts with the NEW-VIEW")
                .noneMatch(vote -> vote.statement()
                        .digest()
                        .equals(other.prePrepare().statement().digest()));
        world.receive(3, 1, world.proposedBatch(1, 1, carried));
        assertThat(world.node(3).prepares)
                .anyMatch(vote -> vote.statement().view() == 1
                        && vote.statement().digest().equals(carried.digest()));
    }

    @Test
    void carriedOverBatchIsAcceptedDespiteOldTimestamp() {
        CoreHarness world = new CoreHarness(4);
        Batch carried = world.batch("carried");
        world = enteredAndDied(carried);
        world.step(3, new Input.Tick(world.wallMillis() + 10L * world.parameters.clockSkewMillis()));
        world.receive(3, 1, world.proposedBatch(1, 1, carried));
        assertThat(world.node(3).prepares)
                .anyMatch(
                        vote -> vote.statement().view() == 1 && vote.statement().seq() == 1);
    }

    @Test
    void restartedReplicaDoesNotVoteBelowNewViewCheckpoint() {
        CoreHarness world = new CoreHarness(4);
        CheckpointCertificate stable = world.checkpointCertificate(4, Digest.of(Bytes.utf8("state at 4")));
        List<Signed<ViewChange>> v = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS),
                world.viewChange(1, 1, stable),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.newView(1, v, 5));
        assertThat(world.node(3).report().view()).isEqualTo(1);
        world.crash(3);
        world.restart(3);
        world.receive(3, 1, world.proposedBatch(1, 3, world.batch("long decided otherwise")));
        assertThat(world.node(3).prepares).isEmpty();
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(4);
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_STARTED)).isNotEmpty();
    }

    @Test
    void readWaitsForPromisedCommitAfterRestartDuringStateTransfer() {
        CoreHarness world = new CoreHarness(4);
        world.holdSnapshots = true;
        world.link = letter -> letter.from().isClient();
        Batch batch = world.batch("a write that its client was told of");
        world.receive(3, 0, world.proposedBatch(0, 1, batch));
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        assertThat(world.node(3).commits).hasSize(1);
        CheckpointCertificate stable = world.checkpointCertificate(4, Digest.of(Bytes.utf8("state at 4")));
        List<Signed<ViewChange>> v = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS),
                world.viewChange(1, 1, stable),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.newView(1, v, 5));
        world.crash(3);
        world.restart(3);
        assertThat(world.node(3).report().lastExecuted()).isZero();
        world.step(
                3,
                new Input.Received(
                        world.verified(NodeId.client(0), new ReadRequest(1, true, true, Bytes.utf8("read")))));
        assertThat(world.node(3).effects(Effect.RunQuery.class)).isEmpty();
    }

    @Test
    void prePrepareThatConflictsWithPreCrashVoteIsEvidence() {
        CoreHarness world = new CoreHarness(4);
        world.link = letter -> letter.from().isClient();
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch("a")));
        world.crash(3);
        world.restart(3);
        world.receive(3, 0, world.proposedBatch(0, 1, world.batch("b")));
        assertThat(world.node(3).prepares).hasSize(1);
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    @Test
    void viewChangeContainsCertificatesFromBeforeRestart() {
        CoreHarness world = new CoreHarness(4);
        world.link = letter -> letter.from().isClient();
        Batch batch = world.batch("a");
        world.receive(3, 0, world.proposedBatch(0, 1, batch));
        world.receive(3, 1, world.prepare(1, 0, 1, batch));
        world.crash(3);
        world.restart(3);
        world.receive(3, 1, world.viewChange(1, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 2, world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        ViewChange shown =
                world.node(3).promises(Promise.SendViewChange.class).get(0).viewChange();
        assertThat(shown.prepared())
                .extracting(certificate -> certificate.digest())
                .containsExactly(batch.digest());
    }
}
