package io.pbft.replica.core.state;

import io.pbft.protocol.message.Status;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the progress that peers report in their STATUS messages. Any single report may be false, but f + 1 reports
 * include a correct one, so at least one correct replica has reached {@link #peersExecutedSeq}. Not thread-safe.
 */
public final class PeerProgress {
    private final ReplicaState state;
    private final @Nullable Status[] statuses;

    /** The highest sequence number that f + 1 peers report having executed. */
    private long peersExecutedSeq;

    private long peersExecutedSeqMax;

    /** When {@link #peersExecutedSeqMax} last increased. */
    private long lastProgressTick;

    public PeerProgress(ReplicaState state) {
        this.state = state;
        this.statuses = new Status[state.members.idLimit()];
    }

    public void onStatus(int replica, Status status) {
        statuses[replica] = status;
        peersExecutedSeq = weakQuorumExecutedSeq();
        if (peersExecutedSeq > peersExecutedSeqMax) {
            peersExecutedSeqMax = peersExecutedSeq;
            lastProgressTick = state.currentTick();
        }
    }

    private long weakQuorumExecutedSeq() {
        long[] claims = new long[statuses.length];
        for (int replica = 0; replica < statuses.length; replica++) {
            Status status = statuses[replica];
            claims[replica] = status == null || replica == state.self ? 0 : status.lastExecuted();
        }
        Arrays.sort(claims);
        return claims[claims.length - Math.min(state.quorum.weak(), claims.length)];
    }

    /** Returns the last STATUS of {@code replica}, or null. */
    public @Nullable Status lastStatus(int replica) {
        return statuses[replica];
    }

    /** Returns whether a correct peer has executed further than this replica. */
    public boolean isAheadOfSelf() {
        return peersExecutedSeq > state.lastExecuted();
    }

    /** Returns whether f + 1 peers, and thus a correct one, are in a view below {@code view} and are not leaving it. */
    public boolean staysBelowView(long view) {
        int count = 0;
        for (int replica = 0; replica < statuses.length; replica++) {
            Status status = statuses[replica];
            if (replica != state.self && status != null && !status.changingView() && status.view() < view) {
                count++;
            }
        }
        return count >= state.quorum.weak();
    }

    /** Returns the tick at which a correct peer was last seen to make progress. */
    public long lastProgressTick() {
        return lastProgressTick;
    }
}
