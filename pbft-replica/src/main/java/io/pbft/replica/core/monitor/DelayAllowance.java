package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import io.pbft.replica.core.state.Slot;
import java.util.Map;
import java.util.TreeMap;

/**
 * Estimates how long a correct primary may need for a request (rule: slow primary). It relies only on parameters and on
 * measurements that do not depend on when the primary sends its messages. All results are in microseconds. Not thread-safe.
 */
final class DelayAllowance {
    /** The slack is the request timeout divided by this value, but at least enough ticks to measure reliably. */
    private static final int SLACK_DIVISOR = 25;

    private static final int SLACK_TICKS_MIN = 4;

    /** Forwarding takes one message delay. The batch in flight and the request's own batch take three each. One is spare. */
    private static final int HOPS_PER_REQUEST = 8;

    /** A distant primary overlaps its batches, so a request waits for only a part of the batch in flight. */
    private static final int DISTANT_HOPS_PER_REQUEST = 6;

    /** The bytes per round trip that TCP still delivers at 1% packet loss. */
    private static final int BYTES_PER_ROUND_TRIP = 16 << 10;

    /** The time that a slow machine needs to receive and verify a request on the primary and on this backup. */
    static final long SIGNATURE_MICROS = 1_000;

    /** The weight of the latest batch in {@link #commitPhaseMicros} is the inverse of this value. */
    private static final int AVERAGED_BATCHES = 4;

    private final ReplicaState state;
    private final PeerProgress peers;
    private final Checkpoints checkpoints;

    /**
     * The moving average of the time from preparing a batch until f + 1 backups have sent their COMMITs. That phase
     * takes one message delay and one fsync, so it serves as the estimate for each step of the protocol.
     *
     * <p>The primary's COMMIT is not counted, or the primary could extend its own deadlines by sending it late. If f is
     * 1, it cannot lengthen the phase in any other way either. A backup prepares only with the PREPARE of a second
     * backup, and those two can finish the phase without the primary.
     */
    private long commitPhaseMicros;

    /** The ticks that each unexecuted batch has spent in that phase. */
    private final Map<Long, Integer> commitPhaseTicks = new TreeMap<>();

    /**
     * Whether small requests extend deadlines by their transit time, which normally only large ones do. A backup cannot
     * measure the primary's link, because the primary could fake any speed. It assumes slow links only in a view that
     * starts after f other primaries were replaced as slow, because one of them or the current primary is correct.
     */
    boolean assumesSlowLinks;

    private long averagedUpToSeq;
    private long lastTick = Long.MIN_VALUE;
    private long lastWallMillis;
    private long pauseMicros;

    DelayAllowance(ReplicaState state, PeerProgress peers, Checkpoints checkpoints) {
        this.state = state;
        this.peers = peers;
        this.checkpoints = checkpoints;
    }

    void tick() {
        averageExecutedBatches();
        for (Slot slot : state.log.unexecutedSlots()) {
            if (awaitsCommitsOfBackups(slot)) {
                commitPhaseTicks.merge(slot.seq, 1, Integer::sum);
            }
        }
        // Detect a pause of this process from the wall time between two consecutive ticks. This method does not run
        // during a view change, so a gap of several ticks is not a pause. The wall clock can also be set forward, so a
        // pause counts for at most one request timeout.
        long gapMillis = lastTick == state.currentTick() - 1 ? state.wallMillis() - lastWallMillis : 0;
        pauseMicros = Math.min(timeoutMicros(), Math.max(0, 1_000 * gapMillis - 2 * tickMicros()));
        lastTick = state.currentTick();
        lastWallMillis = state.wallMillis();
    }

    private void averageExecutedBatches() {
        long first = Math.max(averagedUpToSeq, state.lastExecuted() - state.parameters.window()) + 1;
        for (long seq = first; seq <= state.lastExecuted(); seq++) {
            int ticks = commitPhaseTicks.getOrDefault(seq, 0);
            // The phase is measured by counting the ticks that fall into it. A faulty primary can send each PRE-PREPARE
            // just before a tick, so that even a very short phase contains one. If that counted as a whole tick, the
            // primary could inflate all of its deadlines, so a single tick counts as a quarter.
            long micros = ticks == 1 ? tickMicros() / 4 : ticks * tickMicros();
            commitPhaseMicros += (micros - commitPhaseMicros) / AVERAGED_BATCHES;
        }
        averagedUpToSeq = state.lastExecuted();
        commitPhaseTicks.keySet().removeIf(seq -> seq <= averagedUpToSeq);
    }

    private boolean awaitsCommitsOfBackups(Slot slot) {
        Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(state.view());
        if (accepted == null || slot.lastCommitView() != state.view() || slot.commitCertificate() != null) {
            return false;
        }
        int ofPrimary = slot.commits.voteOf(state.primary(), state.view()) == null ? 0 : 1;
        return slot.commits.count(state.view(), accepted.statement().digest()) - ofPrimary < state.quorum.weak();
    }

