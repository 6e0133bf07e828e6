package io.pbft.replica.core.checkpoint;

import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Plan;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.state.ReplicaState;

/** Ends the current era for this replica, which either moves to the next era or is removed. Not thread-safe. */
final class EraBoundary {
    private final ReplicaState state;
    private final StateTransferTrigger transferTrigger;

    /** Whether this replica is known not to be a member of the next era. */
    private boolean removedFromCluster;

    EraBoundary(ReplicaState state, StateTransferTrigger transferTrigger) {
        this.state = state;
        this.transferTrigger = transferTrigger;
    }

    /**
     * Ends the era once the boundary checkpoint is stable and its state is durable locally. A replica that is not a
     * member of the next era stays in this era to serve peers that have not reached the boundary.
     */
    void endEraIfReached(Effects out) {
        Plan.Approved next = state.registry.reconfiguration().nextPlan();
        if (next == null
                || !state.stableCheckpoint().isEraBoundary()
                || state.lastExecuted() != state.lowWaterMark()
                || transferTrigger.isReplacingState()) {
            return;
        }
        endEra(new Link(next, state.stableCheckpoint()), out);
    }

    /** Handles the proof that the peers have moved to the next era. Any missing state can be fetched in that era. */
    void onTransitionProof(Link proof, Effects out) {
        if (proof.plan().plan().era() == state.config.era().number() + 1) {
            // The certificate does not cover the approvals, without which no client could follow the stored proof.
            Plan.Approved own = state.registry.reconfiguration().nextPlan();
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
