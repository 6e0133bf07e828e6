package io.pbft.client.core;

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
 * <p>Backups can time the primary only on requests that they know (rule: slow primary). A small request is therefore sent
 * to the backups as soon as it is overdue. The primary could exploit any adaptation, so that delay ignores the recent latency.
 * Larger requests are only sampled. A request of at least {@link ClientCoreConfig#broadcastBytesMin} is spread to all replicas
 * instead of being sent to the primary. Spreading does not make the backups monitor the primary, so it does not count as a
 * broadcast.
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

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ViewEstimator viewEstimator;
    private final Session session;
    private final OutstandingOperations outstanding;

    /** The moving average of the reply latency in ticks, scaled by eight. */
    private long scaledMeanLatencyTicks;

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
    }

    long retransmissions() {
        return retransmissions;
    }

    /** Sends a request for the first time. */
    void send(RequestInFlight inFlight, Effects out) {
        Request request = inFlight.request;
        if (replicas.connected[viewEstimator.primary()] && !shouldSample(request)) {
            out.add(
                    config.get().isLargeRequest(request)
                            ? new Effect.BroadcastLargeRequest(replicas.connectedIds(), request)
                            : new Effect.SendRequest(List.of(viewEstimator.primary()), request));
        } else {
            sendToAll(inFlight, out);
        }
    }

    private boolean shouldSample(Request request) {
        return request.operationBytes() > SMALL_REQUEST_BYTES_MAX
                && scaledMeanLatencyTicks / 8 >= config.get().retransmitTicks()
                && ++lateRequestCount % LATE_BROADCAST_INTERVAL == 0;
    }

    private void alertBackupsIfOverdue(RequestInFlight inFlight, long tick, Effects out) {
        if (inFlight.sentToAll
                || inFlight.exceedsWindow
                || inFlight.operationBytes > SMALL_REQUEST_BYTES_MAX
                || tick - inFlight.queuedAtTick < overdueTicks()) {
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
            long sample = Math.min(tick - inFlight.sentAtTick, config.get().retransmitTicksMax());
            scaledMeanLatencyTicks += sample - scaledMeanLatencyTicks / 8;
        }
    }

    void tick(long tick, Effects out) {
        for (RequestInFlight inFlight : outstanding.requests()) {
            retransmitWhenDue(inFlight, tick, out);
            alertBackupsIfOverdue(inFlight, tick, out);
        }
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
