package io.pbft.replica.core.monitor;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Decides when this replica leaves its view, based on the request timer, fairness and the speed of the primary
 * (TOCS'02, section 2.3.5; Aardvark, NSDI'09, section 4). Not thread-safe.
 *
 * <p>A backup leaves the view if a request is waiting and nothing is executed for the request timeout, or if the
 * primary keeps skipping a request. Each failed view doubles the timeouts up to the configured limit, and progress
 * resets them.
 *
 * <p>The request timeout is extended in four cases, always by a bounded amount:
 *
 * <ul>
 *   <li>A primary that has not connected since this replica started, or that has no quorum to lead yet, gets {@link
 * #ABSENT_PATIENCE} request timeouts. Once it arrives, it gets one request timeout from that moment.
 *   <li>A lagging replica waits {@link #LATE_PATIENCE} request timeouts, so that it can catch up first.
 *   <li>The primary waits equally long. If nothing is executed in that time, a different primary may do better.
 *   <li>A replica in a state transfer waits at least the maximum view-change timeout.
 * </ul>
 *
 * <p>In the last three cases, the timer restarts whenever the peers make progress. Without these bounds, two replicas
 * could excuse a silent primary forever, and the third could not change the view by itself.
 */
public final class PrimaryWatch {
    /**
     * The number of request timeouts granted to a primary that has not connected since this replica started. Replicas
     * do not start simultaneously, and connecting takes time. A primary that never connects is still replaced.
     */
    public static final int ABSENT_PATIENCE = 2;

    /** The number of request timeouts that a lagging replica or the primary waits. */
    public static final int LATE_PATIENCE = 4;

    private final ReplicaState state;
    private final Peers peers;
    private final PrimaryPace pace;
    private final Complaints complaints;

    /** The last tick at which this replica was not waiting for the primary. */
    private long idleSinceTick;

    public PrimaryWatch(ReplicaState state, Peers peers, PrimaryPace pace, Complaints complaints) {
        this.state = state;
        this.peers = peers;
        this.pace = pace;
        this.complaints = complaints;
    }

    public void viewBegins() {
        idleSinceTick = state.tick();
        pace.viewBegins();
        complaints.viewBegins();
    }

    /** Advances one tick in the normal case. Returns the reason to leave the view, or null to stay. */
    public @Nullable String tick() {
        if (judgesPrimary() && pace.tick()) {
            complaints.leaves();
            return "the primary orders requests too slowly";
        }
        if (judgesPrimary() && complaints.areEnough()) {
            complaints.leaves();
            return Complaints.REASON;
        }
        // A request that another request has settled must not run the timer, or it would use up the next request's
        // time.
        state.queue.dropSettledFirsts(state.clients);
        if (!isWaiting()) {
            idleSinceTick = state.tick();
            return null;
        }
        if (awaitsCheckpoint()) {
            idleSinceTick = state.tick();
        }
        return judge();
    }

    /**
     * Returns whether the checkpoint of a full log is being written. No primary can propose meanwhile (rule: slow
     * links).
     */
    private boolean awaitsCheckpoint() {
        return state.log.size().isFull(0)
                && state.lastExecuted() >= state.config.checkpointFrom(state.lowWaterMark() + 1)
                && state.tick() - state.progress.lastTick()
                        < LATE_PATIENCE * state.progress.timeoutTicks(state.parameters.requestTimeoutMillis());
    }

    private boolean judgesPrimary() {
        return !state.isPrimary() && !state.isTransferringState();
    }

    private @Nullable String judge() {
        boolean late = peers.areAhead();
        long waitedTicks = state.tick() - sinceTick();
        if (judgesPrimary()) {
            long fairnessTicks = state.progress.timeoutTicks(state.parameters.fairnessTimeoutMillis());
            if (state.queue.passedOver(
                    state.tick(), late ? LATE_PATIENCE * fairnessTicks : fairnessTicks, state.clients)) {
                return "the primary skipped a request until the fairness timeout expired";
            }
            // If the peers make progress without this replica, the fault lies with its own connection.
            if (!late
                    && state.connections.hasTimedOut(state.primary())
                    && waitedTicks >= state.ticks(state.parameters.disconnectedTimeoutMillis())) {
                return "the primary is disconnected";
            }
        }
        return waitedTicks >= patienceTicks() ? "no request was executed within the request timeout" : null;
    }

    /** Returns the tick at which the request timer started. */
    private long sinceTick() {
        // A primary cannot receive requests before it arrives. A Byzantine primary can exploit this only once per start
        // of this replica.
        long arrivedTick = state.arrivals.sinceTick(state.primary());
        long sinceTick = Math.max(arrivedTick, Math.max(idleSinceTick, state.progress.lastTick()));
        return isExcused() ? Math.max(sinceTick, peers.progressTick()) : sinceTick;
    }

    private long patienceTicks() {
        long ticks = state.progress.timeoutTicks(state.parameters.requestTimeoutMillis());
        if (state.isTransferringState()) {
            return Math.max(LATE_PATIENCE * ticks, state.ticks(state.parameters.viewChangeTimeoutMaxMillis()));
        }
        if (isExcused()) {
            return LATE_PATIENCE * ticks;
        }
        return state.arrivals.areAwaited(state.primary()) ? ABSENT_PATIENCE * ticks : ticks;
    }

    private boolean isExcused() {
        return !judgesPrimary() || peers.areAhead();
    }

    /** Returns the running timer, for monitoring. */
    public Optional<ReplicaReport.Timer> timer() {
        return isWaiting()
                ? Optional.of(new ReplicaReport.Timer(ReplicaReport.Awaited.REQUEST, sinceTick(), patienceTicks()))
                : Optional.empty();
    }

    /** Returns whether this replica knows of work that should be executed in this view. */
    private boolean isWaiting() {
        if (state.needsNullRequests() || !state.queue.isEmpty()) {
            // A pending era boundary or registry activation counts as work. Once the era has ended, the primary is not
            // responsible for the requests that remain queued.
            return !state.isAtEraBoundary();
        }
        for (Slot slot : state.log.unexecuted()) {
            if (slot.acceptedIn(state.view()) != null) {
                return true;
            }
        }
        return false;
    }
}
