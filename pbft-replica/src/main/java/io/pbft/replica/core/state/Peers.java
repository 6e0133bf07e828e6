package io.pbft.replica.core.state;

import io.pbft.protocol.message.Status;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * What the other replicas say about their progress. Each may lie, but of f + 1 one is correct: {@link #executed} is
 * what at least one correct replica has executed. NOT thread-safe.
 */
public final class Peers {
    private final ReplicaState state;
    private final @Nullable Status[] said;

    /** The highest number that f + 1 others say to have executed. */
    private long executed;

    private long executedMax;

    /** When {@link #executedMax} rose last: the others go on. */
    private long progressTick;

    public Peers(ReplicaState state) {
        this.state = state;
        this.said = new Status[state.members.end()];
    }

    public void says(int replica, Status status) {
        said[replica] = status;
        executed = highestOfWeakQuorum();
        if (executed > executedMax) {
            executedMax = executed;
            progressTick = state.tick;
        }
    }

    private long highestOfWeakQuorum() {
        long[] claims = new long[said.length];
        for (int replica = 0; replica < said.length; replica++) {
            Status status = said[replica];
            claims[replica] = status == null || replica == state.self ? 0 : status.lastExecuted();
        }
        Arrays.sort(claims);
        return claims[claims.length - Math.min(state.quorum.weak(), claims.length)];
    }

    /** What {@code replica} said last, or null. */
    public @Nullable Status said(int replica) {
        return said[replica];
    }

    /** Whether a correct replica has executed more than this one. */
    public boolean areAhead() {
        return executed > state.lastExecuted;
    }

    /** Whether f + 1 others, and so a correct one, are in a view below {@code view}, and not leaving it. */
    public boolean stayBelow(long view) {
        int count = 0;
        for (int replica = 0; replica < said.length; replica++) {
            Status status = said[replica];
            if (replica != state.self && status != null && !status.changingView() && status.view() < view) {
                count++;
            }
        }
        return count >= state.quorum.weak();
    }

    /** When a correct replica was last seen to have executed something new. */
    public long progressTick() {
        return progressTick;
    }
}
