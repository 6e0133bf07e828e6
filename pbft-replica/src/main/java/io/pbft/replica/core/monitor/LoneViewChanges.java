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
 * <p>A Byzantine replica can falsely claim to have left. Each primary therefore resigns for a given replica at most
 * once per {@link #RESIGN_BACKOFF_TIMEOUTS} maximum view-change timeouts. In that period a Byzantine replica causes at
 * most n view changes, none of which waits for a timeout.
 */
public final class LoneViewChanges {
    /** The number of maximum view-change timeouts before a primary resigns for the same replica again. */
    static final int RESIGN_BACKOFF_TIMEOUTS = 10;

    private static final long NEVER = -1;

    private final ReplicaState state;
    private final PeerProgress peers;

    /** The tick since which each replica has been alone in a view change, or {@link #NEVER}. */
    private final long[] aloneSinceTick;

    private final long[] resignedTick;

    public LoneViewChanges(ReplicaState state, PeerProgress peers) {
        this.state = state;
        this.peers = peers;
        this.aloneSinceTick = new long[state.members.idLimit()];
        this.resignedTick = new long[state.members.idLimit()];
        Arrays.fill(aloneSinceTick, NEVER);
        Arrays.fill(resignedTick, NEVER);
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

    /**
     * Returns whether this replica, as the primary, should resign now to restore a peer's vote. A resignation is
     * recorded.
     */
    public boolean tryResignForPeer() {
        long againTicks = (long) RESIGN_BACKOFF_TIMEOUTS * state.toTicks(state.parameters.viewChangeTimeoutMaxMillis());
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            boolean mayResign =
                    resignedTick[replica] == NEVER || state.currentTick() - resignedTick[replica] >= againTicks;
            if (state.isPrimary() && mayResign && isAlonePastTimeout(replica) && hasCaughtUp(replica)) {
                resignedTick[replica] = state.currentTick();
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
            if (isAlonePastTimeout(replica)) {
                concerns.add(concern(replica));
            }
        }
        return concerns;
    }
}
