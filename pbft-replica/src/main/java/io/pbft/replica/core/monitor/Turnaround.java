package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether the primary takes much longer to propose a request than the replicas then take to agree on it, as one backup sees it
 * (rule: turnaround). The word is Prime's (TDSC'11). NOT thread-safe.
 *
 * <p>From a backup to the primary and back a request takes two messages and a synchronous write. So does agreement, which needs
 * no primary. So agreement is the measure, on every network and disk, and no timeout has to fit them.
 *
 * <p>One request is followed at a time, so that one pause of the primary is one sample, however many have waited for it.
 */
public final class Turnaround {
    /** A turnaround may be so many times as long as agreement. */
    static final int AGREEMENTS_MAX = 3;

    /** What it may take besides: this part of the request timeout, but no fewer ticks than can be counted well. */
    static final int SLACK_DIVISOR = 32;

    static final int SLACK_TICKS_MIN = 3;

    // What a slow machine may take for its work. Where that adds up to the time that has passed, the primary is busy.
    private static final long REQUEST_MICROS = 2_000;
    private static final long OPERATION_MICROS = 100;
    private static final long BYTES_PER_MICRO = 4;

    private final ReplicaState state;

    private @Nullable Request followed;
    private boolean sawProposal;
    private int turnaroundTicks;
    private int agreementTicks;

    /** Of the requests that were followed in this period: one for each tick at most. */
    private final List<Integer> turnarounds = new ArrayList<>();

    private final List<Integer> agreements = new ArrayList<>();
    private long workMicros;
    private long periodTick;

    /** Until when the last judgement stands, where it was against the primary. */
    private long tooLongUntilTick;

    public Turnaround(ReplicaState state) {
        this.state = state;
    }

    void viewBegins() {
        followed = null;
        tooLongUntilTick = 0;
        beginPeriod();
    }

    private void beginPeriod() {
        periodTick = state.tick;
        workMicros = 0;
        turnarounds.clear();
        agreements.clear();
    }

    /** This replica has sent {@code request}, which waits in its queue, to the primary. */
    void told(Request request) {
        // The way of a large one is no measure of the primary: votes are small.
        if (followed == null && !state.isLarge(request.operationBytes())) {
            followed = request;
            sawProposal = false;
            turnaroundTicks = 0;
            agreementTicks = 0;
        }
    }

    /** The primary proposes {@code request}, of which something is left to be done. */
    void proposed(Request request) {
        sawProposal |= followed != null && followed.digest().equals(request.digest());
        workMicros += REQUEST_MICROS
                + OPERATION_MICROS * request.operations().size()
                + request.operationBytes() / BYTES_PER_MICRO;
    }

    /** @param empty whether nothing is in flight here */
    void tick(boolean empty) {
        if (followed != null) {
            follow(followed, empty);
        }
        long elapsed = state.tick - periodTick;
        long periodTicks = state.ticks(state.parameters.fairnessTimeoutMillis());
        if (elapsed < periodTicks) {
            return;
        }
        boolean enough = turnarounds.size() >= PrimaryPace.SAMPLES_MIN;
        if (enough || elapsed >= PrimaryPace.PERIODS_MAX * periodTicks || isBusy(elapsed)) {
            boolean tooLong = enough && !isBusy(elapsed) && quartile(turnarounds, 1) >= allowedTicks();
            // Long enough for the periods of the other backups to end.
            tooLongUntilTick = tooLong ? state.tick + 2 * periodTicks : 0;
            beginPeriod();
        }
    }

    private void follow(Request request, boolean empty) {
        switch (state.clients.settled(request) ? RequestQueue.Stage.GONE : state.queue.stage(request)) {
            // Behind a queue the gaps between batches add up: each is a proposal's way, and shorter than its agreement.
            case UNPROPOSED -> turnaroundTicks += empty && !awaitsCheckpoint() ? 1 : -1;
            case PROPOSED -> agreementTicks++;
            case GONE -> {
                if (turnarounds.isEmpty()) {
                    // The time in which nobody asked is no part of what the primary is judged by.
                    beginPeriod();
                }
                // Otherwise it was proposed before it came here, or its client has seen to it that it need not be.
                turnarounds.add(sawProposal ? turnaroundTicks : 0);
                agreements.add(agreementTicks);
                followed = null;
            }
        }
    }

    /** Then no primary may propose a request. */
    private boolean awaitsCheckpoint() {
        return state.lastExecuted >= DivergenceRecovery.usualEnd(state) || state.logSize.isFull(0);
    }

    private boolean isBusy(long elapsedTicks) {
        return workMicros >= 1_000 * elapsedTicks * state.parameters.tickMillis();
    }

    private long allowedTicks() {
        long slack = state.ticks(state.parameters.requestTimeoutMillis()) / SLACK_DIVISOR;
        return Math.max(SLACK_TICKS_MIN, slack) + (long) AGREEMENTS_MAX * quartile(agreements, 2);
    }

    private static int quartile(List<Integer> samples, int which) {
        return samples.stream().sorted().toList().get(which * samples.size() / 4);
    }

    /** Whether three of four turnarounds were too long in the last period of this view, which is not long ago. */
    boolean isTooLong() {
        return state.tick < tooLongUntilTick;
    }
}
