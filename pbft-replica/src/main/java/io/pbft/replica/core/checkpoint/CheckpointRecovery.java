package io.pbft.replica.core.checkpoint;

import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Objects;

/**
 * Restores the stable checkpoint and the signed CHECKPOINTs after a restart, and decides whether the state on disk must
 * be replaced. Not thread-safe.
 */
public final class CheckpointRecovery {
    private final ReplicaState state;
    private final CheckpointVotes votes;
    private final CheckpointSigner signer;
    private final StateTransferTrigger transferTrigger;
    private final EraBoundary boundary;
    private final DivergenceRecovery divergenceRecovery;

    CheckpointRecovery(
            ReplicaState state,
            CheckpointVotes votes,
            CheckpointSigner signer,
            StateTransferTrigger transferTrigger,
            EraBoundary boundary,
            DivergenceRecovery divergenceRecovery) {
        this.state = state;
        this.votes = votes;
        this.signer = signer;
        this.transferTrigger = transferTrigger;
        this.boundary = boundary;
        this.divergenceRecovery = divergenceRecovery;
    }

    /**
     * Restores the checkpoint state at startup. Must run after {@link
     * io.pbft.replica.core.viewchange.ViewChanger#recover}. The checkpoint that the recovered view started from also
     * counts as stable.
     */
    public void recover(Recovered recovered, Effects out) {
        CheckpointCertificate stableCertificate = Recovered.lastStable(state.stableCheckpoint(), recovered.newView());
        RepairFile repair = state.pendingRepair();
        if (repair != null) {
            stableCertificate = repair.base().seq() > stableCertificate.seq() ? repair.base() : stableCertificate;
            state.reportEvent(
                    out,
                    CoreEvent.REPAIR,
                    state.rejoinBound(),
                    "not voting until a quorum certifies that "
                            + repair.repair().describe());
        }
        if (stableCertificate.seq() > state.lowWaterMark()) {
            state.advanceLowWaterMark(stableCertificate);
            // The journal may have this proof only as part of its NEW-VIEW. The next NEW-VIEW replaces that message and
            // may start from an earlier checkpoint, so a second restart would move the window backward unless the proof
            // is stored separately.
            out.add(new Effect.PersistStableProof(stableCertificate));
        }
        for (Signed<Checkpoint> vote : recovered.checkpoints()) {
            if (vote.statement().seq() > state.lowWaterMark()) {
                Signed<Checkpoint> earlier = votes.add(vote);
                InvariantViolation.check(
                        earlier == null, "the journal contains two CHECKPOINTs for one sequence number");
                signer.restore(vote.statement());
            }
        }
        // Allow a later rollback to the stable checkpoint, in case the restored state turns out to have diverged. If
        // the store lacks the stable state, the rollback fetches it from the peers. The exception is a replica that
        // lacks that state and has also lost its journal, because it does not know which checkpoint is stable.
        if (recovered.holdsStable() || !recovered.rejoining()) {
            divergenceRecovery.onStateLoaded(recovered.stateSeq());
        }
        boolean rootMismatch = state.lowWaterMark() > 0
                && recovered.stateSeq() == state.lowWaterMark()
                && !recovered.stateRoot().equals(state.stableCheckpoint().state());
        boolean precedesRepair = repair != null && recovered.stateSeq() > state.lowWaterMark();
        boolean wasSigned = repair == null
                && Objects.equals(recovered.stateRoot(), signer.signedRoots().get(recovered.stateSeq()));
        if (wasSigned || (recovered.stateSeq() == state.lowWaterMark() && !rootMismatch)) {
            state.outcomes.confirmUpTo(recovered.stateSeq());
        }
        // The restored state contains outcomes that are not known to be confirmed, and peers may need this replica's
        // help to confirm them. From that state, it would vote only for the last outcome, and would have no decisions
        // to send to lagging peers. It therefore rolls back to the stable checkpoint and passes through each batch
        // again.
        boolean isUnconfirmed =
                !state.outcomes.unconfirmed().isEmpty() && recovered.holdsStable() && !recovered.rejoining();
        if (state.lowWaterMark() > recovered.stateSeq() || rootMismatch || precedesRepair || isUnconfirmed) {
            transferTrigger.requestTransfer(state.stableCheckpoint());
        }
        boundary.onStateLoaded(recovered.stateSeq(), recovered.stateRoot());
        signer.signUnstableCheckpoints(out);
        boundary.endEraIfReached(out);
    }
}