    /** Returns for how long this replica was busy or suspended before the last tick. Timers do not count that time. */
    long pauseMicros() {
        return pauseMicros;
    }

    /** Returns whether missing checkpoints may be stopping or throttling a correct primary (rule: write throttle). */
    boolean awaitsCheckpoint() {
        int interval = state.parameters.checkpointInterval();
        long next = state.config.checkpointFrom(state.lowWaterMark() + 1);
        // Count the executed batches from one interval before the next regular checkpoint. That is normally the stable
        // checkpoint, but a repair leaves the stable checkpoint between two regular ones. WriteThrottle counts
        // unfinished checkpoints, so it treats that short interval as a whole one. Counting from the stable checkpoint
        // would excuse the primary only some batches after its throttle had started.
        long unstable = state.lastExecuted() - next + interval;
        boolean isMissing = unstable >= Math.max(interval, (state.parameters.window() / interval - 2L) * interval)
                || state.lastExecuted() >= DivergenceRecovery.orderingLimitSeq(state)
                || (unstable >= interval && state.log.logSize().mayBeFullOnPrimary());
        return isMissing && !mayPrimaryWithhold(next);
    }

    /**
     * Returns whether the primary itself may be the reason why the checkpoint at {@code seq} is not stable. A faulty
     * primary can keep one backup from reaching {@code seq}, and withhold its own CHECKPOINT or sign a wrong state. The
     * remaining votes are then no quorum. If that wait were excused, the primary could create its own excuse for
     * delaying requests.
     */
    private boolean mayPrimaryWithhold(long seq) {
        return checkpoints.lacksMatchingVote(state.primary(), seq)
                && state.lastExecuted() >= seq + state.parameters.checkpointInterval()
                && state.members.ids().stream()
                        .filter(replica -> replica != state.primary())
                        .map(peers::lastStatus)
                        .anyMatch(status -> status != null && status.lastExecuted() < seq);
    }

    /** Returns the time from forwarding a request until its execution, if no other request is waiting. */
    long ownMicros(Request request) {
        long micros = slackMicros()
                + (state.connections.distanceTicks() == 0
                        ? HOPS_PER_REQUEST * commitPhaseMicros
                        : DISTANT_HOPS_PER_REQUEST * roundTripMicros() / 2 + commitPhaseMicros);
        // The primary may first have to fetch a large request, over a link that other clients share.
        return state.isLargeMessage(request.operationBytes())
                ? micros + (timeoutMicros() + state.connections.extensionTicks() * tickMicros()) / 2
                : micros;
    }

    /**
     * Returns the time by which {@code request} may delay the requests behind it, which is its share of a batch. On a slow
     * link, a full batch may also be in transit for half the request timeout (rule: slow links).
     */
    long turnMicros(Request request) {
        long bytes = request.operationBytes();
        long transitMicros = assumesSlowLinks || state.isLargeMessage(bytes) ? timeoutMicros() / 2 : 0;
        int operationsMax = state.parameters.batchOperationsMax();
        return batchMicros() * Math.min(request.operations().size(), operationsMax) / operationsMax
                + (batchMicros() + transitMicros) * bytes / state.parameters.batchBytesMax()
                + roundTripMicros() * bytes / BYTES_PER_ROUND_TRIP;
    }

    /**
     * Returns the extra time that a request may wait because its own client has a backlog on the primary. The primary
     * limits the requests that each client has in flight, so a backlog needs several consecutive batches.
     *
     * @param count the client's requests in the proposed batch. A correct client that is not distant uses only half of
     *     the limit, so a higher count indicates a backlog
     * @param overtaking how many of them this backup had not forwarded before the waiting request
     */
    long backlogMicros(int count, int overtaking) {
        return (count > RequestQueue.CLIENT_IN_FLIGHT_MAX / 2 ? slackMicros() : 0)
                + overtaking * (roundTripMicros() == 0 ? 2 * commitPhaseMicros : roundTripMicros() / 3);
    }

    /** Returns the time for a null request if a correct primary may have to propose one now, and otherwise 0. */
    long nullRequestMicros() {
        return state.needsNullRequests() || state.log.logSize().mayBeFullOnPrimary()
                ? Math.max(1, batchMicros() / state.parameters.pipelineDepth())
                : 0;
    }

    /**
     * Returns the time to allow for one full batch of requests, which is twice the duration of a batch. The primary
     * closes a batch when the next request does not fit, so its batches may be only half full, and the same requests
     * can need two of them.
     */
    private long batchMicros() {
        return HOPS_PER_REQUEST * Math.max(commitPhaseMicros, roundTripMicros() / 2);
    }

    long slackMicros() {
        return Math.max(SLACK_TICKS_MIN * tickMicros(), timeoutMicros() / SLACK_DIVISOR);
    }

    long tickMicros() {
        return 1_000L * state.parameters.tickMillis();
    }

    private long roundTripMicros() {
        return state.connections.distanceTicks() * tickMicros();
    }

    private long timeoutMicros() {
        return 1_000L * state.parameters.requestTimeoutMillis();
    }
}
