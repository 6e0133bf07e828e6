package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import org.jspecify.annotations.Nullable;

/**
 * Implements checkpoints and garbage collection (OSDI'99, section 4.3; TOCS'02, section 4.4). Not thread-safe.
 *
 * <p>A replica signs each local checkpoint, and a quorum of matching CHECKPOINTs forms a certificate. If the replica has
 * the certified state, the checkpoint becomes stable, the window advances and the log up to it is discarded. If the
 * replica lacks that state or has a different one, {@link StateReplacement} takes over.
 *
 * <p>The public fields hold the mechanisms that build on checkpoints. A reader of the paper's protocol can skip them.
 */
public final class Checkpoints {
    public final CheckpointSigner signer;
    public final StateReplacement replacement;
    public final CheckpointRecovery recovery;
    public final AwaitedCheckpoints awaited;
    public final EraBoundary boundary;
    public final DivergenceRecovery divergenceRecovery;

    private final ReplicaState state;
    private final Execution execution;
    private final CheckpointVotes votes;
    private final StateTransferTrigger transferTrigger;

    /** A stable checkpoint that this replica has executed up to, but whose local snapshot is not durable yet. */
    private @Nullable CheckpointCertificate stableAwaitingSnapshot;

    public Checkpoints(ReplicaState state, Execution execution) {
        this.state = state;
        this.execution = execution;
        this.votes = new CheckpointVotes(state.config::isCheckpoint);
        this.divergenceRecovery = new DivergenceRecovery(state, votes);
        this.transferTrigger = new StateTransferTrigger(state, execution, votes);
        this.boundary = new EraBoundary(state, transferTrigger, votes);
        this.signer = new CheckpointSigner(state, execution, transferTrigger, boundary);
        this.replacement = new StateReplacement(state, execution, this, votes, transferTrigger);
        this.recovery = new CheckpointRecovery(state, votes, signer, transferTrigger, boundary, divergenceRecovery);
        this.awaited = new AwaitedCheckpoints(state, execution, divergenceRecovery);
    }

    /** Signs a checkpoint that has become durable locally. */
    public void onSnapshotTaken(Input.SnapshotTaken taken, Effects out) {
        execution.onSnapshotTaken(taken.seq());
        CheckpointCertificate stableCertificate = stableAwaitingSnapshot;
        if (stableCertificate != null
                && stableCertificate.seq() == taken.seq()
                && !transferTrigger.isReplacingState()) {
            confirmPendingStable(stableCertificate, taken.root(), out);
            return;
        }
        if (taken.seq() <= state.lowWaterMark() || transferTrigger.isReplacingState()) {
            state.countIgnored(IgnoreReason.LOCAL_CHECKPOINT_OUTDATED);
            return;
        }
        state.localCheckpoints.add(taken.seq(), taken.root());
        signer.signCheckpoint(taken.seq(), taken.root(), out);
        CheckpointCertificate certificate = votes.certificate(taken.seq(), state.quorum.quorum());
        if (certificate == null) {
            certificate = transferTrigger.certificateAt(taken.seq());
        }
        if (certificate != null) {
            onCertificate(certificate, out);
        }
    }

    public void onCheckpoint(Signed<Checkpoint> vote, Effects out) {
        Checkpoint checkpoint = vote.statement();
        if (checkpoint.seq() <= state.lowWaterMark()) {
            state.countIgnored(IgnoreReason.CHECKPOINT_OUTDATED);
        } else if (!DivergenceRecovery.mayHaveCheckpoint(state, checkpoint.seq())) {
            state.countIgnored(IgnoreReason.CHECKPOINT_INVALID_SEQUENCE_NUMBER);
        } else {
            Signed<Checkpoint> earlier = votes.add(vote);
            if (earlier != null) {
                state.reportEquivocation(earlier, vote, out);
                return;
            }
            CheckpointCertificate certificate = votes.certificate(checkpoint.seq(), state.quorum.quorum());
            if (certificate != null) {
                onCertificate(certificate, out);
            } else {
                divergenceRecovery.onCheckpointVote(out);
            }
            signer.signBoundaryCheckpoint(out);
        }
    }

    /** Handles the proof that a checkpoint is stable. */
    public void onCertificate(CheckpointCertificate certificate, Effects out) {
        if (certificate.seq() <= state.lowWaterMark()) {
            state.countIgnored(IgnoreReason.CHECKPOINT_CERTIFICATE_OUTDATED);
            return;
        }
        state.learnStableCheckpoint(certificate);
        Digest ownRoot = transferTrigger.localRoot(certificate.seq());
        if (ownRoot == null) {
            transferTrigger.onCertificateAhead(certificate);
        } else if (ownRoot.equals(certificate.state())) {
            makeStable(certificate, out);
        } else {
            replacement.onDivergence(certificate, ownRoot, out);
        }
    }

