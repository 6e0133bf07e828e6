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
 * Replicas that left their view while the others go on in it. One alone changes no view, and after its VIEW-CHANGE it
 * may not vote in the view that it left: so it executes what the others decide, and the cluster has a vote less. It
 * gets its vote back with the next view. Where none begins by itself, the primary gives up its view once that replica
 * has caught up: all follow a primary that leaves, and nobody waits for a timeout. NOT thread-safe.
 *
 * <p>A replica that says that it left may be lying. So each primary follows each replica once in
 * {@link #FOLLOWED_AGAIN_AFTER} of the longest view-change timeouts: a liar costs at most n view changes in that time,
 * none of which waits for anybody.
 */
public final class LoneVotes {
    /** Longest view-change timeouts after which one replica may be followed again. */
    static final int FOLLOWED_AGAIN_AFTER = 10;

    private static final long NEVER = -1;

    private final ReplicaState state;
    private final Peers peers;

    /** From when on each replica has been alone; {@link #NEVER}: it is not. */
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
                aloneSinceTick[replica] = state.tick;
            } else if (state.tick - aloneSinceTick[replica] == patienceTicks()) {
                state.note(
                        out,
                        CoreEvent.LEFT_ALONE,
                        state.lastExecuted,
                        concern(replica).text());
            }
        }
    }

    private boolean isAlone(int replica) {
        if (replica == state.self) {
            return state.status() == ReplicaReport.Status.VIEW_CHANGE && peers.stayBelow(state.view());
        }
        Status said = peers.said(replica);
        return state.normal() && said != null && said.changingView() && said.view() > state.view();
    }

    private boolean isAloneForLong(int replica) {
        return aloneSinceTick[replica] != NEVER && state.tick - aloneSinceTick[replica] >= patienceTicks();
    }

    /** A view change that is under way takes no longer. */
    private long patienceTicks() {
        return state.ticks(state.parameters.fairnessTimeoutMillis());
    }

    /** Whether this replica, the primary, gives up its view so that another one gets its vote back. */
    public boolean isFollowed() {
        long againTicks = (long) FOLLOWED_AGAIN_AFTER * state.ticks(state.parameters.viewChangeTimeoutMaxMillis());
        for (int replica = 0; replica < aloneSinceTick.length; replica++) {
            boolean may = followedTick[replica] == NEVER || state.tick - followedTick[replica] >= againTicks;
            if (state.isPrimary() && may && isAloneForLong(replica) && hasCaughtUp(replica)) {
                followedTick[replica] = state.tick;
                return true;
            }
        }
        return false;
    }

    /** Otherwise its vote would come too late, and it might leave again. */
    private boolean hasCaughtUp(int replica) {
        Status said = peers.said(replica);
        return said != null && said.lastExecuted() >= state.lastExecuted - state.parameters.checkpointInterval();
    }

    private Concern concern(int replica) {
        Status said = peers.said(replica);
        long view = replica == state.self || said == null ? state.view() : said.view();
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
