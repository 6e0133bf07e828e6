package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;

/**
 * Decides whether this replica may sign the era boundary, and ends the era. The replica then either moves to the next era
 * or is removed. Not thread-safe.
 */
public final class EraBoundary {
    private final ReplicaState state;
    private final StateTransferTrigger transferTrigger;
    private final CheckpointVotes votes;

    /**
     * The last checkpoint at which the current state matched a certificate, or 0 for none. It can be below the low water
     * mark, because the window also moves without a comparison. A restart resets it, because the journal does not record
     * whether the state on disk descends from the certified one.
     */
    private long comparedSeq;

    /** Whether this replica is known not to be a member of the next era. */
    private boolean removedFromCluster;

    EraBoundary(ReplicaState state, StateTransferTrigger transferTrigger, CheckpointVotes votes) {
        this.state = state;
        this.transferTrigger = transferTrigger;
        this.votes = votes;
    }

    /** Records that the current state descends from the certified state of the stable checkpoint. */
    void onStateMatchedStable() {
        comparedSeq = state.lowWaterMark();
    }

    /** Records that execution resumes from a checkpoint, after a restart or a state transfer. */
    void onStateLoaded(long seq, Digest root) {
        CheckpointCertificate stable = state.stableCheckpoint();
        comparedSeq = seq == stable.seq() && root.equals(stable.state()) ? seq : 0;
    }

    /**
     * Returns whether {@code root} is known to be the correct state at the boundary. A replica can sign the boundary only
     * once, and no later checkpoint could correct a mistake (rule: compare before signing). The state is correct if only
     * null requests were executed since it matched a certificate. It is also correct if f + 1 peers have signed it,
     * because one of them is correct and follows this rule.
     */
    boolean maySign(Digest root) {
        if (transferTrigger.isReplacingState()) {
            return false;
        }
        long seq = state.eraBoundary();
        CheckpointCertificate signedByPeers =
                votes.highestWeakCertificate(state.self, state.quorum.weak(), seq - 1, seq);
        return DivergenceRecovery.isLastIntervalOfEra(state, comparedSeq)
                || (signedByPeers != null && signedByPeers.state().equals(root));
    }

    /**
     * Ends the era once the boundary checkpoint is stable and its state is durable locally. A replica that is not a
     * member of the next era stays in this era to serve peers that have not reached the boundary.
     */
    void endEraIfReached(Effects out) {
        Plan.Approved next = state.registry.nextPlan();
        if (next == null
                || !state.stableCheckpoint().isEraBoundary()
                || state.lastExecuted() != state.lowWaterMark()
                || transferTrigger.isReplacingState()) {
            return;
        }
        endEra(new Link(next, state.stableCheckpoint()), out);
    }

    /** Handles the proof that the peers have moved to the next era. Any missing state can be fetched in that era. */
    public void onTransitionProof(Link proof, Effects out) {
        if (proof.plan().plan().era() == state.config.era().number() + 1) {
            // The CHECKPOINTs in the proof cover the plan but not the signatures that approved it, so a faulty peer can
            // remove or replace those signatures. Clients verify them, and could not follow a stored proof without them
            // into the next era. Prefer the approvals in the local state if it has the same plan.
            Plan.Approved own = state.registry.nextPlan();
            endEra(own != null && own.plan().equals(proof.plan().plan()) ? new Link(own, proof.border()) : proof, out);
        } else {
            state.countIgnored(IgnoreReason.LINK_NOT_NEXT_ERA);
        }
    }

    private void endEra(Link proof, Effects out) {
        long era = proof.plan().plan().era();
        if (proof.plan().plan().members().has(state.self)) {
            state.reportEvent(out, CoreEvent.ERA_ENDED, proof.border().seq(), "era " + era + " follows");
            out.add(new Effect.EnterNextEra(proof));
        } else if (!removedFromCluster) {
            removedFromCluster = true;
            state.reportEvent(
                    out, CoreEvent.REMOVED, proof.border().seq(), "this replica is not a member of era " + era);
        }
    }
}
