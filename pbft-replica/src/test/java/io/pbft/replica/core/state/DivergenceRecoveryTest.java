package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.RestartTest;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@link DivergenceRecovery}, which applies if more than f replicas have a different state than the rest. */
class DivergenceRecoveryTest {
    private CoreHarness world = new CoreHarness(4);
    private int operations;

    private void order(int count) {
        for (int i = 0; i < count; i++) {
            operations++;
            world.submit(0, operations, "op" + operations, world.all());
            world.deliver();
        }
    }

    private void waitIntervals(int count) {
        world.tick(count * world.ticks(world.parameters.statusIntervalMillis()));
    }

    /** Restarts replicas one at a time with the given application version. */
    private void run(String version, int... replicas) {
        for (int id : replicas) {
            world.crash(id);
            world.node(id).version = version;
            world.restart(id);
            waitIntervals(5);
        }
    }

    /** Causes a divergence that leaves checkpoint 4 as the last stable one and fills the window. */
    private void split() {
        order(4);
        run(" of another version", 2, 3);
        order(world.parameters.window());
        waitIntervals(20);
        assertThat(world.nodes)
                .allSatisfy(node -> assertThat(node.report().stableCheckpoint()).isEqualTo(4));
    }

    private long tries() {
        return world.nodes.stream()
                .flatMap(node -> node.notes(CoreEvent.NULL_REQUEST_PROPOSED).stream())
                .filter(note -> note.detail().contains("states match"))
                .count();
    }

