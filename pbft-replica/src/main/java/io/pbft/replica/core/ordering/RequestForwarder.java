package io.pbft.replica.core.ordering;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.monitor.SlowPrimaryDetector;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;

/**
 * Forwards queued requests from a backup to the primary, so that a client is served even if it reaches only some
 * replicas (OSDI'99, section 4.1). Not thread-safe.
 *
 * <p>Clients resend to all replicas when replies are late, which happens when the primary's link is saturated. A copy
 * from every backup would add to that load. For a large request, the backup therefore sends only a
 * {@link RequestNotice}, and the primary fetches the request if it lacks it (rule: slow links).
 *
 * <p>A notice delays a request that the primary really lacks, and the backup's request timer could expire in the
 * meantime. A request that arrives at an empty queue, and so starts that timer, is therefore forwarded in full. Its
 * execution restarts the timer, which leaves time to fetch the requests behind it.
 */
public final class RequestForwarder {
    /**
     * A notice is delayed by the request timeout divided by this value, because the client's own copy may still be in
     * transit to the primary.
     */
    public static final int NOTICE_DELAY_DIVISOR = 8;

    private final ReplicaState state;
    private final SlowPrimaryDetector slowPrimary;

    private record DelayedNotice(RequestNotice notice, long dueTick) {}

    private final Deque<DelayedNotice> delayedNotices = new ArrayDeque<>();

    /** When each large request was forwarded in full, for the last half request timeout. */
    private final TreeMap<Digest, Long> forwardedTicks = new TreeMap<>();

    /** When each notice was sent, for the last request timeout. A notice entitles the primary to one fetch. */
    private final TreeMap<Digest, Long> noticeSentTicks = new TreeMap<>();

    public RequestForwarder(ReplicaState state, SlowPrimaryDetector slowPrimary) {
        this.state = state;
        this.slowPrimary = slowPrimary;
    }

    private boolean isBackup() {
        return state.isNormal() && !state.isPrimary();
    }

    /** Forwards or announces a request that just arrived from its client, unless the primary has proposed it. */
    void onClientRequest(Signed<Request> request, Effects out) {
        if (!isBackup()) {
            return;
        }
        if (slowPrimary.isProposed(request.statement())) {
            state.queue.onProposed(request.statement());
            slowPrimary.onForwarded(request.statement());
        } else if (state.queue.size() == 1 || !isLarge(request)) {
            forwardInFull(request, out);
        } else {
            long ticks = state.toTicks(state.parameters.requestTimeoutMillis() / NOTICE_DELAY_DIVISOR);
            delayedNotices.add(new DelayedNotice(RequestNotice.of(request.statement()), state.currentTick() + ticks));
        }
    }

    /** Hands the queued requests to the primary of a new view, because only the old primary may have known them. */
    public void forwardToNewPrimary(Effects out) {
        forwardedTicks.clear();
        if (isBackup()) {
            forwardOrNotify(state.queue.unproposedRequests(), 1, out);
        }
    }

    /**
     * Forwards requests again that have waited at least {@code ticks}. If nothing was executed or announced in the
     * meantime, the first one is sent in full.
     */
    public void forwardAgain(List<Signed<Request>> requests, long ticks, Effects out) {
        if (isBackup()) {
            boolean isQuiet = forwardedTicks.isEmpty()
                    && noticeSentTicks.isEmpty()
                    && state.currentTick() - state.progress.lastProgressTick() >= ticks;
            forwardOrNotify(requests, isQuiet ? 1 : 0, out);
        }
    }

    private void forwardOrNotify(List<Signed<Request>> requests, int whole, Effects out) {
        requests.stream().limit(whole).forEach(request -> forwardInFull(request, out));
        requests.stream().skip(whole).forEach(request -> forwardOrNotify(request, out));
    }

    public void tick(Effects out) {
        long timeoutTicks = state.toTicks(state.parameters.requestTimeoutMillis());
        forwardedTicks.values().removeIf(tick -> state.currentTick() - tick >= timeoutTicks / 2);
        noticeSentTicks.values().removeIf(tick -> state.currentTick() - tick >= timeoutTicks);
        while (!delayedNotices.isEmpty() && delayedNotices.element().dueTick() <= state.currentTick()) {
            Signed<Request> request =
                    state.queue.findUnproposed(delayedNotices.remove().notice());
            if (request != null && isBackup()) {
                forwardOrNotify(request, out);
            }
        }
    }

    public void onNotice(int from, RequestNotice notice, Effects out) {
        Signed<Request> queued = state.queue.find(notice);
        if (notice.isFetch()) {
            onPrimaryFetch(from, notice, out);
        } else if (queued != null) {
            state.queue.offer(queued, from, state.currentTick());
        } else if (!state.clientTable.isSettled(notice)) {
            // Do not require this replica to be the primary yet. A backup sends notices as soon as it enters a view,
            // which can be before the view's primary has entered it.
            out.add(new Effect.Send(ReplicaState.replicaNode(from), notice.asFetch()));
        }
    }

    private void onPrimaryFetch(int from, RequestNotice notice, Effects out) {
        Signed<Request> request = state.queue.findUnproposed(notice);
        if (request == null
                || !isBackup()
                || from != state.primary()
                || forwardedTicks.containsKey(request.statement().digest())
                || noticeSentTicks.remove(request.statement().digest()) == null) {
            state.countIgnored(IgnoreReason.NOTICE_NOT_SERVED);
            return;
        }
        forwardInFull(request, out);
    }

    private void forwardOrNotify(Signed<Request> request, Effects out) {
        if (isLarge(request)) {
            sendNotice(request, out);
        } else {
            forwardInFull(request, out);
        }
    }

    private void sendNotice(Signed<Request> request, Effects out) {
        noticeSentTicks.put(request.statement().digest(), state.currentTick());
        slowPrimary.onForwarded(request.statement());
        out.add(new Effect.Send(ReplicaState.replicaNode(state.primary()), RequestNotice.of(request.statement())));
    }

    private void forwardInFull(Signed<Request> request, Effects out) {
        if (isLarge(request)) {
            forwardedTicks.put(request.statement().digest(), state.currentTick());
        }
        slowPrimary.onForwarded(request.statement());
        out.add(new Effect.Send(ReplicaState.replicaNode(state.primary()), request));
    }

    private boolean isLarge(Signed<Request> request) {
        return state.isLargeMessage(request.statement().operationBytes()) && state.supportsProtocolVersion2();
    }
}
