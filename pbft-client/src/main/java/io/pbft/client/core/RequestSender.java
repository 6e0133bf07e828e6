package io.pbft.client.core;

import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.function.Supplier;

/**
 * Routes and retransmits requests. Not thread-safe.
 *
 * <p>A request goes to the primary that {@link ViewEstimator} identifies. If the reply times out or the connection to the
 * primary breaks, the same signed bytes are broadcast, which makes the backups monitor the primary. The timeout is four
 * times the recent latency, within the bounds in {@link ClientCoreConfig}, and doubles with each retransmission.
 *
 * <p>When latency reaches the lower bound, one request in {@link #LATE_BROADCAST_INTERVAL} is broadcast immediately, so that the
 * backups can detect a slow primary. At a lower latency of at least a few ticks, one in {@link #SLOW_BROADCAST_INTERVAL} is
 * broadcast. A request of at least {@link ClientCoreConfig#broadcastBytesMin} is spread to all replicas instead of being
 * sent to the primary. Spreading does not make the backups monitor the primary, so it does not count as a broadcast.
 */
final class RequestSender {
    /** While latency is at least the minimum retransmission timeout, one in this many requests is broadcast. */
    static final int LATE_BROADCAST_INTERVAL = 4;

    /**
     * The broadcast interval while latency is at least 1/{@link #SLOW_TIMEOUT_DIVISOR} of that timeout and at least {@link
     * #SLOW_LATENCY_TICKS_MIN} ticks. Replicas cannot detect shorter delays.
     */
    static final int SLOW_BROADCAST_INTERVAL = 16;

    private static final int SLOW_TIMEOUT_DIVISOR = 16;
    private static final int SLOW_LATENCY_TICKS_MIN = 3;

    /** Larger requests are not sampled, because broadcasting them is too expensive. */
    static final int SLOW_BROADCAST_BYTES_MAX = 64 << 10;

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ViewEstimator viewEstimator;
    private final Session session;
    private final OutstandingOperations outstanding;

    /** The moving average of the reply latency in ticks, scaled by eight. */
    private long scaledMeanLatencyTicks;

    private long lateRequestCount;
    private long slowRequestCount;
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
    }

    long retransmissions() {
        return retransmissions;
    }

    /** Sends a request for the first time. */
    void send(RequestInFlight inFlight, Effects out) {
        Request request = inFlight.request;
        if (replicas.connected[viewEstimator.primary()] && !shouldAlertBackups(request)) {
            out.add(
                    config.get().isLargeRequest(request)
                            ? new Effect.BroadcastLargeRequest(replicas.connectedIds(), request)
                            : new Effect.SendRequest(List.of(viewEstimator.primary()), request));
        } else {
            sendToAll(inFlight, out);
        }
    }

    private boolean shouldAlertBackups(Request request) {
        long latencyTicks = scaledMeanLatencyTicks / 8;
        if (latencyTicks >= config.get().retransmitTicks()) {
            return ++lateRequestCount % LATE_BROADCAST_INTERVAL == 0;
        }
        // Offset by the client ID, so that clients running in lockstep do not all broadcast at the same time.
        return latencyTicks >= Math.max(SLOW_LATENCY_TICKS_MIN, config.get().retransmitTicks() / SLOW_TIMEOUT_DIVISOR)
                && request.operationBytes() <= SLOW_BROADCAST_BYTES_MAX
                && (++slowRequestCount + config.get().client()) % SLOW_BROADCAST_INTERVAL == 0;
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
            long sample = Math.min(tick - inFlight.sentAtTick, config.get().retransmitTicksMax());
            scaledMeanLatencyTicks += sample - scaledMeanLatencyTicks / 8;
        }
    }

    void tick(long tick, Effects out) {
        outstanding.requests().forEach(inFlight -> retransmitWhenDue(inFlight, tick, out));
        RequestInFlight probe = session.probeRequest();
        if (probe != null) {
            retransmitWhenDue(probe, tick, out);
        }
    }

    private void retransmitWhenDue(RequestInFlight inFlight, long tick, Effects out) {
        if (inFlight.retransmitAtTick <= tick && !inFlight.exceedsWindow) {
            backOff(inFlight, tick);
            inFlight.overloadedReplicaBits = 0;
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

    /** Redirects requests that only the old primary received. The backups forward broadcast requests. */
    void onNewPrimary(Effects out) {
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
