package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Restores the vote of a replica that left its view while its peers stayed. A single VIEW-CHANGE does not change the
 * view, but its sender may no longer vote in the old view. That replica still executes its peers' decisions, but the
 * cluster has one vote less until the next view. If no view change happens anyway, the primary resigns once the replica
 * has caught up. All backups follow a resigning primary immediately, so no timeout is involved. Not thread-safe.
 *
 * <p>A Byzantine replica could leave every view on purpose, and make each primary in turn resign until it is the
 * primary itself. A limit for each primary would not prevent that, because each resigns only once. A resigning primary
 * therefore relays the VIEW-CHANGE that it resigns for. Every replica that follows starts a <em>hold-down</em> for the
 * sender, which is a period in which it will not resign for that sender if it becomes the primary.
 */
public final class LoneViewChanges {
    /** How often the hold-down doubles. It starts at the maximum view-change timeout. */
    private static final int DOUBLINGS_MAX = 6;

    private static final long NEVER = -1;

    private final ReplicaState state;
    private final PeerProgress peers;
    private final SlowPrimaryDetector slowPrimary;

    /** The tick since which each replica has been alone in a view change, or {@link #NEVER}. */
    private final long[] aloneSinceTick;

    /** The tick before which no primary resigns for each replica again. */
    private final long[] heldDownUntilTick;

    private final int[] doublings;

    public LoneViewChanges(ReplicaState state, PeerProgress peers, SlowPrimaryDetector slowPrimary) {
        this.slowPrimary = slowPrimary;
        this.state = state;
        this.peers = peers;
        this.aloneSinceTick = new long[state.members.idLimit()];
        this.heldDownUntilTick = new long[state.members.idLimit()];
        this.doublings = new int[state.members.idLimit()];
        Arrays.fill(aloneSinceTick, NEVER);
    }

    public void tick(Effects out) {
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            if (!hasLeftViewAlone(replica)) {
                aloneSinceTick[replica] = NEVER;
            } else if (aloneSinceTick[replica] == NEVER) {
                aloneSinceTick[replica] = state.currentTick();
            } else if (state.currentTick() - aloneSinceTick[replica] == timeoutTicks()) {
                state.reportEvent(
                        out,
                        CoreEvent.LEFT_ALONE,
                        state.lastExecuted(),
                        concern(replica).text());
            }
        }
    }

    private boolean hasLeftViewAlone(int replica) {
        if (replica == state.self) {
            return state.status() == ReplicaReport.Status.VIEW_CHANGE && peers.staysBelowView(state.view());
        }
        Status status = peers.lastStatus(replica);
        return state.isNormal() && status != null && status.changingView() && status.view() > state.view();
    }

    private boolean isAlonePastTimeout(int replica) {
        return aloneSinceTick[replica] != NEVER && state.currentTick() - aloneSinceTick[replica] >= timeoutTicks();
    }

    /** Returns the time within which an ordinary view change is expected to finish. */
    private long timeoutTicks() {
        return state.toTicks(state.parameters.fairnessTimeoutMillis());
    }

    /** Returns whether this replica, as the primary, should resign for a peer that has sent a VIEW-CHANGE. */
    public boolean shouldResignFor(int replica) {
        return state.currentTick() >= heldDownUntilTick[replica]
                && isAlonePastTimeout(replica)
                && hasCaughtUp(replica)
                && !slowPrimary.hasExceededBudget(state.members.primary(state.view() + 1));
    }

    /** Records that a primary resigned after {@code replica} had left its view. */
    public void onResignedFor(int replica) {
        long firstTicks = state.toTicks(state.parameters.viewChangeTimeoutMaxMillis());
        long expiredTicks = state.currentTick() - heldDownUntilTick[replica];
        if (expiredTicks >= 0) {
            int exponent = expiredTicks > firstTicks << DOUBLINGS_MAX ? 0 : doublings[replica];
            heldDownUntilTick[replica] = state.currentTick() + (firstTicks << exponent);
            doublings[replica] = Math.min(exponent + 1, DOUBLINGS_MAX);
        }
    }

    /** A replica that still lags would vote too late and might leave the next view too. */
    private boolean hasCaughtUp(int replica) {
        Status status = peers.lastStatus(replica);
        return status != null && status.lastExecuted() >= state.lastExecuted() - state.parameters.checkpointInterval();
    }

    private Concern concern(int replica) {
        Status status = peers.lastStatus(replica);
        long view = replica == state.self || status == null ? state.view() : status.view();
        return new Concern(Concern.Kind.LEFT_ALONE, replica, view);
    }

    public List<Concern> concerns() {
        List<Concern> concerns = new ArrayList<>();
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            if (isAlonePastTimeout(replica)) {
                concerns.add(concern(replica));
            }
        }
        return concerns;
    }
}
