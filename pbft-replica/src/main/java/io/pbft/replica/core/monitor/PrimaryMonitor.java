package io.pbft.replica.core.monitor;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.ClockEstimator;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Decides when this replica leaves its view, based on the request timer, fairness and the speed of the primary
 * (TOCS'02, section 4.5; Aardvark, NSDI'09). Not thread-safe.
 *
 * <p>A backup leaves the view if a request is waiting and nothing is executed for the request timeout, or if the
 * primary keeps skipping a request. Each failed view doubles the timeouts up to the configured limit, and progress
 * resets them.
 *
 * <p>The request timeout is extended in four cases, always by a bounded amount:
 *
 * <ul>
 *   <li>A primary that has not connected since this replica started, or that has no quorum to lead yet, gets {@link
 * #UNCONNECTED_TIMEOUT_FACTOR} request timeouts. Once it arrives, it gets one request timeout from that moment.
 *   <li>A lagging replica waits {@link #LAGGING_TIMEOUT_FACTOR} request timeouts, so that it can catch up first.
 *   <li>The primary waits equally long. If nothing is executed in that time, a different primary may do better.
 *   <li>A replica in a state transfer waits at least the maximum view-change timeout.
 * </ul>
 *
 * <p>In the last three cases, the timer restarts whenever the peers make progress. Without these bounds, two replicas
 * could excuse a silent primary forever, and the third could not change the view by itself.
 *
 * <p>Across distant sites, the timeouts also grow with the round trip, but a backup does not wait for a primary from which
 * no data arrives at all (rule: distant sites). After a long batch, {@link ExecutionGrace} suspends the timers.
 */
public final class PrimaryMonitor {
    /**
     * The number of request timeouts granted to a primary that has not connected since this replica started. Replicas
     * do not start simultaneously, and connecting takes time. A primary that never connects is still replaced.
     */
    public static final int UNCONNECTED_TIMEOUT_FACTOR = 2;

    /** The number of request timeouts that a lagging replica or the primary waits. */
    public static final int LAGGING_TIMEOUT_FACTOR = 4;

    /** The round trips for which repeated loss of the same packet may stall a working connection. */
    static final int SILENT_ROUND_TRIPS = 12;

    private static final int SILENT_STATUS_INTERVALS = 4;

    private final ReplicaState state;
    private final PeerProgress peers;
    private final SlowPrimaryDetector slowPrimary;
    private final Complaints complaints;
    private final ClockEstimator clocks;

    /** The last tick at which this replica was not waiting for the primary. */
    private long idleSinceTick;

    /** The last tick without pending work, or in which a jar change waited for this replica's own disk. */
    private long checkpointWaitStartTick;

    /** The number of ticks in this view without pending work. */
    private long idleTicks;

    public PrimaryMonitor(
            ReplicaState state,
            PeerProgress peers,
            SlowPrimaryDetector slowPrimary,
            Complaints complaints,
            ClockEstimator clocks) {
        this.clocks = clocks;
        this.state = state;
        this.peers = peers;
        this.slowPrimary = slowPrimary;
        this.complaints = complaints;
    }

    public void onLeavingView() {
        slowPrimary.onLeavingView();
        complaints.onLeavingView();
    }

    public void onViewStarted() {
        idleSinceTick = state.currentTick();
        idleTicks = 0;
        slowPrimary.onViewStarted(complaints.excessSlowPrimaries() > 0);
        complaints.onViewStarted();
    }

    public void onLongExecution(long seq, long millis) {
        slowPrimary.grace.onLongExecution(seq, millis);
        clocks.setExcusedLagMillis(slowPrimary.grace.clockLagMillis());
    }

    /**
     * Advances the {@link ExecutionGrace} by one tick. Unlike {@link #tick}, this also runs during a view change. The
     * grace would otherwise stop elapsing, and would excuse the next primary for a batch that it finished long ago.
     */
    public void tickGrace() {
        slowPrimary.tickGrace();
        clocks.setExcusedLagMillis(slowPrimary.grace.clockLagMillis());
    }

    /** Advances one tick in the normal case. Returns the reason to leave the view, or null to stay. */
    public @Nullable String tick() {
        slowPrimary.tick();
        if (isMonitoringBackup() && complaints.areEnoughForViewChange()) {
            return Complaints.VIEW_CHANGE_REASON;
        }
        // A queued request can become obsolete without being ordered, if a different request of its client has executed
        // the same operation numbers. The primary will never propose it. Drop it, or the timer would keep running for
        // it and leave the next real request less than a full timeout.
        state.queue.dropLeadingSettled(state.clientTable);
        if (slowPrimary.grace.suspendsTimers()) {
            idleSinceTick = Math.min(state.currentTick(), timerStartTick() + 1);
            state.queue.excuseTick(state.currentTick());
        } else if (jarChangeSuspendsFairness()) {
            state.queue.excuseTick(state.currentTick());
        }
        if (!hasPendingWork()) {
            idleSinceTick = state.currentTick();
            checkpointWaitStartTick = state.currentTick();
            // A view that ends without executing anything counts as failed, which doubles the timeouts. But an idle
            // cluster executes nothing, and its primaries may still resign, for example for the preferred primary. The
            // timeouts would keep growing, and a real failure would be detected late. A view that has been idle for a
            // while therefore counts as successful (rule: idle views).
            if (++idleTicks == state.toTicks(state.parameters.fairnessTimeoutMillis() / 2)) {
                state.progress.markViewSuccessful();
            }
            return null;
        }
        if (slowPrimary.jarWait.isWaitingForOwnDisk()) {
            checkpointWaitStartTick = state.currentTick();
        }
        if (awaitsCheckpoint()) {
            idleSinceTick = state.currentTick();
        }
        return viewChangeReason();
    }

    /**
     * Returns whether a full log or the change of a jar waits for a checkpoint. No primary can make progress meanwhile
     * (rule: slow links). The limit on this wait counts neither idle time nor this replica's own write before a jar
     * change, because the primary causes neither.
     */
    private boolean awaitsCheckpoint() {
        boolean isLogFull = state.log.logSize().isFull(0)
                && state.lastExecuted() >= state.config.checkpointFrom(state.lowWaterMark() + 1);
        return (isLogFull || slowPrimary.jarWait.isExcused())
                && state.currentTick() - Math.max(checkpointWaitStartTick, state.progress.lastProgressTick())
                        < LAGGING_TIMEOUT_FACTOR
                                * state.progress.backoffTimeoutTicks(state.parameters.requestTimeoutMillis());
    }

    /**
     * Returns whether the fairness timer skips this tick because a jar change is waiting for its checkpoint. The first
     * tick after each batch always counts. Otherwise, a faulty primary could order jar changes continuously and ignore
     * a client forever (rule: bounded jar wait).
     */
    private boolean jarChangeSuspendsFairness() {
        return slowPrimary.jarWait.isExcused()
                && state.currentTick() > state.progress.lastProgressTick() + 1
                && !slowPrimary.hasSkippedRequest();
    }

    private boolean isMonitoringBackup() {
        return !state.isPrimary() && !state.isTransferringState();
    }

    private @Nullable String viewChangeReason() {
        boolean late = peers.isAheadOfSelf();
        long waitedTicks = state.currentTick() - timerStartTick();
        if (isMonitoringBackup()) {
            long fairnessTicks = state.progress.backoffTimeoutTicks(state.parameters.fairnessTimeoutMillis());
            if (state.queue.hasStarvedClient(
                    state.currentTick(), late ? LAGGING_TIMEOUT_FACTOR * fairnessTicks : fairnessTicks)) {
                return "the primary skipped a request until the fairness timeout expired";
            }
            // If the peers make progress without this replica, the fault lies with its own connection.
            if (!late && waitedTicks >= state.toTicks(state.parameters.disconnectedTimeoutMillis())) {
                // A busy primary with a single thread sends no keep-alives, so its connections can close.
                if (state.connections.isClosedPastTimeout(state.primary()) && !slowPrimary.grace.isActive()) {
                    return "the primary is disconnected";
                }
                if (isDistantPrimarySilent()) {
                    return "no data arrived from the primary within the request timeout";
                }
            }
        }
        return waitedTicks >= timeoutTicks() ? "no request was executed within the request timeout" : null;
    }

    /**
     * Returns whether a distant primary has sent nothing for so long that it has probably failed. Between distant
     * sites, the request timeout is extended, and its timer starts only once a client resends its request to the
     * backups. The silence usually began long before that, so measuring it separately replaces a failed primary sooner
     * (rule: distant sites).
     */
    private boolean isDistantPrimarySilent() {
        long distanceTicks = state.connections.distanceTicks();
        long silentTicks = state.connections.silentTicks(state.primary());
        return distanceTicks > 0
                && !slowPrimary.grace.isActive()
                && silentTicks >= state.progress.backoffTimeoutTicks(state.parameters.requestTimeoutMillis())
                && silentTicks >= SILENT_ROUND_TRIPS * distanceTicks
                && silentTicks >= state.toTicks(SILENT_STATUS_INTERVALS * state.parameters.statusIntervalMillis());
    }

    /** Returns the tick at which the request timer started. */
    private long timerStartTick() {
        // The timer starts no earlier than the moment at which the primary first connected and had a quorum to lead,
        // because it could not order anything before. A Byzantine primary can gain time by connecting late, but only
        // once per start of this replica or era.
        long arrivedTick = state.arrivals.readyToLeadTick(state.primary());
        long sinceTick = Math.max(arrivedTick, Math.max(idleSinceTick, state.progress.lastProgressTick()));
        return hasExtendedTimeout() ? Math.max(sinceTick, peers.lastProgressTick()) : sinceTick;
    }

    private long timeoutTicks() {
        return localTimeoutTicks() + state.connections.extensionTicks();
    }

    private long localTimeoutTicks() {
        long ticks = state.progress.backoffTimeoutTicks(state.parameters.requestTimeoutMillis());
        if (state.isTransferringState()) {
            return Math.max(
                    LAGGING_TIMEOUT_FACTOR * ticks, state.toTicks(state.parameters.viewChangeTimeoutMaxMillis()));
        }
        if (hasExtendedTimeout()) {
            return LAGGING_TIMEOUT_FACTOR * ticks;
        }
        return state.arrivals.isPrimaryOrQuorumAbsent(state.primary()) ? UNCONNECTED_TIMEOUT_FACTOR * ticks : ticks;
    }

    private boolean hasExtendedTimeout() {
        return !isMonitoringBackup() || peers.isAheadOfSelf();
    }

    /** Returns the running timer, for monitoring. */
    public Optional<ReplicaReport.Timer> timerReport() {
        return hasPendingWork()
                ? Optional.of(
                        new ReplicaReport.Timer(ReplicaReport.TimerKind.REQUEST, timerStartTick(), timeoutTicks()))
                : Optional.empty();
    }

    /** Returns whether this replica knows of work that should be executed in this view. */
    private boolean hasPendingWork() {
        if (state.needsNullRequests() || state.queue.hasDueRequest(state.currentTick())) {
            // A pending era boundary or registry activation counts as work. Once the era has ended, the primary is not
            // responsible for the requests that remain queued.
            return !state.isAtEraBoundary();
        }
        for (Slot slot : state.log.unexecutedSlots()) {
            if (slot.prePrepareAcceptedIn(state.view()) != null) {
                return true;
            }
        }
        return isTimerOverdue();
    }

    /**
     * Returns whether a service's timer is so far past its deadline that a correct primary must have proposed a batch
     * for it (rule: due timers). The primary's clock may be behind by the allowed skew, so the replica waits that much
     * longer, unless the primary is disconnected. A lagging replica returns false, because the timer may have fired or
     * been cancelled in a batch that it has not executed yet.
     */
    private boolean isTimerOverdue() {
        if (!state.hasTimer() || state.isAtEraBoundary() || state.isTransferringState() || peers.isAheadOfSelf()) {
            return false;
        }
        boolean isPrimaryGone = state.connections.isClosedPastTimeout(state.primary());
        return state.isTimerDue(clocks.batchTimeMillis() - (isPrimaryGone ? 0 : state.parameters.clockSkewMillis()));
    }
}
