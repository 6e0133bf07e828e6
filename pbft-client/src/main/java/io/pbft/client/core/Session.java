package io.pbft.client.core;

import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Manages the lifecycle of the session in which operations are numbered. Not thread-safe.
 *
 * <pre>
 * probing -> open               the replicas accept the session
 * probing -> ended              the replicas reject the session
 * open    -> ended              an outcome reports that the session has expired or is in the future
 * open    -> ended              the session of an operation log has exhausted its numbers
 * ended   -> probing or open    the driver starts a new session once nothing is outstanding
 * </pre>
 *
 * A session is probed only if the clock behind its epoch may be wrong. See {@link SessionProbe}.
 */
final class Session {
    private final ClientCoreConfig config;
    private final ReplicaTracker replicas;
    private final ResultBufferBudget resultBuffers;
    private final SessionTimestampSearch timestampSearch = new SessionTimestampSearch();
    private long epoch;

    /** The probe in progress, if any. No operation is sent until it completes. */
    private @Nullable SessionProbe probe;

    /** The reason why the session is ending or has ended. No further operations are sent once it is set. */
    private Optional<Outcome> endReason = Optional.empty();

    /** Whether the driver was asked to start the next session. */
    private boolean nextSessionRequested;

    /** The timestamp for the next session after a rejection. */
    private long nextSessionMillis;

    /** The latest agreed time that f + 1 replicas have reported, or 0 before the first reply. */
    private long agreedMillis;

    /** Whether the replicas accept epochs from this client's clock, so that no probe is needed. */
    private boolean clockAccepted = true;

    /** Whether the session belongs to an earlier process, which may have used any of its numbers. */
    private boolean resumed;

    Session(ClientCoreConfig config, ReplicaTracker replicas, ResultBufferBudget resultBuffers, long epoch) {
        this.config = config;
        this.replicas = replicas;
        this.resultBuffers = resultBuffers;
        this.epoch = epoch;
    }

    long epoch() {
        return epoch;
    }

    long agreedMillis() {
        return agreedMillis;
    }

    void advanceAgreedTime(long millis) {
        agreedMillis = Math.max(agreedMillis, millis);
    }

    /** Returns whether operations may be sent. */
    boolean isOpen() {
        return endReason.isEmpty() && probe == null && !resumed;
    }

    /** Switches the probe to a new membership. */
    void switchMembership() {
        if (probe != null) {
            probe.switchMembership();
        }
    }

    /** Returns the probe request, or null if no probe is in progress. */
    @Nullable
    RequestInFlight probeRequest() {
        return probe == null ? null : probe.probeRequest;
    }

    boolean isProbeReply(ReplyLeaf leaf) {
        return probe != null && probe.matches(leaf);
    }

    void onReply(Signed<ReplyRoot> root, Reply.Item item, Effects out) {
        if (probe != null) {
            probe.recordReply(root, item).ifPresent(leaf -> onProbeOutcome(leaf.outcome(), leaf.timeMillis(), out));
        }
    }

    boolean isProbeReply(Refusal refusal) {
        return probe != null && refusal.number() == SessionProbe.PROBE_NUMBER;
    }

    void onRefusal(int from, Refusal refusal, Effects out) {
        if (probe != null && refusal.reason() == Refusal.Reason.SESSION_EXPIRED && probe.recordRejection(from)) {
            onProbeOutcome(Outcome.SESSION_EXPIRED, 0, out);
        }
    }

    /** Handles the probe's outcome. A rejection ends the session and selects a better time for the next one. */
    private void onProbeOutcome(Outcome outcome, long atMillis, Effects out) {
        closeProbe(out);
        advanceAgreedTime(atMillis);
        if (!endIfRejected(outcome, atMillis)) {
            clockAccepted = timestampSearch.reset();
        }
    }

    private void closeProbe(Effects out) {
        if (probe != null) {
            probe.releaseBuffers();
            probe = null;
            out.add(new Effect.DiscardSignedRequest(SessionProbe.PROBE_NUMBER));
        }
    }

    /**
     * Ends the session and returns true if the outcome is a rejection of the session.
     *
     * @param atMillis the agreed time of the outcome, or 0 if unknown
     */
    boolean endIfRejected(Outcome outcome, long atMillis) {
        if (outcome != Outcome.SESSION_EXPIRED && outcome != Outcome.SESSION_IN_FUTURE) {
            return false;
        }
        if (endReason.isEmpty()) {
            endReason = Optional.of(outcome);
            clockAccepted = false;
            nextSessionMillis =
                    timestampSearch.nextAfterRejection(outcome, epoch >>> Input.SessionStarted.RANDOM_BITS, atMillis);
        }
        return true;
    }

    /** Requests the next session once an ending session has drained. Abandoned operations are dropped, not awaited. */
    void requestNextWhenDrained(OutstandingOperations outstanding, Effects out) {
        if (endReason.isEmpty() && !resumed && LogBinding.isExhausted(outstanding.nextNumber())) {
            endReason = Optional.of(Outcome.OUT_OF_WINDOW);
        }
        if (endReason.isEmpty() || nextSessionRequested || resumed) {
            return;
        }
        outstanding.dropAbandoned(out);
        if (outstanding.isEmpty()) {
            nextSessionRequested = true;
            out.add(new Effect.RequestNewSession(endReason.get(), nextSessionMillis));
        }
    }

    /** Switches to a session of an earlier process, in which only that process's requests may be sent. */
    void resume(long earlierEpoch, OutstandingOperations outstanding, Effects out) {
        Invariants.check(outstanding.isEmpty(), "a session is resumed while operations are outstanding");
        closeProbe(out);
        epoch = earlierEpoch;
        endReason = Optional.empty();
        resumed = true;
    }

    /** Starts the next session. The caller must send its {@link #probeRequest}, if there is one. */
    void begin(
            Input.SessionStarted started,
            OutstandingOperations outstanding,
            long tick,
            long retransmitTicks,
            Effects out) {
        // The epoch may decrease only after a session that was in the future.
        boolean earlier = endReason.equals(Optional.of(Outcome.SESSION_IN_FUTURE)) && started.epoch() < epoch;
        if (!outstanding.isEmpty() || (started.epoch() <= epoch && !earlier)) {
            throw new IllegalArgumentException("session " + started.epoch() + " after " + epoch + " with "
                    + outstanding.size() + " operations outstanding");
        }
        closeProbe(out);
        epoch = started.epoch();
        resumed = false;
        outstanding.restartNumbering();
        endReason = Optional.empty();
        nextSessionRequested = false;
        if (started.needsProbe() || !clockAccepted) {
            probe = new SessionProbe(config, replicas, epoch, resultBuffers, tick, retransmitTicks);
        }
    }
}
