package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.List;

/**
 * Detects a primary that delays all requests, but not enough to trigger the request timer (rule: slow primary). It
 * measures how long the primary takes to propose the requests that this backup forwarded. Not thread-safe.
 *
 * <p>A correct primary proposes a known request immediately if its pipeline has capacity. The backup therefore counts
 * only the ticks in which the request is unproposed and <em>no batch is in flight locally</em>. During those ticks the
 * pipeline is empty, so the delay cannot be due to agreement, disks or execution. A request is slow if these ticks add
 * up to half of the request timeout.
 *
 * <p>Aardvark (NSDI'09, section 4.1.3) requires each view to reach a rising share of the throughput of earlier views,
 * so it eventually replaces every primary. This class replaces a primary only for cause, and requires all of the
 * following:
 *
 * <ul>
 *   <li>A period of at least the fairness timeout contains at least {@link #SAMPLES_MIN} requests, and three quarters
 * of them were slow.
 *   <li>The primary proposed at most one full batch of operations and bytes per fairness timeout in that period. A
 * primary that proposes more is busy rather than slow.
 *   <li>This replica found fewer than f consecutive earlier views slow. One of f + 1 primaries is correct, so if all of
 * them are slow, the cause is the network or the hardware. A fast primary resets the count.
 * </ul>
 *
 * <p>Only the primary can make a request look slow, because the measurement starts when this replica itself forwards
 * the request and relies on no claim by a client or peer. To provide samples, clients that see slow replies send some
 * of their requests to all replicas immediately.
 *
 * <p>A single backup may act on this result. {@link Turnaround} receives the same events and detects shorter delays.
 */
public final class PrimaryPace {
    /** The minimum number of requests needed to evaluate the primary. */
    static final int SAMPLES_MIN = 4;

    /** The number of fairness timeouts after which a period with too few requests is discarded. */
    static final int PERIODS_MAX = 8;

    private final ReplicaState state;
    private final Peers peers;
    private final Turnaround turnaround;

    /** The number of ticks in which no batch was in flight locally. Delays are measured on this clock. */
    private long emptyTicks;

    private long periodTick;
    private int samples;
    private int slow;
    private long operations;
    private long bytes;

    /** Consecutive views whose primary this replica found slow. */
    private int slowViews;

    public PrimaryPace(ReplicaState state, Peers peers, Turnaround turnaround) {
        this.state = state;
        this.peers = peers;
        this.turnaround = turnaround;
    }

    void viewBegins() {
        turnaround.viewBegins();
        // The peers may have found this replica slow in the previous view. A primary does not evaluate itself, so count
        // that view anyway. Otherwise this replica could accuse one more primary than its peers and leave the view
        // alone.
        if (state.members.primary(state.view() - 1) == state.self) {
            slowViews = Math.min(slowViews + 1, state.quorum.faulty());
        }
        begin();
    }

    private void begin() {
        periodTick = state.tick();
        samples = 0;
        slow = 0;
        operations = 0;
        bytes = 0;
    }

    /** Records that {@code request} was forwarded to the primary. It does not count if the primary is disconnected. */
    public void onForwarded(Request request) {
        if (state.connections.isOpen(state.primary())) {
            state.queue.onForwarded(request, emptyTicks);
            turnaround.onForwarded(request);
        }
    }

    /** Records that this replica accepted a proposal. */
    public void proposed(long seq, Batch batch) {
        for (int i = 0; i < batch.requests().size(); i++) {
            // A request under a key other than its client's is never executed, and the primary may have forged it.
            if (state.registry.admits(seq, batch, i)) {
                proposed(batch.requests().get(i).statement());
            }
        }
    }

    private void proposed(Request request) {
        if (!state.clients.settled(request)) {
            operations += request.operations().size();
            bytes += request.operationBytes();
            turnaround.proposed(request);
        }
        long toldAt = state.queue.proposed(request);
        if (toldAt >= 0) {
            samples++;
            if (emptyTicks - toldAt >= slowTicks()) {
                slow++;
            }
        }
    }

    private long slowTicks() {
        return Math.max(1, state.progress.timeoutTicks(state.parameters.requestTimeoutMillis()) / 2);
    }

    /** Advances one tick on a backup in the normal case, and returns whether the primary should be replaced. */
    boolean tick() {
        // A lagging replica cannot know which batches are in flight.
        boolean empty = !peers.areAhead() && !inFlight();
        if (empty) {
            emptyTicks++;
        }
        turnaround.tick(empty);
        long elapsed = state.tick() - periodTick;
        long periodTicks = state.ticks(state.parameters.fairnessTimeoutMillis());
        if (elapsed < periodTicks) {
            return false;
        }
        if (samples >= SAMPLES_MIN) {
            boolean isSlow = 4 * slow >= 3 * samples && isThroughputLow(elapsed, periodTicks);
            begin();
            if (!isSlow) {
                slowViews = 0;
                return false;
            }
            return slowViews++ < state.quorum.faulty();
        }
        if (slow == 0) {
            if (operations > 0) {
                slowViews = 0;
            }
            begin();
        } else if (elapsed >= PERIODS_MAX * periodTicks) {
            begin();
        }
        return false;
    }

    private boolean isThroughputLow(long elapsed, long periodTicks) {
        return operations * periodTicks <= state.parameters.batchOperationsMax() * elapsed
                && bytes * periodTicks <= state.parameters.batchBytesMax() * elapsed;
    }

    /**
     * Returns whether a batch of this view with real work is in flight. Batches that contain only settled requests,
     * forged requests or none do not count, so the primary cannot hide its idleness behind them.
     */
    private boolean inFlight() {
        for (Slot slot : state.log.unexecuted()) {
            Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
            if (accepted != null && hasWork(slot, slot.proposal(accepted).batch())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Resumes at the position of the previous call, because rescanning a window of settled requests on every tick would
     * be too slow.
     */
    private boolean hasWork(Slot slot, Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        while (slot.settledRequests() < requests.size()) {
            if (state.registry.admits(slot.seq, batch, slot.settledRequests())
                    && !state.clients.settled(
                            requests.get(slot.settledRequests()).statement())) {
                return true;
            }
            slot.markNextRequestSettled();
        }
        return false;
    }
}
