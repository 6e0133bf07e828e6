package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadRequest;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests replicas that restart, roll back or have diverged in the last checkpoint interval of an era. */
class BoundaryRollbackTest extends ReconfigurableCluster {
    private static final long BOUNDARY = 16;

    /** The checkpoint before the boundary. Only null requests follow it. */
    private static final long PREVIOUS = 12;

    private static final Digest DIVERGED = Digest.of(Bytes.utf8("diverged"));

    /**
     * Lets every replica execute up to the boundary, but withholds the CHECKPOINTs for it. The {@code uninformed}
     * replicas do not learn that the previous checkpoint is stable either, so they do not sign the boundary.
     */
    private void reachBoundary(List<Integer> uninformed, int... nextMembers) {
        world.link = letter -> CoreHarness.provenCheckpoint(letter) < PREVIOUS
                || (CoreHarness.provenCheckpoint(letter) < BOUNDARY && !uninformed.contains(letter.to()));
        adopt(plan(1, world.parameters, 0, nextMembers));
        tickUntil(200, () -> world.nodes.stream().allMatch(node -> node.snapshots.containsKey(BOUNDARY)));
        uninformed.forEach(id -> assertThat(signedAtBoundary(id)).isEmpty());
    }

    private void reachBoundary(Integer... uninformed) {
        reachBoundary(List.of(uninformed), 0, 1, 2, 3);
    }

    /** Crashes a replica as if its CHECKPOINT for the boundary, and possibly the last certificate, were not durable. */
    private void restartUnsigned(int id, boolean keepsCertificate) {
        CoreHarness.Node node = world.node(id);
        node.checkpoints.removeIf(vote -> vote.statement().seq() == BOUNDARY);
        node.stable = node.effects(Effect.TruncateJournal.class).stream()
                .map(Effect.TruncateJournal::stable)
                .filter(stable -> keepsCertificate || stable.seq() < PREVIOUS)
                .reduce((earlier, later) -> later)
                .orElseThrow();
        node.effects.clear();
        restart(id);
    }

    private void restart(int id) {
        world.crash(id);
        world.restart(id);
    }

    /** Replaces the last two checkpoints with those of a different version of the application. */
    private void diverge(int id) {
        world.node(id)
                .snapshots
                .tailMap(PREVIOUS)
                .replaceAll((seq, state) -> new CoreHarness.Snapshot(DIVERGED, List.of("diverged"), state.system()));
    }

    private List<Checkpoint> signedAtBoundary(int id) {
        return world.node(id).promises(Promise.SendCheckpoint.class).stream()
                .map(Promise.SendCheckpoint::checkpoint)
                .filter(checkpoint -> checkpoint.seq() == BOUNDARY)
                .toList();
    }

    /** Returns a CHECKPOINT that names the boundary, as replica {@code by} would sign it. */
    private Signed<Checkpoint> vote(int by, long seq, Digest root) {
        return world.signed(
                by, new Checkpoint(seq, root, by, 0, signedAtBoundary(0).get(0).boundary()));
    }

    private void fromClient(int to, Message message) {
        world.step(to, new Input.Received(world.verified(NodeId.client(0), message)));
    }

    private void assertRejectsReads(int id) {
        fromClient(id, new ReadRequest(1, true, true, Bytes.utf8("get")));
        fromClient(
                id,
                ReadRequest.certified(2, new ReadRequest.Certification(3, world.wallMillis(), 0), Bytes.utf8("get")));
        fromClient(id, new FollowRequest(1, 1, Bytes.EMPTY, Bytes.EMPTY, Place.NOW, Long.MAX_VALUE, true, true));
        assertThat(world.node(id).report().ignoredMessages())
                .containsKeys(
                        IgnoreReason.READ_ACROSS_ERA_BOUNDARY.label(), IgnoreReason.FOLLOW_ACROSS_ERA_BOUNDARY.label());
        assertThat(world.node(id).core.mayRead(0)).isEmpty();
    }

    /** Crashes replica 2, so that the boundary certificate needs all other replicas, and heals the network. */
    private void assertEraEndsWithoutReplica2() {
        world.crash(2);
        world.link = letter -> true;
        world.holdSnapshots = false;
        tickUntil(2_000, () -> inEra(1, 0, 1, 3));
        ask();
        world.tick(200);
        allExecutedEverything(0, 1, 3);
    }

    /** Byzantine replica 3 can end the era with the signature of replica 2, and still make replica 2 roll back. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaThatSignedBoundaryAnswersNoReadsAfterRollback(boolean restartsAgain) {
        reachBoundary();
        restart(2);
        world.link = letter -> false;
        world.receive(2, 1, vote(1, BOUNDARY, signedAtBoundary(1).get(0).state()));
        world.receive(2, 3, vote(3, BOUNDARY, DIVERGED));
        tickUntil(100, () -> world.node(2).report().lastExecuted() == PREVIOUS);
        if (restartsAgain) {
            restart(2);
        }

        assertRejectsReads(2);

        world.link = letter -> CoreHarness.provenCheckpoint(letter) < BOUNDARY;
        tickUntil(100, () -> world.node(2).report().lastExecuted() == BOUNDARY);
        assertThat(world.node(2).effects(Effect.RunQuery.class)).isEmpty();
    }

    /** A removed replica stays in the old era, and its journal no longer contains its CHECKPOINT for the boundary. */
    @Test
    void removedReplicaThatLostItsStateAnswersNoReads() {
        reachBoundary(List.of(), 0, 1, 2, 4);
        world.link = letter -> letter.to() == 3;
        tickUntil(100, () -> world.node(3).stable.isEraBoundary());
        world.node(3).snapshots.clear();
        world.node(3).checkpoints.clear();
        world.holdSnapshots = true;
        restart(3);

        assertRejectsReads(3);
    }

