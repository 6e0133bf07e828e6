package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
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
 * <p>A single backup may act on this result. {@link TurnaroundMonitor} receives the same events and detects shorter delays.
 */
public final class SlowPrimaryDetector {
    /** The minimum number of requests needed to evaluate the primary. */
    static final int SAMPLES_MIN = 4;

    /** The number of fairness timeouts after which a period with too few requests is discarded. */
    static final int PERIODS_MAX = 8;

    private final ReplicaState state;
    private final PeerProgress peers;
    private final TurnaroundMonitor turnaround;

    /** The number of ticks in which no batch was in flight locally. Delays are measured on this clock. */
    private long idlePipelineTicks;

    /** The value of {@link #idlePipelineTicks} at the last proposal. */
    private long idleTicksAtProposal;

    private long periodStartTick;
    private int sampleCount;
    private int slowSampleCount;
    private long proposedOperations;
    private long proposedBytes;

    /** Consecutive views whose primary this replica found slow. */
    private int consecutiveSlowViews;

    /** The last view that this replica, as its primary, gave up for the preferred primary. */
    private long handedOverView = Long.MIN_VALUE;

    public SlowPrimaryDetector(ReplicaState state, PeerProgress peers, TurnaroundMonitor turnaround) {
        this.state = state;
        this.peers = peers;
        this.turnaround = turnaround;
    }

    void onViewStarted() {
        turnaround.onViewStarted();
        // The peers may have found this replica slow in the previous view. A primary does not evaluate itself, so count
        // that view anyway. Otherwise this replica could accuse one more primary than its peers and leave the view
        // alone.
        if (state.members.primary(state.view() - 1) == state.self && handedOverView != state.view() - 1) {
            consecutiveSlowViews = Math.min(consecutiveSlowViews + 1, state.quorum.faulty());
        }
        // Otherwise a slow preferred primary that returns in an idle cluster would be excused by its own earlier view.
        if (state.primary() == state.parameters.preferredPrimary()) {
            consecutiveSlowViews = 0;
        }
        startSamplingPeriod();
    }

    /** Keeps the current view from counting as slow, which would excuse a later primary (rule: preferred primary). */
    void onHandover() {
        handedOverView = state.view();
    }

    private void startSamplingPeriod() {
        periodStartTick = state.currentTick();
        sampleCount = 0;
        slowSampleCount = 0;
        proposedOperations = 0;
        proposedBytes = 0;
    }

    /** Records that {@code request} was forwarded to the primary. It does not count if the primary is disconnected. */
    public void onForwarded(Request request) {
        if (state.connections.isOpen(state.primary())) {
            state.queue.onForwarded(request, idlePipelineTicks);
            turnaround.onForwarded(request);
        }
    }

    /** Records that this replica accepted a proposal. */
    public void onProposed(long seq, Batch batch) {
        List<Request> requests = new ArrayList<>(batch.requests().size());
        for (int i = 0; i < batch.requests().size(); i++) {
            // A request under a key other than its client's is never executed, and the primary may have forged it.
            if (state.registry.isSignedWithCurrentKey(seq, batch, i)) {
                requests.add(batch.requests().get(i).statement());
            }
        }
        if (state.connections.distanceTicks() > 0) {
            discountTransit(requests);
        }
        idleTicksAtProposal = idlePipelineTicks;
        requests.forEach(this::onProposed);
    }

    /** The pipeline only looked empty while a large proposal was in transit (rule: distant sites). */
    private void discountTransit(List<Request> requests) {
        long bytes = requests.stream()
                .filter(request -> !state.clientTable.isSettled(request))
                .mapToLong(Request::operationBytes)
                .sum();
        if (state.isLargeMessage(bytes)) {
            int ticks = (int) Math.min(idlePipelineTicks - idleTicksAtProposal, state.connections.transitTicks());
            idlePipelineTicks -= ticks;
            turnaround.discount(ticks);
        }
    }

    private void onProposed(Request request) {
        if (!state.clientTable.isSettled(request)) {
            proposedOperations += request.operations().size();
            proposedBytes += request.operationBytes();
            turnaround.onProposed(request);
        }
        long noticedAt = state.queue.onProposed(request);
        if (noticedAt >= 0) {
            sampleCount++;
            if (idlePipelineTicks - noticedAt >= slowThresholdTicks()) {
                slowSampleCount++;
            }
        }
    }

    /** One stalled connection can delay all requests of a period, so the distance counts here too (rule: distant sites). */
    private long slowThresholdTicks() {
        long timeoutTicks = state.progress.backoffTimeoutTicks(state.parameters.requestTimeoutMillis())
                + state.connections.extensionTicks();
        return Math.max(1, timeoutTicks / 2);
    }

    /** Advances one tick on a backup in the normal case, and returns whether the primary should be replaced. */
    boolean tick() {
        // A lagging replica cannot know which batches are in flight.
        boolean empty = !peers.isAheadOfSelf() && !hasBatchInFlight();
        if (empty) {
            idlePipelineTicks++;
        }
        turnaround.tick(empty);
        long elapsed = state.currentTick() - periodStartTick;
        long periodTicks = state.toTicks(state.parameters.fairnessTimeoutMillis());
        if (elapsed < periodTicks) {
            return false;
        }
        if (sampleCount >= SAMPLES_MIN) {
            boolean isSlow = 4 * slowSampleCount >= 3 * sampleCount && isThroughputLow(elapsed, periodTicks);
            startSamplingPeriod();
            if (!isSlow) {
                consecutiveSlowViews = 0;
                return false;
            }
            return consecutiveSlowViews++ < state.quorum.faulty();
        }
        if (slowSampleCount == 0) {
            if (proposedOperations > 0) {
                consecutiveSlowViews = 0;
            }
            startSamplingPeriod();
        } else if (elapsed >= PERIODS_MAX * periodTicks) {
            startSamplingPeriod();
        }
        return false;
    }

    private boolean isThroughputLow(long elapsed, long periodTicks) {
        return proposedOperations * periodTicks <= state.parameters.batchOperationsMax() * elapsed
                && proposedBytes * periodTicks <= state.parameters.batchBytesMax() * elapsed;
    }

    /**
     * Returns whether a batch of this view with real work is in flight. Batches that contain only settled requests,
     * forged requests or none do not count, so the primary cannot hide its idleness behind them.
     */
    private boolean hasBatchInFlight() {
        for (Slot slot : state.log.unexecutedSlots()) {
            Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(state.view());
            if (accepted != null
                    && hasUnsettledRequest(slot, slot.proposal(accepted).batch())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Resumes at the position of the previous call, because rescanning a window of settled requests on every tick would
     * be too slow.
     */
    private boolean hasUnsettledRequest(Slot slot, Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        while (slot.settledRequestCount() < requests.size()) {
            if (state.registry.isSignedWithCurrentKey(slot.seq, batch, slot.settledRequestCount())
                    && !state.clientTable.isSettled(
                            requests.get(slot.settledRequestCount()).statement())) {
                return true;
            }
            slot.markNextRequestSettled();
        }
        return false;
    }
}