    private void makeStable(CheckpointCertificate certificate, Effects out) {
        moveWindow(certificate);
        onStableAndDurable(certificate, out);
    }

    /** Runs once the state of the last stable checkpoint is durable locally. */
    private void onStableAndDurable(CheckpointCertificate certificate, Effects out) {
        out.add(new Effect.TruncateJournal(certificate));
        if (certificate.seq() >= state.outcomes.firstUnconfirmedSeq()) {
            signer.onOutcomesConfirmed(certificate.seq(), out);
        }
        state.reportEvent(
                out,
                CoreEvent.CHECKPOINT_STABLE,
                certificate.seq(),
                certificate.state().toString());
        boundary.onStateMatchedStable();
        divergenceRecovery.onStateMatchedStable(certificate.seq());
        signer.signBoundaryCheckpoint(out);
        boundary.endEraIfReached(out);
    }

    /**
     * Advances the window before the state is available. The proof is persisted, because later promises may lie above
     * the old window and must survive a restart.
     */
    void moveWindowWithoutState(CheckpointCertificate certificate, Effects out) {
        moveWindow(certificate);
        out.add(new Effect.PersistStableProof(certificate));
    }

    private void moveWindow(CheckpointCertificate certificate) {
        state.advanceLowWaterMark(certificate);
        // Some decisions below the checkpoint are normally retained, so that a lagging peer can catch up by executing
        // them. After a repair, they may include the batch that stopped the cluster, and the peer would get stuck in it
        // too. Retaining none makes the peer fetch the repaired state instead.
        int retained = state.isEndOfRepair(certificate.seq()) ? 0 : transferTrigger.retainedDecisionCount();
        state.log.archive().dropUpTo(certificate.seq() - retained, certificate.seq());
        state.localCheckpoints.discardBelow(certificate.seq());
        votes.dropUpTo(certificate.seq());
        signer.onWindowMoved(certificate.seq());
        if (stableAwaitingSnapshot != null && stableAwaitingSnapshot.seq() < certificate.seq()) {
            stableAwaitingSnapshot = null;
        }
        transferTrigger.onWindowMoved(certificate.seq());
    }

    /**
     * Resends this replica's CHECKPOINTs that are not stable yet. The latest one is not enough: after a divergence, a
     * restarted replica may need an earlier sequence number to see a quorum of votes.
     */
    public void resendCheckpoints(Effects out) {
        signer.signBoundaryCheckpoint(out);
        votes.votesOf(state.self).forEach(vote -> out.add(new Effect.Broadcast(vote)));
    }

    /**
     * Adopts the stable checkpoint that a new view starts from, whether or not its state is available locally. If the
     * replica has executed that far and is only waiting for a slow disk to persist the snapshot, the window advances
     * without a state transfer.
     */
    public void adoptNewViewCheckpoint(CheckpointCertificate certificate, Effects out) {
        if (certificate.seq() <= state.lowWaterMark()) {
            return;
        }
        Digest ownRoot = transferTrigger.localRoot(certificate.seq());
        if (ownRoot != null && ownRoot.equals(certificate.state())) {
            makeStable(certificate, out);
        } else if (ownRoot == null
                && transferTrigger.expectsLocalCheckpoint(certificate.seq())
                && !transferTrigger.isReplacingState()) {
            moveWindowWithoutState(certificate, out);
            stableAwaitingSnapshot = certificate;
        } else {
            replacement.moveWindowAndFetchState(certificate, out);
        }
    }

    /** Compares the local snapshot, which is now durable, with the stable checkpoint that the view started from. */
    private void confirmPendingStable(CheckpointCertificate certificate, Digest root, Effects out) {
        stableAwaitingSnapshot = null;
        if (root.equals(certificate.state())) {
            state.localCheckpoints.add(certificate.seq(), root);
            onStableAndDurable(certificate, out);
        } else {
            replacement.onDivergence(certificate, root, out);
        }
    }

    /** Stops waiting for a snapshot of the state that the transfer replaces. */
    void onTransferStarted() {
        stableAwaitingSnapshot = null;
    }

    /** Returns whether a local checkpoint is not durable yet. */
    public boolean isWritingSnapshot() {
        return execution.isWritingSnapshot();
    }

    /** Returns whether this replica has signed an unstable checkpoint, and lacks a matching vote of {@code peer}. */
    public boolean lacksMatchingVote(int peer, long seq) {
        Signed<Checkpoint> own = votes.votesOf(state.self, seq);
        Signed<Checkpoint> other = votes.votesOf(peer, seq);
        return own != null && (other == null || !other.statement().matches(own.statement()));
    }
}
