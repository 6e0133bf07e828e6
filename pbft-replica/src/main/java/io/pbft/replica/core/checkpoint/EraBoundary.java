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
    private final StateTransferTrigger transfer;

    /** Whether this replica is known not to be a member of the next era. */
    private boolean removed;

    EraBoundary(ReplicaState state, StateTransferTrigger transfer) {
        this.state = state;
        this.transfer = transfer;
    }

    /**
     * Ends the era once the boundary checkpoint is stable and its state is durable locally. A replica that is not a
     * member of the next era stays in this era to serve peers that have not reached the boundary.
     */
    void endEraIfReached(Effects out) {
        Plan.Approved next = state.registry.plans().nextPlan();
        if (next == null
                || !state.stableCheckpoint().isEraBoundary()
                || state.lastExecuted() != state.lowWaterMark()
                || transfer.isReplacingState()) {
            return;
        }
        endEra(new Link(next, state.stableCheckpoint()), out);
    }

    /** Handles the proof that the peers have moved to the next era. Any missing state can be fetched in that era. */
    void onTransitionProof(Link link, Effects out) {
        if (link.plan().plan().era() == state.config.era().number() + 1) {
            endEra(link, out);
        } else {
            state.countIgnored(IgnoreReason.LINK_NOT_NEXT_ERA);
        }
    }

    private void endEra(Link link, Effects out) {
        long era = link.plan().plan().era();
        if (link.plan().plan().members().has(state.self)) {
            state.reportEvent(out, CoreEvent.ERA_ENDED, link.border().seq(), "era " + era + " follows");
            out.add(new Effect.EnterNextEra(link));
        } else if (!removed) {
            removed = true;
            state.reportEvent(
                    out, CoreEvent.REMOVED, link.border().seq(), "this replica is not a member of era " + era);
        }
    }
}
