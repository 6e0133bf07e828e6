package io.pbft.client.core;

import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Routes and retransmits requests. Not thread-safe.
 *
 * <p>A request goes to the primary that {@link ViewEstimator} identifies. If the reply times out or the connection to the
 * primary breaks, the same signed bytes are broadcast, which makes the backups monitor the primary. The timeout is four
 * times the recent latency, within the bounds in {@link ClientCoreConfig}, and doubles with each retransmission.
 *
 * <p>Backups can time the primary only on requests that they know (rule: slow primary), so the client reveals an overdue
 * request to them. Under overload, every request would be overdue. The client therefore follows an overdue request with a
 * <em>sample</em>, which goes to all replicas immediately, and learns to tolerate the latency of slow samples. The backups time a
 * sample from its start, so a primary cannot delay it for free. The latency of other requests must not raise the tolerance.
 *
 * <p>A request of at least {@link ClientCoreConfig#spreadBytesMin} is spread to all replicas instead of being sent to the
 * primary. Spreading does not make the backups monitor the primary, so it does not count as a broadcast.
 */
final class RequestSender {
    /** While latency is at least the minimum retransmission timeout, one in this many large requests is broadcast. */
    static final int LATE_BROADCAST_INTERVAL = 4;

    /** The maximum size of a small request. */
    static final int SMALL_REQUEST_BYTES_MAX = 64 << 10;

    /** A small request is overdue after the minimum retransmission timeout divided by this value, which is 80 ms by default. */
    static final int OVERDUE_DIVISOR = 6;

    private static final int OVERDUE_TICKS_MIN = 4;

    /** Across distant sites, a request takes this many message delays, each of half a round trip. */
    private static final int DISTANT_MESSAGE_DELAYS = 5;

    /** A slow sample adds its latency divided by this value to the tolerance. Two whole delay budgets thus add 62 ms. */
    private static final double TOLERANCE_DIVISOR = 64;

    /** The time constant of the tolerance's decay, in minimum retransmission timeouts. It is five minutes by default. */
    private static final int TOLERANCE_DECAY_TIMEOUTS = 600;

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ViewEstimator viewEstimator;
    private final Session session;
    private final OutstandingOperations outstanding;
    private final RequestSizer sizer;

    /** The moving average of the reply latency in ticks, scaled by eight. */
    private long scaledMeanLatencyTicks;

    /** The time after sending in which a request is not overdue. */
    private double toleranceTicks;

    private boolean isSampleDue;
    private long lateRequestCount;
    private long retransmissions;

    RequestSender(
            Supplier<ClientCoreConfig> config,
            ReplicaTracker replicas,
            ViewEstimator viewEstimator,
            Session session,
            OutstandingOperations outstanding) {
        this.config = config;
        this.replicas = replicas;
        this.viewEstimator = viewEstimator;
        this.session = session;
        this.outstanding = outstanding;
        this.sizer = new RequestSizer(config);
    }

    long retransmissions() {
        return retransmissions;
    }

    /** Returns whether a tolerance or a request size must decay, even while no request is in flight. */
    boolean needsIdleTicks() {
        return toleranceTicks >= 1 || sizer.isRaised();
    }

    RequestSizer.Size nextRequestSize() {
        return sizer.nextSize(scaledMeanLatencyTicks / 8);
    }

    /** Sends a request for the first time. */
    void send(RequestInFlight inFlight, Effects out) {
        Request request = inFlight.request;
        if (isSampleDue && inFlight.operationBytes <= SMALL_REQUEST_BYTES_MAX) {
            // An earlier request that the backups do not know would extend the sample's deadline.
            outstanding.requests().stream().filter(other -> other != inFlight).forEach(other -> reveal(other, out));
            isSampleDue = false;
            inFlight.isSample = true;
            sendToAll(inFlight, out);
        } else if (replicas.connected[viewEstimator.primary()] && !shouldBroadcastLarge(request)) {
            out.add(
                    config.get().isLargeRequest(request)
                            ? new Effect.SpreadLargeRequest(replicas.connectedIds(), request)
                            : new Effect.SendRequest(List.of(viewEstimator.primary()), request));
        } else {
            sendToAll(inFlight, out);
        }
    }

    private boolean shouldBroadcastLarge(Request request) {
        return request.operationBytes() > SMALL_REQUEST_BYTES_MAX
                && scaledMeanLatencyTicks / 8 >= config.get().retransmitTicks()
                && ++lateRequestCount % LATE_BROADCAST_INTERVAL == 0;
    }

    private void reveal(RequestInFlight inFlight, Effects out) {
        if (inFlight.sentToAll || inFlight.exceedsWindow || inFlight.operationBytes > SMALL_REQUEST_BYTES_MAX) {
            return;
        }
        inFlight.sentToAll = true;
        List<Integer> backups = new ArrayList<>(replicas.connectedIds());
        backups.remove(Integer.valueOf(viewEstimator.primary()));
        out.add(new Effect.SendRequest(backups, inFlight.request));
    }

    private long overdueTicks() {
        ClientCoreConfig current = config.get();
        long localTicks = Math.max(OVERDUE_TICKS_MIN, current.retransmitTicks() / OVERDUE_DIVISOR);
        long distantTicks = (long) DISTANT_MESSAGE_DELAYS * replicas.distanceMillis() / 2 / current.tickMillis();
        return Math.max(localTicks, localTicks / 2 + distantTicks);
    }

    void sendToAll(RequestInFlight inFlight, Effects out) {
        inFlight.sentToAll = true;
        List<Integer> to = replicas.connectedIds();
        if (!to.isEmpty()) {
            out.add(new Effect.SendRequest(to, inFlight.request));
        }
    }

    long retransmitTicks() {
        return Math.min(
                config.get().retransmitTicksMax(),
                Math.max(config.get().retransmitTicks(), scaledMeanLatencyTicks / 2));
    }

    /** Stops retransmitting a request whose outcomes are all agreed, and measures its latency. */
    void closeRequest(RequestInFlight inFlight, long tick, Effects out) {
        if (outstanding.closeRequest(inFlight, out)) {
            long latency = Math.min(tick - inFlight.sentAtTick, config.get().retransmitTicksMax());
            scaledMeanLatencyTicks += latency - scaledMeanLatencyTicks / 8;
            sizer.onCompleted(inFlight);
            // Across distant sites, even the deadline of an idle cluster is longer than the time until a request is
            // overdue.
            if (latency > overdueTicks() && replicas.distanceMillis() == 0) {
                if (inFlight.isSample && 1.5 * latency > toleranceTicks) {
                    toleranceTicks += latency / TOLERANCE_DIVISOR;
                }
                isSampleDue |= latency > toleranceTicks
                        && outstanding.requests().stream().noneMatch(other -> other.isSample);
            }
        }
    }

    void tick(long tick, Effects out) {
        sizer.tick();
        toleranceTicks -=
                toleranceTicks / TOLERANCE_DECAY_TIMEOUTS / config.get().retransmitTicks();
        for (RequestInFlight inFlight : outstanding.requests()) {
            retransmitWhenDue(inFlight, tick, out);
            if (tick - inFlight.queuedAtTick >= overdueTicks() && tick - inFlight.sentAtTick >= toleranceTicks) {
                reveal(inFlight, out);
            }
        }
        RequestInFlight probe = session.probeRequest();
        if (probe != null) {
            retransmitWhenDue(probe, tick, out);
        }
    }

    private void retransmitWhenDue(RequestInFlight inFlight, long tick, Effects out) {
        if (inFlight.retransmitAtTick <= tick && !inFlight.exceedsWindow) {
            retransmissions++;
            if (inFlight.hasLargeResult && inFlight.unagreedCount != inFlight.unagreedAtLastFetch) {
                inFlight.unagreedAtLastFetch = inFlight.unagreedCount;
                inFlight.retransmitAtTick = tick + inFlight.retransmitTicks;
                fetchMissingReplies(inFlight.request, out);
            } else {
                inFlight.unagreedAtLastFetch = -1;
                backOff(inFlight, tick);
                inFlight.overloadedReplicaBits = 0;
                sendToAll(inFlight, out);
            }
        }
    }

    /**
     * Fetches only the replies that are missing (rule: resends make progress). A repeated request would also bring the
     * large results that have already arrived, and these could displace the same replies again. A fetch cannot reveal a
     * rejection, so the request itself follows if the fetches achieve nothing.
     */
    private void fetchMissingReplies(Request request, Effects out) {
        for (int replica : replicas.connectedIds()) {
            for (long number = request.firstNumber(); number <= request.lastNumber(); number++) {
                PendingOperation operation = outstanding.operation(number);
                if (operation != null && !operation.isAgreed() && !operation.hasReplyFrom(replica)) {
                    out.add(new Effect.SendUnsigned(replica, new ReplyFetch(request.epoch(), number)));
                }
            }
        }
    }

    /** Doubles the timeout of a request and restarts it. */
    void backOff(RequestInFlight inFlight, long tick) {
        inFlight.retransmitTicks =
                Math.min(2 * inFlight.retransmitTicks, config.get().retransmitTicksMax());
        inFlight.retransmitAtTick = tick + inFlight.retransmitTicks;
    }

    /** Resends the requests that the replica may have missed while it was disconnected. */
    void onReplicaConnected(int replica, Effects out) {
        for (RequestInFlight inFlight : outstanding.requests()) {
            if (!inFlight.exceedsWindow && (inFlight.sentToAll || replica == viewEstimator.primary())) {
                out.add(new Effect.SendRequest(List.of(replica), inFlight.request));
            }
        }
        RequestInFlight probe = session.probeRequest();
        if (probe != null) {
            out.add(new Effect.SendRequest(List.of(replica), probe.request));
        }
    }

    /** If the replica is the primary, broadcasts the requests that only it received. */
    void onReplicaDisconnected(int replica, Effects out) {
        if (replica == viewEstimator.primary()) {
            for (RequestInFlight inFlight : outstanding.requests()) {
                if (!inFlight.sentToAll) {
                    retransmissions++;
                    sendToAll(inFlight, out);
                }
            }
        }
    }

    /** Redirects requests that only the old primary received. The backups forward spread requests. */
    void onNewPrimary(Effects out) {
        toleranceTicks = 0;
        isSampleDue = false;
        int primary = viewEstimator.primary();
        for (RequestInFlight inFlight : outstanding.requests()) {
            if (!inFlight.sentToAll) {
                retransmissions++;
                if (replicas.connected[primary]) {
                    out.add(new Effect.SendRequest(List.of(primary), inFlight.request));
                } else {
                    sendToAll(inFlight, out);
                }
            }
        }
    }
}
