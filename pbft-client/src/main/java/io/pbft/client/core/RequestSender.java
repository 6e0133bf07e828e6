package io.pbft.client.core;

import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.function.Supplier;

/**
 * Routes and retransmits requests. Not thread-safe.
 *
 * <p>A request goes to the primary that {@link ViewBelief} identifies. If the reply times out or the connection to the
 * primary breaks, the same signed bytes are broadcast, which makes the backups monitor the primary. The timeout is four
 * times the recent latency, within the bounds in {@link Config}, and doubles with each retransmission.
 *
 * <p>When latency reaches the lower bound, one request in {@link #TELL_ALL_EVERY} is broadcast immediately, so that the
 * backups can detect a slow primary. At a lower latency of at least a few ticks, one in {@link #SAMPLE_EVERY} is
 * broadcast. A request of at least {@link Config#spreadBytes} is spread to all replicas instead of being sent to the
 * primary. Spreading does not make the backups monitor the primary, so it does not count as a broadcast.
 */
final class RequestSender {
    /** While latency is at least the minimum retransmission timeout, one in this many requests is broadcast. */
    static final int TELL_ALL_EVERY = 4;

    /**
     * The broadcast interval while latency is at least 1/{@link #SAMPLE_DIVISOR} of that timeout and at least {@link
     * #SAMPLE_TICKS_MIN} ticks. Replicas cannot detect shorter delays.
     */
    static final int SAMPLE_EVERY = 16;

    private static final int SAMPLE_DIVISOR = 16;
    private static final int SAMPLE_TICKS_MIN = 3;

    /** Larger requests are not sampled, because broadcasting them is too expensive. */
    static final int SAMPLE_BYTES_MAX = 64 << 10;

    private final Supplier<Config> config;
    private final Replicas replicas;
    private final ViewBelief views;
    private final Session session;
    private final Outstanding outstanding;

    /** The moving average of the reply latency in ticks, scaled by eight. */
    private long latencyTicks8;

    private long lateRequests;
    private long slowRequests;
    private long retransmissions;

    RequestSender(
            Supplier<Config> config, Replicas replicas, ViewBelief views, Session session, Outstanding outstanding) {
        this.config = config;
        this.replicas = replicas;
        this.views = views;
        this.session = session;
        this.outstanding = outstanding;
    }

    long retransmissions() {
        return retransmissions;
    }

    /** Sends a request for the first time. */
    void send(RequestInFlight inFlight, Effects out) {
        Request request = inFlight.request;
        if (replicas.up[views.primary()] && !tellsAll(request)) {
            out.add(
                    config.get().spreads(request)
                            ? new Effect.SpreadRequest(replicas.allUp(), request)
                            : new Effect.SendRequest(List.of(views.primary()), request));
        } else {
            sendToAll(inFlight, out);
        }
    }

    private boolean tellsAll(Request request) {
        long latencyTicks = latencyTicks8 / 8;
        if (latencyTicks >= config.get().retransmitTicks()) {
            return ++lateRequests % TELL_ALL_EVERY == 0;
        }
        // Offset by the client ID, so that clients running in lockstep do not all broadcast at the same time.
        return latencyTicks >= Math.max(SAMPLE_TICKS_MIN, config.get().retransmitTicks() / SAMPLE_DIVISOR)
                && request.operationBytes() <= SAMPLE_BYTES_MAX
                && (++slowRequests + config.get().client()) % SAMPLE_EVERY == 0;
    }

    void sendToAll(RequestInFlight inFlight, Effects out) {
        inFlight.broadcast = true;
        List<Integer> to = replicas.allUp();
        if (!to.isEmpty()) {
            out.add(new Effect.SendRequest(to, inFlight.request));
        }
    }

    long retransmitTicks() {
        return Math.min(config.get().retransmitTicksMax(), Math.max(config.get().retransmitTicks(), latencyTicks8 / 2));
    }

    /** Stops retransmitting a request whose outcomes are all agreed, and measures its latency. */
    void closeRequest(RequestInFlight inFlight, long tick, Effects out) {
        if (outstanding.close(inFlight, out)) {
            long sample = Math.min(tick - inFlight.sentAtTick, config.get().retransmitTicksMax());
            latencyTicks8 += sample - latencyTicks8 / 8;
        }
    }

    void tick(long tick, Effects out) {
        outstanding.requests().forEach(inFlight -> retransmitWhenDue(inFlight, tick, out));
        RequestInFlight question = session.question();
        if (question != null) {
            retransmitWhenDue(question, tick, out);
        }
    }

    private void retransmitWhenDue(RequestInFlight inFlight, long tick, Effects out) {
        if (inFlight.retransmitAtTick <= tick && !inFlight.oversized) {
            backOff(inFlight, tick);
            inFlight.overloaded = 0;
            retransmissions++;
            sendToAll(inFlight, out);
        }
    }

    /** Doubles the timeout of a request and restarts it. */
    void backOff(RequestInFlight inFlight, long tick) {
        inFlight.retransmitTicks =
                Math.min(2 * inFlight.retransmitTicks, config.get().retransmitTicksMax());
        inFlight.retransmitAtTick = tick + inFlight.retransmitTicks;
    }

    /** Resends the requests that the replica may have missed while it was disconnected. */
    void onUp(int replica, Effects out) {
        for (RequestInFlight inFlight : outstanding.requests()) {
            if (!inFlight.oversized && (inFlight.broadcast || replica == views.primary())) {
                out.add(new Effect.SendRequest(List.of(replica), inFlight.request));
            }
        }
        RequestInFlight question = session.question();
        if (question != null) {
            out.add(new Effect.SendRequest(List.of(replica), question.request));
        }
    }

    /** If the replica is the primary, broadcasts the requests that only it received. */
    void onDown(int replica, Effects out) {
        if (replica == views.primary()) {
            for (RequestInFlight inFlight : outstanding.requests()) {
                if (!inFlight.broadcast) {
                    retransmissions++;
                    sendToAll(inFlight, out);
                }
            }
        }
    }

    /** Redirects requests that only the old primary received. The backups forward broadcast requests. */
    void onNewPrimary(Effects out) {
        int primary = views.primary();
        for (RequestInFlight inFlight : outstanding.requests()) {
            if (!inFlight.broadcast) {
                retransmissions++;
                if (replicas.up[primary]) {
                    out.add(new Effect.SendRequest(List.of(primary), inFlight.request));
                } else {
                    sendToAll(inFlight, out);
                }
            }
        }
    }
}
