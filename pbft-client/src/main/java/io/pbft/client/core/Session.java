package io.pbft.client.core;

import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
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
 * ended   -> probing or open    the driver starts a new session once nothing is outstanding
 * </pre>
 *
 * A session is probed only if the clock behind its epoch may be wrong. See {@link SessionOpening}.
 */
final class Session {
    private final Config config;
    private final Replicas replicas;
    private final HeldBytes held;
    private final SessionTime time = new SessionTime();
    private long epoch;

    /** The probe in progress, if any. No operation is sent until it completes. */
    private @Nullable SessionOpening opening;

    /** The reason why the session is ending or has ended. No further operations are sent once it is set. */
    private Optional<Outcome> ends = Optional.empty();

    /** Whether the driver was asked to start the next session. */
    private boolean nextAsked;

    /** The timestamp for the next session after a rejection. */
    private long nextMillis;

    /** The latest agreed time that f + 1 replicas have reported, or 0 before the first reply. */
    private long agreedMillis;

    /** Whether the replicas accept epochs from this client's clock, so that no probe is needed. */
    private boolean clockFits = true;

    Session(Config config, Replicas replicas, HeldBytes held, long epoch) {
        this.config = config;
        this.replicas = replicas;
        this.held = held;
        this.epoch = epoch;
    }

    long epoch() {
        return epoch;
    }

    long agreedMillis() {
        return agreedMillis;
    }

    void reached(long millis) {
        agreedMillis = Math.max(agreedMillis, millis);
    }

    /** Returns whether operations may be sent. */
    boolean isOpen() {
        return ends.isEmpty() && opening == null;
    }

    /** Switches the probe to a new membership. */
    void regroup() {
        if (opening != null) {
            opening.regroup();
        }
    }

    /** Returns the probe request, or null if no probe is in progress. */
    @Nullable
    RequestInFlight question() {
        return opening == null ? null : opening.inFlight;
    }

    boolean asksFor(ReplyLeaf leaf) {
        return opening != null && opening.concerns(leaf);
    }

    void onReply(Signed<ReplyRoot> root, Reply.Item item, Effects out) {
        if (opening != null) {
            opening.offer(root, item).ifPresent(leaf -> onAnswer(leaf.outcome(), leaf.timeMillis(), out));
        }
    }

    boolean asksFor(Refusal refusal) {
        return opening != null && refusal.number() == SessionOpening.NUMBER;
    }

    void onRefusal(int from, Refusal refusal, Effects out) {
        if (opening != null && refusal.reason() == Refusal.Reason.SESSION_EXPIRED && opening.isRefusedBy(from)) {
            onAnswer(Outcome.SESSION_EXPIRED, 0, out);
        }
    }

    /** Handles the probe's outcome. A rejection ends the session and selects a better time for the next one. */
    private void onAnswer(Outcome outcome, long atMillis, Effects out) {
        closeOpening(out);
        reached(atMillis);
        if (!endsWith(outcome, atMillis)) {
            clockFits = time.found();
        }
    }

    private void closeOpening(Effects out) {
        if (opening != null) {
            opening.forget();
            opening = null;
            out.add(new Effect.ForgetRequest(SessionOpening.NUMBER));
        }
    }

    /**
     * Ends the session and returns true if the outcome is a rejection of the session.
     *
     * @param atMillis the agreed time of the outcome, or 0 if unknown
     */
    boolean endsWith(Outcome outcome, long atMillis) {
        if (outcome != Outcome.SESSION_EXPIRED && outcome != Outcome.SESSION_IN_FUTURE) {
            return false;
        }
        if (ends.isEmpty()) {
            ends = Optional.of(outcome);
            clockFits = false;
            nextMillis = time.after(outcome, epoch >>> Input.SessionBegan.RANDOM_BITS, atMillis);
        }
        return true;
    }

    /** Requests the next session once an ending session has drained. Abandoned operations are dropped, not awaited. */
    void endWhenDrained(Outstanding outstanding, Effects out) {
        if (ends.isEmpty() || nextAsked) {
            return;
        }
        outstanding.dropAbandoned(out);
        if (outstanding.isEmpty()) {
            nextAsked = true;
            out.add(new Effect.BeginSession(ends.get(), nextMillis));
        }
    }

    /** Starts the next session. The caller must send its {@link #question}, if there is one. */
    void begin(Input.SessionBegan began, Outstanding outstanding, long tick, long retransmitTicks, Effects out) {
        // The epoch may decrease only after a session that was in the future.
        boolean earlier = ends.equals(Optional.of(Outcome.SESSION_IN_FUTURE)) && began.epoch() < epoch;
        if (!outstanding.isEmpty() || (began.epoch() <= epoch && !earlier)) {
            throw new IllegalArgumentException("session " + began.epoch() + " after " + epoch + " with "
                    + outstanding.size() + " operations outstanding");
        }
        closeOpening(out);
        epoch = began.epoch();
        outstanding.beginSession();
        ends = Optional.empty();
        nextAsked = false;
        if (began.asks() || !clockFits) {
            opening = new SessionOpening(config, replicas, epoch, held, tick, retransmitTicks);
        }
    }
}
