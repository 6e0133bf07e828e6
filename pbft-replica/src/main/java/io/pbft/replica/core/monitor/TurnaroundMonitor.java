package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Detects, on one backup, that the primary takes much longer to propose a request than the replicas take to agree on it
 * (rule: turnaround). The term comes from Prime (TDSC'11). Not thread-safe.
 *
 * <p>The turnaround from a backup to the primary and back takes two messages and one fsync. Agreement takes the same,
 * and does not depend on the primary. It therefore serves as a baseline on any network and disk, without a tuned
 * timeout.
 *
 * <p>Only one request is tracked at a time, so one pause of the primary yields one sample, regardless of how many
 * requests it delays.
 */
public final class TurnaroundMonitor {
    /** The maximum ratio of turnaround to agreement time. */
    static final int TURNAROUND_RATIO_MAX = 3;

    /**
     * The additional slack is the request timeout divided by this value, but at least enough ticks to measure reliably.
     */
    static final int SLACK_DIVISOR = 32;

    static final int SLACK_TICKS_MIN = 3;

    // The estimated cost of work on a slow machine. The primary counts as busy if the costs add up to the elapsed time.
    private static final long REQUEST_COST_MICROS = 2_000;
    private static final long OPERATION_COST_MICROS = 100;
    private static final long BYTES_PER_MICRO = 4;

    private final ReplicaState state;

    private @Nullable Request trackedRequest;
    private boolean sawProposal;
    private int turnaroundTicks;
    private int agreementTicks;

    /** The samples of this period, at most one per tick. */
    private final List<Integer> turnaroundSamples = new ArrayList<>();

    private final List<Integer> agreementSamples = new ArrayList<>();
    private long estimatedWorkMicros;
    private long periodStartTick;

    /** The tick until which the last finding that the primary is slow remains valid. */
    private long primarySlowUntilTick;

    public TurnaroundMonitor(ReplicaState state) {
        this.state = state;
    }

    void onViewStarted() {
        trackedRequest = null;
        primarySlowUntilTick = 0;
        startSamplingPeriod();
    }

    private void startSamplingPeriod() {
        periodStartTick = state.currentTick();
        estimatedWorkMicros = 0;
        turnaroundSamples.clear();
        agreementSamples.clear();
    }

    /** Records that a queued request was forwarded to the primary. */
    void onForwarded(Request request) {
        // The transmission time of a large request is not comparable with that of small votes.
        if (trackedRequest == null && !state.isLargeMessage(request.operationBytes())) {
            trackedRequest = request;
            sawProposal = false;
            turnaroundTicks = 0;
            agreementTicks = 0;
        }
    }

    /** Records that the primary proposed an unsettled request. */
    void onProposed(Request request) {
        sawProposal |= trackedRequest != null && trackedRequest.digest().equals(request.digest());
        estimatedWorkMicros += REQUEST_COST_MICROS
                + OPERATION_COST_MICROS * request.operations().size()
                + request.operationBytes() / BYTES_PER_MICRO;
    }

    /** Takes back ticks in which a batch turns out to have been in flight. */
    void discount(int ticks) {
        if (!sawProposal) {
            turnaroundTicks -= ticks;
        }
    }

    /**
     * Advances one tick.
     *
     * @param empty whether no batch is in flight locally
     */
    void tick(boolean empty) {
        if (trackedRequest != null) {
            advanceTrackedRequest(trackedRequest, empty);
        }
        long elapsed = state.currentTick() - periodStartTick;
        long periodTicks = state.toTicks(state.parameters.fairnessTimeoutMillis());
        if (elapsed < periodTicks) {
            return;
        }
        boolean enough = turnaroundSamples.size() >= SlowPrimaryDetector.SAMPLES_MIN;
        if (enough || elapsed >= SlowPrimaryDetector.PERIODS_MAX * periodTicks || isPrimaryBusy(elapsed)) {
            boolean tooLong =
                    enough && !isPrimaryBusy(elapsed) && quartile(turnaroundSamples, 1) >= allowedTurnaroundTicks();
            // Keep the finding until the other backups have finished their periods.
            primarySlowUntilTick = tooLong ? state.currentTick() + 2 * periodTicks : 0;
            startSamplingPeriod();
        }
    }

    private void advanceTrackedRequest(Request request, boolean empty) {
        switch (state.clientTable.isSettled(request) ? RequestQueue.Stage.REMOVED : state.queue.stage(request)) {
            // Busy ticks are subtracted. Otherwise the gaps between batches would add up for a request behind a queue,
            // although each gap is only one proposal's transit time and is shorter than its agreement.
            case UNPROPOSED -> turnaroundTicks += empty && !awaitsCheckpoint() ? 1 : -1;
            case PROPOSED -> agreementTicks++;
            case REMOVED -> {
                if (turnaroundSamples.isEmpty()) {
                    // Exclude the idle time before the first sample from the period.
                    startSamplingPeriod();
                }
                // If no proposal was seen, the request was proposed before it arrived here, or its client made it
                // obsolete.
                turnaroundSamples.add(sawProposal ? turnaroundTicks : 0);
                agreementSamples.add(agreementTicks);
                trackedRequest = null;
            }
        }
    }

    /** Returns whether the window or the log is full, in which case no primary may propose a request. */
    private boolean awaitsCheckpoint() {
        return state.lastExecuted() >= DivergenceRecovery.proposalLimitSeq(state)
                || state.log.logSize().isFull(0);
    }

    private boolean isPrimaryBusy(long elapsedTicks) {
        return estimatedWorkMicros >= 1_000 * elapsedTicks * state.parameters.tickMillis();
    }

    private long allowedTurnaroundTicks() {
        long slack = state.toTicks(state.parameters.requestTimeoutMillis()) / SLACK_DIVISOR;
        return Math.max(SLACK_TICKS_MIN, slack) + (long) TURNAROUND_RATIO_MAX * quartile(agreementSamples, 2);
    }

    private static int quartile(List<Integer> samples, int quarter) {
        return samples.stream().sorted().toList().get(quarter * samples.size() / 4);
    }

    /** Returns whether three quarters of the turnarounds were too long in the most recent period of this view. */
    boolean isPrimarySlow() {
        return state.currentTick() < primarySlowUntilTick;
    }
}
