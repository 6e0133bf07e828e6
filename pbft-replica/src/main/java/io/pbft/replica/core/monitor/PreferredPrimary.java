package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Arrays;

/**
 * Decides when a primary resigns so that the role moves on towards the preferred replica (rule: preferred primary).
 * Each primary passes the role to the next replica with an ordinary VIEW-CHANGE, so backups need no rule for the
 * preference. Not thread-safe.
 *
 * <p>After it resigns, a replica does not resign again for a period, the <em>hold-down</em>, which doubles each time.
 * Otherwise, a faulty preferred replica would get the role back right after each view change that replaced it. The role
 * can return to it only by passing through every other replica, so the hold-down of one correct replica is enough,
 * whatever the faulty one reports in its STATUS.
 */
public final class PreferredPrimary {
    /** How often the hold-down doubles. It starts at the maximum view-change timeout. */
    public static final int DOUBLINGS_MAX = 6;

    /** The number of status intervals after which a silent peer is no longer ready. */
    private static final int EXPIRY_STATUS_INTERVALS = 3;

    private final ReplicaState state;
    private final Complaints complaints;
    private final SlowPrimaryDetector slowPrimary;

    /** For each peer, the tick at which its readiness in this view expires. */
    private final long[] readyUntilTicks;

    private long waitingSinceTick;
    private long heldDownUntilTick;
    private int doublings;

    public PreferredPrimary(ReplicaState state, Complaints complaints, SlowPrimaryDetector slowPrimary) {
        this.state = state;
        this.complaints = complaints;
        this.slowPrimary = slowPrimary;
        this.readyUntilTicks = new long[state.members.idLimit()];
    }

    public void onViewStarted() {
        Arrays.fill(readyUntilTicks, 0);
        waitingSinceTick = state.currentTick();
    }

    /** @param awaitedSeq the sequence number that the peer must reach before it votes again, or 0 */
    public void onStatus(int replica, Status status, long awaitedSeq) {
        boolean ready = status.view() == state.view()
                && !status.changingView()
                && awaitedSeq <= status.lastExecuted()
                && status.lastExecuted() >= state.lastExecuted() - state.parameters.checkpointInterval();
        long validTicks = (long) EXPIRY_STATUS_INTERVALS * state.toTicks(state.parameters.statusIntervalMillis());
        readyUntilTicks[replica] = ready ? state.currentTick() + validTicks : 0;
    }

    /** Advances one tick in the normal case. Returns whether to resign now, and if so starts the hold-down. */
    public boolean tryResign() {
        int preferred = state.parameters.preferredPrimary();
        long now = state.currentTick();
        if (!state.isPrimary()
                || preferred == state.self
                || !state.members.has(preferred)
                || !arePeersReady(preferred)) {
            waitingSinceTick = now;
            return false;
        }
        // Do not resign if a slow primary was replaced recently. The backups then tolerate more delay before they
        // complain again (see Complaints), so a slow successor would stay for longer than usual.
        if (now - waitingSinceTick < state.toTicks(state.parameters.fairnessTimeoutMillis())
                || now < heldDownUntilTick
                || !complaints.slowPrimaryConcerns().isEmpty()) {
            return false;
        }
        heldDownUntilTick = now + ((long) state.toTicks(state.parameters.viewChangeTimeoutMaxMillis()) << doublings);
        doublings = Math.min(doublings + 1, DOUBLINGS_MAX);
        return true;
    }

    /** Returns whether a quorum would follow, and every primary up to the preferred one is ready and has budget left. */
    private boolean arePeersReady(int preferred) {
        for (long view = state.view(); state.members.primary(view) != preferred; view++) {
            int successor = state.members.primary(view + 1);
            if (!isReady(successor) || slowPrimary.hasExceededBudget(successor)) {
                return false;
            }
        }
        return state.members.ids().stream().filter(this::isReady).count() >= state.quorum.quorum();
    }

    private boolean isReady(int replica) {
        return replica == state.self
                || (state.connections.isOpen(replica) && state.currentTick() < readyUntilTicks[replica]);
    }
}
