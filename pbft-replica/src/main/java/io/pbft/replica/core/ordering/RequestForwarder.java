package io.pbft.replica.core.ordering;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Notice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.monitor.PrimaryPace;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * How backups tell the primary of requests that wait, so that whoever sends to a few replicas only is served (TOCS'02, section
 * 2.3.1). NOT thread-safe.
 *
 * <p>Clients turn to all replicas when answers are late, and answers are late when the primary's link is full. So of a large
 * request the primary gets a {@link Notice}, and asks for what it lacks (rule: slow links). That takes a round trip more. So that
 * no timer ends for it, a request that nothing waits before goes whole: its execution starts the timer anew.
 */
public final class RequestForwarder {
    /** For this part of the request timeout the client's own copy may still be on its way to the primary. */
    public static final int NOTICE_DIVISOR = 8;

    private final ReplicaState state;
    private final PrimaryPace pace;

    private record Due(Notice notice, long tick) {}

    private final Deque<Due> due = new ArrayDeque<>();

    /** When large requests were sent, within the last half of a request timeout. */
    private final TreeMap<Digest, Long> sent = new TreeMap<>();

    /** When notices were sent, within the last request timeout. Each lets the primary ask once. */
    private final TreeMap<Digest, Long> noticed = new TreeMap<>();

    public RequestForwarder(ReplicaState state, PrimaryPace pace) {
        this.state = state;
        this.pace = pace;
    }

    private boolean isBackup() {
        return state.normal() && !state.isPrimary();
    }

    /** Its client has brought it just now. */
    void taken(Signed<Request> request, Effects out) {
        if (!isBackup()) {
            return;
        }
        if (state.queue.size() == 1 || !isLarge(request)) {
            send(request, out);
        } else {
            long ticks = state.ticks(state.parameters.requestTimeoutMillis() / NOTICE_DIVISOR);
            due.add(new Due(Notice.of(request.statement()), state.tick + ticks));
        }
    }

    /** A view has begun: perhaps only the old primary knew what waits here. */
    public void handOver(Effects out) {
        sent.clear();
        if (isBackup()) {
            tell(state.queue.unproposed(), 1, out);
        }
    }

    /** These have waited for {@code ticks} or longer. Where nothing at all has happened meanwhile, the first one goes whole. */
    public void again(List<Signed<Request>> requests, long ticks, Effects out) {
        if (isBackup()) {
            boolean isQuiet = sent.isEmpty() && noticed.isEmpty() && state.tick - state.progressTick >= ticks;
            tell(requests, isQuiet ? 1 : 0, out);
        }
    }

    private void tell(List<Signed<Request>> requests, int whole, Effects out) {
        requests.stream().limit(whole).forEach(request -> send(request, out));
        requests.stream().skip(whole).forEach(request -> tell(request, out));
    }

    public void tick(Effects out) {
        long timeoutTicks = state.ticks(state.parameters.requestTimeoutMillis());
        sent.values().removeIf(tick -> state.tick - tick >= timeoutTicks / 2);
        noticed.values().removeIf(tick -> state.tick - tick >= timeoutTicks);
        while (!due.isEmpty() && due.element().tick() <= state.tick) {
            Signed<Request> request = unproposed(due.remove().notice());
            if (request != null && isBackup()) {
                tell(request, out);
            }
        }
    }

    public void onNotice(int from, Notice notice, Effects out) {
        if (notice.wanted()) {
            onWanted(from, notice, out);
        } else if (state.queue.at(notice) == null && !state.clients.settled(notice)) {
            // Also before its view has begun here: it will lead that view with what it has.
            out.add(new Effect.Send(ReplicaState.to(from), notice.asWanted()));
        }
    }

    private void onWanted(int from, Notice notice, Effects out) {
        Signed<Request> request = unproposed(notice);
        if (request == null
                || !isBackup()
                || from != state.primary()
                || sent.containsKey(request.statement().digest())
                || noticed.remove(request.statement().digest()) == null) {
            state.ignore("NOTICE that asks in vain");
            return;
        }
        send(request, out);
    }

    private @Nullable Signed<Request> unproposed(Notice notice) {
        Signed<Request> request = state.queue.at(notice);
        return request != null && state.queue.stage(request.statement()) == RequestQueue.Stage.UNPROPOSED
                ? request
                : null;
    }

    private void tell(Signed<Request> request, Effects out) {
        if (isLarge(request)) {
            noticed.put(request.statement().digest(), state.tick);
            pace.told(request.statement());
            out.add(new Effect.Send(ReplicaState.to(state.primary()), Notice.of(request.statement())));
        } else {
            send(request, out);
        }
    }

    private void send(Signed<Request> request, Effects out) {
        if (isLarge(request)) {
            sent.put(request.statement().digest(), state.tick);
        }
        pace.told(request.statement());
        out.add(new Effect.Send(ReplicaState.to(state.primary()), request));
    }

    private boolean isLarge(Signed<Request> request) {
        return state.isLarge(request.statement().operationBytes()) && state.isPastVersion1();
    }
}
