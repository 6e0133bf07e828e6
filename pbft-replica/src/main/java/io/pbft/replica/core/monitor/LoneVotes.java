package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.Peers;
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
 * <p>A Byzantine replica can falsely claim to have left. Each primary therefore resigns for a given replica at most
 * once per {@link #FOLLOWED_AGAIN_AFTER} maximum view-change timeouts. In that period a Byzantine replica causes at
 * most n view changes, none of which waits for a timeout.
 */
public final class LoneVotes {
    /** The number of maximum view-change timeouts before a primary resigns for the same replica again. */
    static final int FOLLOWED_AGAIN_AFTER = 10;

    private static final long NEVER = -1;

    private final ReplicaState state;
    private final Peers peers;

    /** The tick since which each replica has been alone in a view change, or {@link #NEVER}. */
    private final long[] aloneSinceTick;

    private final long[] followedTick;

    public LoneVotes(ReplicaState state, Peers peers) {
        this.state = state;
        this.peers = peers;
        this.aloneSinceTick = new long[state.members.end()];
        this.followedTick = new long[state.members.end()];
        Arrays.fill(aloneSinceTick, NEVER);
        Arrays.fill(followedTick, NEVER);
    }

    public void tick(Effects out) {
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            if (!isAlone(replica)) {
                aloneSinceTick[replica] = NEVER;
            } else if (aloneSinceTick[replica] == NEVER) {
                aloneSinceTick[replica] = state.tick();
            } else if (state.tick() - aloneSinceTick[replica] == patienceTicks()) {
                state.note(
                        out,
                        CoreEvent.LEFT_ALONE,
                        state.lastExecuted(),
                        concern(replica).text());
            }
        }
    }

    private boolean isAlone(int replica) {
        if (replica == state.self) {
            return state.status() == ReplicaReport.Status.VIEW_CHANGE && peers.stayBelow(state.view());
        }
        Status status = peers.lastStatus(replica);
        return state.isNormal() && status != null && status.changingView() && status.view() > state.view();
    }

    private boolean isAloneForLong(int replica) {
        return aloneSinceTick[replica] != NEVER && state.tick() - aloneSinceTick[replica] >= patienceTicks();
    }

    /** Returns the time within which an ordinary view change is expected to finish. */
    private long patienceTicks() {
        return state.ticks(state.parameters.fairnessTimeoutMillis());
    }

    /**
     * Returns whether this replica, as the primary, should resign now to restore a peer's vote. A resignation is
     * recorded.
     */
    public boolean isFollowed() {
        long againTicks = (long) FOLLOWED_AGAIN_AFTER * state.ticks(state.parameters.viewChangeTimeoutMaxMillis());
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            boolean may = followedTick[replica] == NEVER || state.tick() - followedTick[replica] >= againTicks;
            if (state.isPrimary() && may && isAloneForLong(replica) && hasCaughtUp(replica)) {
                followedTick[replica] = state.tick();
                return true;
            }
        }
        return false;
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
            if (isAloneForLong(replica)) {
                concerns.add(concern(replica));
            }
        }
        return concerns;
    }
}
