package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.state.CheckpointVotes;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Checkpoints, garbage collection and state transfer (TOCS'02, sections 4.4 and 6.2.2). */
class CheckpointTest {
    private final CoreHarness world = new CoreHarness(4);

    private void order(int first, int last) {
        for (int i = first; i <= last; i++) {
            world.submit(0, i, "op" + i, 0);
            world.deliver();
        }
    }

    @Test
    void installationWithoutATransferHaltsTheReplica() {
        order(1, 5);
        Input installed = new Input.StateInstalled(4, certificateAt(4).state(), List.of());
        assertThatThrownBy(() -> world.step(3, installed))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining("no state transfer was running");
    }

    @Test
    void divergedStateIsReplaced() {
        order(1, 2);
        world.node(3).executed.add("a bit flipped");
        order(3, 4);
        assertThat(world.node(3).notes(CoreEvent.CHECKPOINT_DIVERGED)).hasSize(1);
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_FINISHED)).hasSize(1);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        order(5, 8);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(8);
    }

    @Test
    @DisplayName("A later checkpoint of a diverged state is not trusted, even if it happens to match")
    void temporarilyDivergedStateIsStillReplaced() {
        world.link = letter -> letter.to() != 3 || !CoreHarness.carries(letter, Checkpoint.class);
        order(1, 2);
        world.node(3).executed.add("wrong for a while");
        order(3, 4);
        world.node(3).executed.remove("wrong for a while");
        order(5, 8);
        world.link = letter -> true;
        world.holdSnapshots = true;
        world.receive(3, 1, new StableProof(certificateAt(4)));
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_STARTED)).hasSize(1);
        world.receive(3, 1, new StableProof(certificateAt(8)));
        world.holdSnapshots = false;
        world.tick(200);
        assertThat(world.node(3).report().lastExecuted()).isEqualTo(8);
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(8);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        // After this crash, the next checkpoints need the recovered replica.
        world.crash(2);
        order(9, 30);
        assertThat(world.node(0).executed).hasSize(30);
        assertThat(world.node(3).executed).hasSize(30);
        RestartTest.neverContradictsItself(world.node(3));
    }

    @Test
    void orderingContinuesWhileCheckpointIsWritten() {
        CoreHarness usual = new CoreHarness(4, ProtocolParameters.DEFAULT);
        usual.nodes.forEach(node -> node.store = false);
        int interval = usual.parameters.checkpointInterval();
        for (int i = 1; i <= 2 * interval; i++) {
            usual.submit(0, i, "op" + i, 0);
            usual.deliver();
        }
        assertThat(usual.node(0).report().stableCheckpoint()).isZero();
        assertThat(usual.node(0).executed).hasSize(2 * interval);
    }

    private CheckpointCertificate certificateAt(long seq) {
        Digest root = world.node(0).snapshots.get(seq).root();
        return new CheckpointCertificate(
                seq,
                root,
                List.of(
                        world.checkpoint(0, seq, root),
                        world.checkpoint(1, seq, root),
                        world.checkpoint(2, seq, root)));
    }

    @Test
    void nothingIsExecutedDuringStateTransfer() {
        order(1, 2);
        world.node(3).executed.add("a bit flipped");
        world.nodes.subList(0, 3).forEach(node -> node.snapshots.clear());
        world.holdSnapshots = true;
        order(3, 6);
        int executes = world.node(3).effects(Effect.Execute.class).size();
        order(7, 8);
        assertThat(world.node(3).effects(Effect.Execute.class)).hasSize(executes);
        world.holdSnapshots = false;
        world.tick(200);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
    }

    @Test
    void readsWaitUntilStateTransferEnds() {
        order(1, 2);
        world.node(3).executed.add("a bit flipped");
        world.nodes.subList(0, 3).forEach(node -> node.snapshots.clear());
        world.holdSnapshots = true;
        order(3, 4);
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_STARTED)).hasSize(1);
        for (int i = 1; i <= 2; i++) {
            world.step(
                    3,
                    new Input.Received(
                            world.verified(NodeId.client(0), new ReadRequest(i, i == 1, true, Bytes.utf8("q")))));
        }
        assertThat(world.node(3).effects(Effect.RunQuery.class)).isEmpty();
        world.holdSnapshots = false;
        world.tick(200);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        assertThat(world.node(3).effects(Effect.RunQuery.class)).hasSize(2).allMatch(query -> query.seq() >= 4);
    }

    @Test
    void replicaWithReplacedStateDoesNotSignCheckpointTwice() {
        world.link = letter -> !(letter.to() == 3
                && CoreHarness.carries(letter, Checkpoint.class)
                && !letter.from().equals(NodeId.replica(3)));
        order(1, 2);
        world.node(3).executed.add("a bit flipped");
        order(3, 9);
        assertThat(world.node(3).promises(Promise.SendCheckpoint.class)).hasSize(2);
        world.link = letter -> true;
        world.receive(3, 0, new StableProof(certificateAt(4)));
        world.deliver();
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        RestartTest.neverContradictsItself(world.node(3));
        assertThat(world.node(3).promises(Promise.SendCheckpoint.class)).hasSize(2);
        world.crash(3);
        world.restart(3);
        world.tick(100);
        order(10, 13);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(12);
    }

    @Test
    void rejoiningReplicaDoesNotSignAStateThatItsTransferDiscards() {
        world.crash(3);
        world.loseDisk(3);
        world.restart(3, true);
        CoreHarness.Node rejoining = world.node(3);
        world.link = letter -> {
            if (rejoining.report().lastExecuted() == 22) {
                rejoining.executed.add("a bit flipped");
            }
            return letter.to() != 3 || CoreHarness.provenCheckpoint(letter) < 24;
        };
        world.tick(30);
        for (int i = 1; world.node(0).report().lastExecuted() < 28; i++) {
            order(i, i);
        }
        world.tick(30);
        assertThat(rejoining.snapshots.get(28L).root())
                .isNotEqualTo(certificateAt(28).state());

        world.receive(3, 0, new StableProof(certificateAt(24)));

        assertThat(rejoining.promises(Promise.SendCheckpoint.class))
                .extracting(promise -> promise.checkpoint().state())
                .containsExactly(certificateAt(28).state());
    }

    @Test
    void checkpointWithoutQuorumHasNoEffect() {
        Digest state = Digest.of(Bytes.utf8("claimed"));
        world.receive(3, 1, world.checkpoint(1, 8, state));
        world.receive(3, 2, world.checkpoint(2, 8, state));
        world.receive(3, 0, world.checkpoint(0, 8, Digest.of(Bytes.utf8("another"))));
        world.tick(200);
        assertThat(world.node(3).report().stableCheckpoint()).isZero();
        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    @Test
    void conflictingCheckpointIsEvidenceAndDoesNotCount() {
        Digest one = Digest.of(Bytes.utf8("one"));
        Digest other = Digest.of(Bytes.utf8("other"));
        world.receive(3, 0, world.checkpoint(0, 4, one));
        world.receive(3, 0, world.checkpoint(0, 4, other));
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
        world.receive(3, 1, world.checkpoint(1, 4, other));
        world.receive(3, 2, world.checkpoint(2, 4, other));
        world.tick(200);
        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    @Test
    void checkpointFloodEvictsOnlyTheSameSendersVotes() {
        Digest state = Digest.of(Bytes.utf8("state"));
        CheckpointVotes votes = new CheckpointVotes(seq -> seq % 4 == 0);
        votes.add(world.checkpoint(1, 4, state));
        votes.add(world.checkpoint(2, 4, state));
        for (int i = 1; i <= 1_000; i++) {
            votes.add(world.checkpoint(3, 4L * i, state));
        }
        assertThat(votes.votesOf(3, 4)).isNull();
        votes.add(world.checkpoint(0, 4, state));
        assertThat(votes.certificate(4, 3)).isNotNull();
        int kept = 0;
        for (int i = 1; i <= 1_000; i++) {
            kept += votes.votesOf(3, 4L * i) == null ? 0 : 1;
        }
        assertThat(kept).isEqualTo(CheckpointVotes.PER_SENDER_MAX);
    }

    @Test
    void replicaWithinWindowCatchesUpWithDecisions() {
        world.link = letter -> letter.to() != 3;
        order(1, 3);
        world.link = letter -> true;
        world.tick(30);
        assertThat(world.node(3).executed).hasSize(3);
        assertThat(world.node(3).notes(CoreEvent.DECISION_LEARNED)).isNotEmpty();
        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    @Test
    void laggingReplicaCatchesUpInIdleCluster() {
        world.link = letter -> letter.to() != 3;
        order(1, 10);
        world.link = letter -> true;
        world.tick(200);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(10);
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(8);
    }

    @Test
    void idleClusterAdvancesOnlyToAwaitedCheckpoint() {
        int quiet = 60 * world.ticks(world.parameters.statusIntervalMillis());
        order(1, 6);
        world.tick(quiet);
        assertThat(world.node(2).report().stableCheckpoint()).isEqualTo(4);
        world.step(2, new Input.CheckpointAwaited(6));
        world.tick(quiet);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().stableCheckpoint()).isEqualTo(8);
            assertThat(node.report().lastExecuted()).isEqualTo(8);
        }
    }

    @Test
    void replicaBehindWindowFetchesStateAndVotesAgain() {
        world.link = letter -> letter.to() != 3;
        order(1, 30);
        world.link = letter -> true;
        world.tick(200);
        assertThat(world.node(3).effects(Effect.InstallState.class)).isNotEmpty();
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed);
        world.crash(2);
        order(31, 34);
        assertThat(world.node(3).executed).hasSize(34);
        assertThat(world.node(0).executed).hasSize(34);
    }

    @Test
    void replicaSlightlyBehindCheckpointNeedsNoStateTransfer() {
        world.link = letter -> letter.to() != 3;
        order(1, 10);
        world.link = letter -> true;
        world.tick(200);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(10);
        assertThat(world.node(3).effects(Effect.InstallState.class)).isEmpty();
    }

    @Test
    void replicaBehindRetainedDecisionsFetchesStateImmediately() {
        world.link = letter -> letter.to() != 3;
        order(1, 14);
        world.link = letter -> true;
        world.tick(world.ticks(world.parameters.statusIntervalMillis()) + 1);
        assertThat(world.node(3).effects(Effect.InstallState.class)).hasSize(1);
        world.tick(30);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(14);
    }

    @Test
    @DisplayName("A replica that gets no decisions or votes fetches a state that f + 1 peers have signed")
    void stateSignedByWeakQuorumIsFetchedAsFallback() {
        world.link = letter -> letter.to() != 3
                && !(letter.from().equals(NodeId.replica(2)) && CoreHarness.carries(letter, Checkpoint.class));
        order(1, 4);
        assertThat(world.node(0).report().stableCheckpoint()).isZero();
        world.crash(2);
        world.link = letter ->
                letter.to() != 3 || letter.message() instanceof Status || CoreHarness.carries(letter, Checkpoint.class);
        world.tick(400);
        assertThat(world.node(3).effects(Effect.InstallState.class)).hasSize(1);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(4);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(4);
    }

    @Test
    @DisplayName("A peer that delays its CHECKPOINTs cannot keep the target of a running transfer unstable")
    void runningTransferFollowsStableCheckpointsWhileTheyAdvance() {
        world.link = letter -> letter.to() != 3;
        order(1, 40);
        world.holdSnapshots = true;
        world.link = letter -> letter.to() != 3 || letter.message() instanceof Status;
        for (long seq = 16; seq <= 36; seq += 4) {
            world.receive(3, 2, new StableProof(world.checkpointCertificate(seq, Digest.ZERO)));
            world.receive(3, 0, world.checkpoint(0, seq + 4, Digest.ZERO));
            world.receive(3, 1, world.checkpoint(1, seq + 4, Digest.ZERO));
            world.tick(world.ticks(2 * world.parameters.statusIntervalMillis()));
        }
        assertThat(world.node(3).effects(Effect.InstallState.class))
                .hasSizeGreaterThan(2)
                .allSatisfy(install -> assertThat(install.checkpoint().proof()).hasSize(3));

        world.tick(world.ticks(8 * world.parameters.statusIntervalMillis()));
        assertThat(world.node(3).effects(Effect.InstallState.class))
                .as("without a later stable checkpoint, f + 1 signatures suffice")
                .last()
                .matches(install -> install.checkpoint().seq() == 40);
    }

    @Test
    void replayEndsOnlyAtATargetFromWhichTheReplicaCanCatchUp() {
        world.link = letter -> letter.to() != 3;
        world.holdSnapshots = true;
        world.receive(3, 2, new StableProof(world.checkpointCertificate(16, Digest.ZERO)));
        world.tick(1);

        world.receive(3, 2, new StableProof(world.checkpointCertificate(24, Digest.ZERO)));
        world.step(3, new Input.TransferFinishing());
        assertThat(world.node(3).installing.orElseThrow().seq())
                .as("the peers still have the decisions after the target")
                .isEqualTo(16);

        world.receive(3, 2, new StableProof(world.checkpointCertificate(28, Digest.ZERO)));
        world.step(3, new Input.TransferFinishing());
        assertThat(world.node(3).installing.orElseThrow().seq()).isEqualTo(28);
    }

    @Test
    void outdatedStateTransferSwitchesToNewerCheckpoint() {
        world.link = letter -> letter.to() != 3;
        order(1, 20);
        world.link = letter -> true;
        world.holdSnapshots = true;
        world.tick(60);
        assertThat(world.node(3).effects(Effect.InstallState.class)).isNotEmpty();
        order(21, 40);
        for (CoreHarness.Node node : world.nodes) {
            node.snapshots.headMap(40L).clear();
        }
        world.holdSnapshots = false;
        world.tick(200);
        assertThat(world.node(3).executed).isEqualTo(world.node(0).executed).hasSize(40);
    }

    @Test
    void journalIsTruncatedOnlyAfterStateIsInstalled() {
        world.link = letter -> letter.to() != 3;
        order(1, 20);
        world.link = letter -> true;
        world.holdSnapshots = true;
        world.tick(100);
        assertThat(world.node(3).effects(Effect.InstallState.class)).isNotEmpty();
        assertThat(world.node(3).effects(Effect.TruncateJournal.class)).isEmpty();
        world.holdSnapshots = false;
        world.tick(2);
        assertThat(world.node(3).effects(Effect.TruncateJournal.class)).isNotEmpty();
    }

    @Test
    void stateTransferRestoresClientTableAndAgreedTime() {
        world.link = letter -> letter.to() != 3;
        order(1, 20);
        world.link = letter -> true;
        world.tick(200);
        assertThat(world.node(3).report().lastExecuted()).isEqualTo(20);
        int replies = world.node(3).effects(Effect.SendReplies.class).size();
        world.submit(0, 20, "op20", 3);
        world.deliver();
        assertThat(world.node(3).effects(Effect.SendReplies.class)).hasSize(replies + 1);
        // Ordering the request again has no effect.
        Batch again = world.batch(1, List.of(world.request(0, 20, "op20")));
        Decision decision = world.decision(0, 21, again);
        world.receive(3, 0, decision);
        assertThat(world.node(3).report().lastExecuted()).isEqualTo(21);
        assertThat(world.node(3).executed).hasSize(20);
        assertThat(world.node(3)
                        .effects(Effect.Execute.class)
                        .get(world.node(3).effects(Effect.Execute.class).size() - 1)
                        .timeMillis())
                .isGreaterThanOrEqualTo(CoreHarness.START_MILLIS);
    }

    @Test
    void messagesAboveWindowAreIgnored() {
        long beyond = world.parameters.window() + 1L;
        ProposedBatch proposed = world.proposedBatch(0, beyond, world.batch("far"));
        world.receive(1, 0, proposed);
        world.receive(1, 2, world.prepare(2, 0, beyond, proposed.batch()));
        world.receive(1, 3, world.commit(3, 0, beyond, proposed.batch()));
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).isEmpty();
        assertThat(world.node(1).report().logSlots()).isZero();
        long near = beyond - 1 - world.parameters.checkpointInterval();
        world.receive(1, 0, world.proposedBatch(0, near, world.batch("near")));
        assertThat(world.node(1).promises(Promise.SendPrepare.class)).hasSize(1);
    }

    @Test
    @DisplayName("A primary whose window advances first proposes nothing outside its backups' windows")
    void primaryLeavesLastIntervalOfWindowFree() {
        // The first checkpoint becomes stable only on the primary, and later checkpoints never do.
        world.link = letter ->
                !(letter.message() instanceof Signed<?> signed && signed.statement() instanceof Checkpoint checkpoint)
                        || (letter.to() == 0 && checkpoint.seq() == 4);
        order(1, 20);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(4);
        assertThat(world.node(3).report().stableCheckpoint()).isZero();
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().ignoredMessages()).doesNotContainKey("PRE-PREPARE outside of the window");
        }
        world.link = letter -> true;
        world.tick(200);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.executed).hasSize(20);
            assertThat(node.report().view()).isZero();
        }
    }

    /** Starts view 1 from checkpoint 4 while replica 3 has not yet persisted its own snapshot of that checkpoint. */
    private void viewThatBeginsWhileTheStoreIsSlow() {
        world.node(3).store = false;
        order(1, 5);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(4);
        assertThat(world.node(3).report().stableCheckpoint()).isZero();
        world.crash(0);
        world.submit(1, 1, "next", 1, 2, 3);
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
    }

    @Test
    void slowSnapshotCausesNoStateTransferInNewView() {
        viewThatBeginsWhileTheStoreIsSlow();
        CoreHarness.Node slow = world.node(3);
        assertThat(slow.report().view()).isEqualTo(1);
        assertThat(slow.report().stableCheckpoint()).isEqualTo(4);
        assertThat(slow.effects(Effect.InstallState.class)).isEmpty();
        assertThat(slow.effects(Effect.TruncateJournal.class)).isEmpty();
        assertThat(slow.executed).isEqualTo(world.node(1).executed).contains("next");
        world.persistSnapshots(slow);
        assertThat(slow.effects(Effect.TruncateJournal.class))
                .extracting(truncate -> truncate.stable().seq())
                .containsExactly(4L);
        slow.store = true;
        for (int i = 2; i <= 9; i++) {
            world.submit(1, i, "more " + i, 1, 2, 3);
            world.deliver();
        }
        assertThat(slow.effects(Effect.InstallState.class)).isEmpty();
        assertThat(slow.executed).isEqualTo(world.node(1).executed);
        assertThat(slow.report().stableCheckpoint()).isEqualTo(12);
    }

    @Test
    void slowSnapshotWithDivergedStateIsReplaced() {
        world.node(3).executed.add("a bit flipped");
        viewThatBeginsWhileTheStoreIsSlow();
        CoreHarness.Node slow = world.node(3);
        assertThat(slow.effects(Effect.InstallState.class)).isEmpty();
        world.persistSnapshots(slow);
        slow.store = true;
        world.tick(50);
        assertThat(slow.notes(CoreEvent.CHECKPOINT_DIVERGED)).hasSize(1);
        assertThat(slow.notes(CoreEvent.STATE_TRANSFER_FINISHED)).hasSize(1);
        assertThat(slow.executed).isEqualTo(world.node(1).executed);
    }

    @Test
    void crashBeforeSlowSnapshotCausesStateTransfer() {
        viewThatBeginsWhileTheStoreIsSlow();
        world.crash(3);
        world.node(3).store = true;
        world.restart(3);
        world.tick(50);
        assertThat(world.node(3).notes(CoreEvent.STATE_TRANSFER_FINISHED)).hasSize(1);
        assertThat(world.node(3).executed).isEqualTo(world.node(1).executed);
    }

    @Test
    void stateCertifiedDuringTransferIsInstalledOnce() {
        // Replica 3 receives CHECKPOINTs only from replicas 0 and 1, and receives no decisions.
        world.link = letter -> letter.to() != 3
                ? !CoreHarness.carries(letter, Checkpoint.class)
                : (CoreHarness.carries(letter, Checkpoint.class)
                                && !letter.from().equals(NodeId.replica(2)))
                        || letter.message() instanceof Status;
        order(1, 9);
        world.holdSnapshots = true;
        world.tick(200);
        assertThat(world.node(3).effects(Effect.InstallState.class)).hasSize(1);

        world.receive(
                3, 2, world.checkpoint(2, 8, world.node(0).snapshots.get(8L).root()));
        world.tick(200);
        assertThat(world.node(3).effects(Effect.InstallState.class)).hasSize(1);
    }
}
