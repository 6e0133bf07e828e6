package io.pbft.replica.core.monitor;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Whether this replica goes on in its view: the request timer, fairness, and the pace of the primary (TOCS'02, section 2.3.5;
 * Aardvark, NSDI'09, section 4). NOT thread-safe.
 *
 * <p>A backup stays in its view as long as something is executed. It leaves when a request waits and nothing at all is
 * executed for the request timeout, or when one request is passed over again and again. Each failed view doubles the
 * timeouts, up to the configured limit; progress resets them.
 *
 * <p>Some replicas have a reason to wait longer, and every one of these reasons ends:
 *
 * <ul>
 *   <li>a primary that has not been there since this replica started gets {@link #ABSENT_PATIENCE} request timeouts, and one
 *       from when it arrives; so does one that has no quorum to lead yet;
 *   <li>a replica that lacks what others have executed gets that from them first: {@link #LATE_PATIENCE} request timeouts;
 *   <li>so does the primary itself. Where nothing is executed for so long, another may do better;
 *   <li>a replica that fetches a state has the longest view-change timeout.
 * </ul>
 *
 * The last three count from when the others were last seen to go on. Without these ends two replicas that excuse a silent primary
 * would wait for ever, since a third one alone changes no view.
 */
public final class PrimaryWatch {
    /**
     * Request timeouts for a primary that was never connected since this replica started: the processes of a cluster do
     * not start at the same moment, and connections take time. One that never comes is replaced.
     */
    public static final int ABSENT_PATIENCE = 2;

    /** Request timeouts that a replica waits if it is behind the others, or is the primary. */
    public static final int LATE_PATIENCE = 4;

    private final ReplicaState state;
    private final Peers peers;
    private final PrimaryPace pace;
    private final Complaints complaints;

    /** The last tick at which nothing waited here. */
    private long idleSinceTick;

    public PrimaryWatch(ReplicaState state, Peers peers, PrimaryPace pace, Complaints complaints) {
        this.state = state;
        this.peers = peers;
        this.pace = pace;
        this.complaints = complaints;
    }

    public void viewBegins() {
        idleSinceTick = state.tick;
        pace.viewBegins();
        complaints.viewBegins();
    }

    /** Counts one tick in a view. Returns why the view must be left, or null. */
    public @Nullable String tick() {
        if (judgesPrimary() && pace.tick()) {
            complaints.leaves();
            return "the primary is slow to all";
        }
        if (judgesPrimary() && complaints.areEnough()) {
            complaints.leaves();
            return Complaints.REASON;
        }
        // A request that was settled by another one runs no timer: the next one would find little of it left.
        state.queue.dropSettledFirsts(state.clients);
        if (!isWaiting()) {
            idleSinceTick = state.tick;
            return null;
        }
        if (awaitsCheckpoint()) {
            idleSinceTick = state.tick;
        }
        return judge();
    }

    /** No primary may propose while the checkpoint of a full log is being written (rule: slow links). */
    private boolean awaitsCheckpoint() {
        return state.logSize.isFull(0)
                && state.lastExecuted >= state.config.checkpointFrom(state.stable.seq() + 1)
                && state.tick - state.progressTick
                        < LATE_PATIENCE * state.patienceTicks(state.parameters.requestTimeoutMillis());
    }

    private boolean judgesPrimary() {
        return !state.isPrimary() && state.installing == null;
    }

    private @Nullable String judge() {
        boolean late = peers.areAhead();
        long waitedTicks = state.tick - sinceTick();
        if (judgesPrimary()) {
            long fairnessTicks = state.patienceTicks(state.parameters.fairnessTimeoutMillis());
            if (state.queue.passedOver(
                    state.tick, late ? LATE_PATIENCE * fairnessTicks : fairnessTicks, state.clients)) {
                return "a request is passed over";
            }
            // Where others go on without this replica, it is its own connection that is down.
            if (!late
                    && state.longDisconnected(state.primary())
                    && waitedTicks >= state.ticks(state.parameters.disconnectedTimeoutMillis())) {
                return "disconnected";
            }
        }
        return waitedTicks >= patienceTicks() ? "no request is executed" : null;
    }

    /** The tick from which the request timer counts. */
    private long sinceTick() {
        // Nothing reaches a primary that is not there. A liar gains that once in the life of this replica.
        long arrivedTick = state.arrivals.sinceTick(state.primary());
        long sinceTick = Math.max(arrivedTick, Math.max(idleSinceTick, state.progressTick));
        return isExcused() ? Math.max(sinceTick, peers.progressTick()) : sinceTick;
    }

    private long patienceTicks() {
        long ticks = state.patienceTicks(state.parameters.requestTimeoutMillis());
        if (state.installing != null) {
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

    /** The timer that runs, for observers. */
    public Optional<ReplicaReport.Timer> timer() {
        return isWaiting()
                ? Optional.of(new ReplicaReport.Timer(ReplicaReport.Awaited.REQUEST, sinceTick(), patienceTicks()))
                : Optional.empty();
    }

    /** Whether something is known that should be executed in this view. */
    private boolean isWaiting() {
        if (state.awaitsNumber() || !state.queue.isEmpty()) {
            // Where the era is to end, or administrators are to begin, that is what all wait for; once the era has
            // ended,
            // nobody is to blame for what waits.
            return !state.isAtBorder();
        }
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
            if (slot.acceptedIn(state.view()) != null) {
                return true;
            }
        }
        return false;
    }
}