    private void serviceGoesOn() {
        waitIntervals(60);
        order(4);
        waitIntervals(10);
        List<String> executed = world.node(0).executed;
        assertThat(executed).hasSize(operations).noneMatch(operation -> operation.contains("version"));
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.executed).isEqualTo(executed);
            assertThat(node.report().stableCheckpoint()).isGreaterThan(4);
            RestartTest.neverContradictsItself(node);
        });
    }

    /** Gives each replica the version that its letter names. */
    private void setVersions(String letters) {
        world.nodes.forEach(node -> node.version = letters.substring(node.id, node.id + 1));
    }

    /** No time passes, so the replicas are never idle. */
    @ParameterizedTest
    @ValueSource(strings = {"aabb", "abcd", "aabc"})
    void divergenceIsReportedOnceAtItsFirstCheckpoint(String versions) {
        order(4);
        setVersions(versions);
        for (int checkpoints = 0; checkpoints < 2; checkpoints++) {
            order(4);
            assertThat(world.nodes).allSatisfy(node -> {
                assertThat(node.notes(CoreEvent.STATES_DIFFER))
                        .extracting(Effect.ReportEvent::seq)
                        .containsExactly(8L);
                assertThat(node.report().concerns())
                        .filteredOn(concern -> concern.kind() == Concern.Kind.STATE_DIFFERS)
                        .isNotEmpty()
                        .allMatch(concern -> concern.amount() == 8);
            });
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"baaa", "abaa", "aaab"})
    void oneDifferingReplicaIsNoDivergenceOfTheCluster(String versions) {
        setVersions(versions);
        order(4);
        assertThat(world.nodes)
                .allSatisfy(
                        node -> assertThat(node.notes(CoreEvent.STATES_DIFFER)).isEmpty());
    }

    @Test
    void serviceResumesOnceAllReplicasRunSameVersion() {
        split();
        run("", 2, 3);
        serviceGoesOn();
    }

    /** A second execution of a non-deterministic service would contradict the replies of the first. */
    @Test
    void restartBeforeTheStableCheckpointCausesNoRollback() {
        order(4);
        world.link = letter -> !CoreHarness.carries(letter, Checkpoint.class);
        order(4);
        world.crash(2);
        world.restart(2);
        assertThat(world.node(2).report().stableCheckpoint()).isEqualTo(4);
        world.link = letter -> true;
        waitIntervals(60);

        setVersions("aabb");
        order(5);
        waitIntervals(20);

        assertThat(world.node(2).notes(CoreEvent.STATES_DIFFER)).isNotEmpty();
        assertThat(world.node(2).notes(CoreEvent.WENT_BACK)).isEmpty();
    }

    /** The new view starts at an extra checkpoint that the replica did not take, so it cannot compare its state. */
    @Test
    void inheritedStateIsRolledBackAfterANewViewHasAdvancedTheWindow() {
        order(4);
        world.link = letter -> !CoreHarness.carries(letter, Checkpoint.class);
        order(4);
        world.crash(2);
        world.restart(2);
        order(4);
        world.link = letter -> false;
        Digest otherState = world.node(0).snapshots.get(4L).root();
        CheckpointCertificate extra = world.checkpointCertificate(9, otherState);
        List<Signed<ViewChange>> viewChanges =
                List.of(world.viewChange(0, 1, extra), world.viewChange(1, 1, extra), world.viewChange(3, 1, extra));
        world.receive(2, 1, world.newView(1, viewChanges, 10));
        assertThat(world.node(2).report().stableCheckpoint()).isEqualTo(9);

        world.receive(2, 0, world.signed(0, new Checkpoint(12, otherState, 0)));
        world.receive(2, 1, world.signed(1, new Checkpoint(12, otherState, 1)));
        waitIntervals(6);

        assertThat(world.node(2).notes(CoreEvent.WENT_BACK)).hasSize(1);
    }

    /** A repair keeps the state of a checkpoint, so it would otherwise have to drop the last batches. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void lastBatchesGetACheckpointIfTheWindowEndsBetweenRegularOnes(int requester) {
        splitWithoutThree();
        run("", 1);
        waitIntervals(10);
        // This operation waits until an extra checkpoint is stable, and then splits the states again.
        setVersions("abcd");
        order(1);
        run("", 2);
        waitIntervals(20);
        order(world.parameters.window());
        waitIntervals(20);
        CoreHarness.Node node = world.node(requester);
        assertThat(node.report().stableCheckpoint()).isEqualTo(14);
        assertThat(node.report().lastExecuted()).isEqualTo(22);
        assertThat(node.snapshots.lastKey()).isEqualTo(20);

        for (int attempt = 0; attempt < 2; attempt++) {
            world.step(requester, new Input.CheckpointAwaited(node.report().lastExecuted()));
            waitIntervals(20);
            assertThat(node.snapshots.lastKey()).isEqualTo(23);
        }
    }

    /** Only a few sequence numbers are available for extra checkpoints, and the operator may take arbitrarily long. */
    @Test
    void waitingAndRestartsDoNotConsumeReservedInterval() {
        split();
        for (int i = 0; i < 3 * world.parameters.checkpointInterval(); i++) {
            run(" of another version", 2 + i % 2);
        }
        waitIntervals(1_000);
        assertThat(tries()).isZero();
        run("", 2, 3);
        serviceGoesOn();
        assertThat(tries()).isBetween(1L, 2L);
    }

    @Test
    void primaryCannotConsumeReservedInterval() {
        split();
        long free = 4L + world.parameters.window() - 1;
        int refused = 0;
        for (CoreHarness.Node node : world.nodes) {
            ReplicaReport report = node.report();
            if (report.status() == ReplicaReport.Status.NORMAL && !report.primary()) {
                int before = node.promises(Promise.SendPrepare.class).size();
                int primary = (int) (report.view() % world.n);
                world.receive(node.id, primary, world.proposedBatch(report.view(), free, Batch.NULL));
                assertThat(node.promises(Promise.SendPrepare.class)).hasSize(before);
                refused++;
            }
        }
        assertThat(refused).isPositive();
    }

    /** Asserts that the replicas agree again without further restarts, although replica {@code gone} is down. */
    private void agreesWithout(int gone) {
        world.submit(1, 1, "next", world.all());
        waitIntervals(100);
        List<String> executed = world.node(gone == 0 ? 1 : 0).executed;
        assertThat(executed).contains("next").noneMatch(operation -> operation.contains("version"));
        assertThat(world.nodes).filteredOn(node -> node.id != gone).allSatisfy(node -> {
            assertThat(node.report().stableCheckpoint()).isGreaterThan(4);
            assertThat(node.executed).isEqualTo(executed);
            RestartTest.neverContradictsItself(node);
        });
    }

    /** Makes replicas 1 and 2 diverge from replica 0 up to the last interval of the window, and crashes replica 3. */
    private void splitWithoutThree() {
        order(4);
        run(" of another version", 1, 2);
        order(world.parameters.window() - world.parameters.checkpointInterval());
        waitIntervals(10);
        world.crash(3);
    }

    /** A lagging replica may have skipped the stable checkpoint by fetching a state that f + 1 peers have signed. */
    @Test
    void replicaThatLacksTheStableCheckpointFetchesItToRollBack() {
        splitWithoutThree();
        world.node(2).snapshots.remove(4L);
        Digest signed = world.node(2).effects(Effect.JournalAndSend.class).stream()
                .flatMap(sent -> sent.promise() instanceof Promise.SendCheckpoint vote
                        ? Stream.of(vote.checkpoint())
                        : Stream.empty())
                .filter(vote -> vote.seq() == 8)
                .findFirst()
                .orElseThrow()
                .state();
        run("", 1, 2);
        agreesWithout(3);
        assertThat(world.node(2).effects(Effect.InstallState.class).get(0).kept())
                .containsEntry(8L, signed)
                .containsKey(4L);
    }

    @Test
    void sharesThatRestartsRenewLeaveSequenceNumbersForARepair() {
        world = new CoreHarness(
                4,
                CoreHarness.PARAMETERS.toBuilder()
                        .checkpointInterval(24)
                        .window(48)
                        .build());
        order(24);
        setVersions("aabb");
        order(24);
        for (int round = 0; round < 6; round++) {
            requestExtraCheckpoints(40);
            run("a", 0, 1);
            run("b", 2);
        }
        requestExtraCheckpoints(40);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(24);
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(24 + 48 - 3);
    }

    /** After its restart, the replica knows only the CHECKPOINTs that its peers resend. */
    @Test
    void replicaThatCrashesDuringExtraCheckpointRecovers() {
        splitWithoutThree();
        world.node(2).promisesUntilCrash = 2;
        run("", 1);
        waitIntervals(10);
        assertThat(world.node(2).up).isFalse();
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(13);
        run("", 2);
        agreesWithout(3);
    }

    /** The store has rolled back, but the process crashed. The new process cannot sign its last checkpoint again. */
    @Test
    void replicaThatCrashesDuringRollbackSignsItsNewState() {
        splitWithoutThree();
        run("", 1);
        waitIntervals(10);
        assertThat(world.node(2).report().lastExecuted()).isEqualTo(13);
        world.holdSnapshots = true;
        run("", 2);
        assertThat(world.node(2).notes(CoreEvent.WENT_BACK)).hasSize(1);
        world.crash(2);
        world.holdSnapshots = false;
        world.node(2).snapshots.tailMap(4L, false).clear();
        // The messages from replica 1 arrive late.
        world.link = letter -> letter.to() != 2 || !letter.from().equals(NodeId.replica(1));
        run("", 2);
        assertThat(world.node(2).report().lastExecuted()).isEqualTo(13);
        world.link = letter -> true;
        agreesWithout(3);
    }

    /** Lets replica 3 request the next sequence number in each status interval, and propose it as the primary. */
    private void requestExtraCheckpoints(int intervals) {
        for (int i = 0; i < intervals; i++) {
            for (int to = 0; to < 3; to++) {
                ReplicaReport report = world.node(to).report();
                long next = report.lastExecuted() + 1;
                world.receive(to, 3, new Status(report.view(), false, next - 1, report.stableCheckpoint(), true, next));
                if (report.status() == ReplicaReport.Status.NORMAL && report.view() % 4 == 3) {
                    world.receive(to, 3, world.proposedBatch(report.view(), next, Batch.NULL));
                }
            }
            waitIntervals(1);
        }
    }

    @Test
    void byzantineReplicaCannotConsumeReservedInterval() {
        split();
        requestExtraCheckpoints(300);
        world.crash(3);
        run("", 2);
        agreesWithout(3);
    }

    /** The next view would fill the gap with null requests. */
    @Test
    void primaryCannotConsumeReservedIntervalBySkippingIt() {
        order(4);
        run(" of another version", 2, 3);
        world.crash(0);
        long end = 4L + world.parameters.window();
        long limit = end - world.parameters.checkpointInterval();
        for (long seq = 5; seq <= limit; seq++) {
            for (int to = 1; to < 4; to++) {
                world.receive(to, 0, world.proposedBatch(0, seq, world.batch("op" + seq)));
            }
        }
        for (int to = 1; to < 4; to++) {
            world.receive(to, 0, new Status(0, false, 4, 4, true, end));
            world.receive(to, 0, world.proposedBatch(0, end, Batch.NULL));
        }
        world.deliver();
        waitIntervals(20);
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(limit);
        run("", 2, 3);
        agreesWithout(0);
    }

    /** The primary fills the window before the CHECKPOINTs reveal the divergence. */
    @Test
    void primaryCannotConsumeReservedIntervalBeforeDivergenceIsKnown() {
        order(4);
        run(" of another version", 2, 3);
        world.crash(0);
        long end = 4L + world.parameters.window();
        for (long seq = 5; seq <= end; seq++) {
            for (int to = 1; to < 4; to++) {
                world.receive(to, 0, world.proposedBatch(0, seq, world.batch("op" + seq)));
            }
        }
        world.deliver();
        waitIntervals(20);
        run("", 2, 3);
        agreesWithout(0);
    }
}