    @Test
    void divergedReplicaThatCrashesDuringRollbackSignsOnlyTheCertifiedState() {
        reachBoundary(3);
        diverge(3);
        restart(3);
        world.holdSnapshots = true;
        world.receive(3, 0, new StableProof(world.node(0).stable));
        tickUntil(100, () -> world.node(3).stable.seq() == PREVIOUS);
        restart(3);

        assertEraEndsWithoutReplica2();
        assertThat(signedAtBoundary(3)).extracting(Checkpoint::state).doesNotContain(DIVERGED);
    }

    @Test
    void divergedReplicaThatAdoptsCheckpointOfNewViewSignsOnlyTheCertifiedState() {
        reachBoundary(3);
        diverge(3);
        restart(3);
        CheckpointCertificate stable = world.node(0).stable;
        List<Signed<ViewChange>> viewChanges = IntStream.range(0, 3)
                .mapToObj(id -> world.viewChange(id, 1, stable))
                .toList();
        world.receive(3, 1, world.newView(1, viewChanges, PREVIOUS + 1));
        assertThat(world.node(3).stable.seq()).isEqualTo(PREVIOUS);
        world.link = letter -> false;
        world.tick(100);

        assertThat(signedAtBoundary(3)).isEmpty();
        assertThat(world.node(3).snapshots.lastEntry().getValue().root()).isEqualTo(stable.state());
    }

    /** Only replica 0 has signed, so the restarted replicas have nothing to compare their states with. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void restartedReplicasInstallTheCertifiedStateAndEndTheEra(boolean certificateIsJournaled) {
        reachBoundary();
        restartUnsigned(1, certificateIsJournaled);
        restartUnsigned(3, certificateIsJournaled);

        assertEraEndsWithoutReplica2();
    }

    /** The peers have restarted too, and may no longer be able to supply the decisions that a rollback would need. */
    @Test
    void replicaSignsWithoutRollbackIfWeakQuorumSignedTheSameState() {
        reachBoundary(3);
        IntStream.range(0, 4).forEach(this::restart);

        assertEraEndsWithoutReplica2();
        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    @Test
    void onePeerCannotMakeDivergedReplicaSign() {
        reachBoundary(3);
        diverge(3);
        restart(3);

        world.receive(3, 2, vote(2, BOUNDARY, DIVERGED));

        assertEraEndsWithoutReplica2();
        assertThat(signedAtBoundary(3)).extracting(Checkpoint::state).doesNotContain(DIVERGED);
    }

    /** Such a state would allow no signature, so the replica would alternate between fetching it and rolling back. */
    @Test
    void replicaInLastIntervalFetchesNoUncertifiedStateBelowBoundary() {
        reachBoundary();
        world.link = letter -> false;
        world.node(3).snapshots.remove(BOUNDARY);
        restart(3);
        for (int peer = 1; peer <= 2; peer++) {
            world.receive(3, peer, new Status(0, false, BOUNDARY, PREVIOUS, true));
            world.receive(3, peer, vote(peer, PREVIOUS + 2, DIVERGED));
        }
        world.tick(100);

        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    /** Any number of replicas restart, up to two of them with a diverged state, and one then stays down. */
    @Test
    void eraEndsWithOneStateAfterRandomRestarts() {
        for (int seed = 0; seed < 40; seed++) {
            new BoundaryRollbackTest().restartAtRandom(seed);
        }
    }

    private void restartAtRandom(int seed) {
        Random random = new Random(seed);
        reachBoundary();
        Digest correct = signedAtBoundary(0).get(0).state();
        for (int id : new int[] {1, 3}) {
            if (random.nextBoolean()) {
                diverge(id);
            }
            restartUnsigned(id, random.nextBoolean());
        }
        for (int step = 0; step < 12; step++) {
            double loss = random.nextInt(3) * 0.4;
            world.link = letter -> random.nextDouble() >= loss
                    && !(letter.message() instanceof Link)
                    && (CoreHarness.provenCheckpoint(letter) < BOUNDARY
                            || letter.from().index() == 0);
            world.holdSnapshots = random.nextBoolean();
            world.tick(random.nextInt(60));
            restart(random.nextInt(4));
        }
        world.crash(2);
        world.link = letter -> true;
        world.holdSnapshots = false;
        for (int tick = 0; tick < 5_000 && !inEra(1, 0, 1, 3); tick++) {
            world.tick(1);
        }
        assertThat(inEra(1, 0, 1, 3)).as("seed " + seed).isTrue();
        for (int id = 0; id < 4; id++) {
            assertThat(signedAtBoundary(id))
                    .as("seed " + seed)
                    .allMatch(signed -> signed.state().equals(correct));
        }
    }
}
