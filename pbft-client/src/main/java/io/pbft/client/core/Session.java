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
 * The session in which operations are numbered: whether the replicas take it, and when it ends and another one begins. NOT
 * thread-safe.
 *
 * <pre>
 *   asked for -> open    the replicas take it
 *   asked for -> over    they refuse it
 *   open      -> over    an outcome says that they have forgotten it, or that it lies in the future
 *   over      -> asked for, or open    the driver begins another one, once nothing is outstanding
 * </pre>
 *
 * It is asked for only where the clock that its epoch comes from may be wrong: see {@link SessionOpening}.
 */
final class Session {
    private final Config config;
    private final Replicas replicas;
    private final HeldBytes held;
    private final SessionTime time = new SessionTime();
    private long epoch;

    /** While the replicas are asked whether they take the session, no operation is sent in it. */
    private @Nullable SessionOpening opening;

    /** Why it is over, or ending: nothing more is sent in it. */
    private Optional<Outcome> ends = Optional.empty();

    /** Whether the driver was told to begin the next one. */
    private boolean nextAsked;

    /** When the next session may begin, after one that was refused. */
    private long nextMillis;

    /** The latest agreed time that f + 1 replicas have told of; 0 before the first answer. */
    private long agreedMillis;

    /** Whether sessions of this client's clock were taken, and need not be asked for. */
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

    /** Whether operations may be sent in it. */
    boolean isOpen() {
        return ends.isEmpty() && opening == null;
    }

    /** Others are members of the cluster now. */
    void regroup() {
        if (opening != null) {
            opening.regroup();
        }
    }

    /** The request that asks whether the replicas take the session; null where nobody is asked. */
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

    /** The replicas take the session, or refuse it: then another one is to begin, at a better time. */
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
     * Ends the session where an outcome says that the replicas do not take it. Returns whether it says so.
     *
     * @param atMillis the agreed time of the outcome; 0 where it is not known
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

    /** A session that ends waits for the answers to what is outstanding, but not to what was given up. */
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

    /** Begins the next one; its {@link #question}, where there is one, is still to be sent. */
    void begin(Input.SessionBegan began, Outstanding outstanding, long tick, long retransmitTicks, Effects out) {
        // After one that lay in the future an earlier one may begin.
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
