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
     * The moving average of the time from preparing a batch until f + 1 backups have sent their COMMITs. That phase takes one
     * message delay and one fsync. With f = 1, the backup whose PREPARE was used can finish it without the primary.
     */
    private long commitPhaseMicros;

    /** The ticks that each unexecuted batch has spent in that phase. */
    private final Map<Long, Integer> commitPhaseTicks = new TreeMap<>();

    /** Whether a correct primary has proved too slow without time for the transit of small requests. */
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
        // This method does not run during a view change, and the limit keeps a step of the clock from being a long
        // pause.
        long gapMillis = lastTick == state.currentTick() - 1 ? state.wallMillis() - lastWallMillis : 0;
        pauseMicros = Math.min(timeoutMicros(), Math.max(0, 1_000 * gapMillis - 2 * tickMicros()));
        lastTick = state.currentTick();
        lastWallMillis = state.wallMillis();
    }

    private void averageExecutedBatches() {
        long first = Math.max(averagedUpToSeq, state.lastExecuted() - state.parameters.window()) + 1;
        for (long seq = first; seq <= state.lastExecuted(); seq++) {
            int ticks = commitPhaseTicks.getOrDefault(seq, 0);
            // A primary can time its PRE-PREPARE so that even the shortest phase includes one tick.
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
        // The throttle counts checkpoints, so the short first interval after a repair counts as a whole one.
        long unstable = state.lastExecuted() - next + interval;
        boolean isMissing = unstable >= Math.max(interval, (state.parameters.window() / interval - 2L) * interval)
                || state.lastExecuted() >= DivergenceRecovery.orderingLimitSeq(state)
                || (unstable >= interval && state.log.logSize().mayBeFullOnPrimary());
        return isMissing && !mayPrimaryWithhold(next);
    }

    /** A primary can block a checkpoint by keeping one backup behind and sending no matching CHECKPOINT. */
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
     * Returns the wait that the limit on a client's requests in flight may cause, if a batch has {@code count} of them and
     * {@code overtaking} of those came from other sources. A correct local client uses only half of the limit.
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

    /** Returns twice the duration of a batch, because a batch may be only half full when the next request does not fit. */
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
