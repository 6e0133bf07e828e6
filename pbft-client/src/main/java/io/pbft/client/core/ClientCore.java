package io.pbft.client.core;

import io.pbft.client.core.events.Followers;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Optional;

/**
 * The client protocol as a deterministic state machine (TOCS'02, section 2.3.1). The same state and input always
 * produce the same effects. Not thread-safe.
 *
 * <h2>Sessions and operation numbers</h2>
 *
 * A session is identified by an epoch, which the driver never reuses for a key. Its operations are numbered from 1, and
 * at most {@link Config#window} numbers are outstanding. Every request carries {@code lowest}, the lowest number whose
 * outcome the client still needs, so that replicas can discard earlier results. Numbers are never reused, so an
 * operation is executed at most once however often it is retransmitted. If a reconfiguration reduces the window,
 * requests that exceed it are split and sent again under the same numbers.
 *
 * <h2>Batching</h2>
 *
 * All queued operations are sent as one request. The request is sent immediately if fewer than {@link #FEW_OPERATIONS}
 * are in flight. Otherwise it is sent when the queue exceeds both the number in flight and {@link #WORTH_OPERATIONS},
 * or after a whole tick without a request. At most {@link Config#requestsMax} requests are in flight. An idle client
 * therefore adds no delay, and a busy client signs many operations at a time. Concurrent operations may be executed in
 * any order.
 *
 * <h2>Routing and retransmission</h2>
 *
 * A request goes to the primary that {@link ViewBelief} identifies. If the reply times out or the connection to the
 * primary breaks, the same signed bytes are broadcast, which makes the backups monitor the primary. The timeout is four
 * times the recent latency, within the bounds in {@link Config}, and doubles with each retransmission.
 *
 * <p>When latency reaches the lower bound, one request in {@link #TELL_ALL_EVERY} is broadcast immediately, so that the
 * backups can detect a slow primary. At a lower latency of at least a few ticks, one in {@link #SAMPLE_EVERY} is
 * broadcast. A request of at least {@link Config#spreadBytes} is spread to all replicas instead of being sent to the
 * primary. Spreading does not make the backups monitor the primary, so it does not count as a broadcast.
 *
 * <h2>Accepting results</h2>
 *
 * The client accepts an outcome once f + 1 replicas have signed the same leaf for the exact bytes that it submitted.
 * The result may come from any replica, but must match the digest in that leaf. If recent results were large, each
 * request designates one replica, in rotation, to send full results. If that replica fails to do so, the client fetches
 * them from the other replicas one at a time.
 *
 * <h2>Abandoned operations</h2>
 *
 * An operation that is abandoned before it is sent will never be executed. After it is sent, it remains outstanding and
 * is retransmitted under the same number until its outcome is known or a new operation needs its slot. In that case it
 * is dropped and {@code lowest} advances past it, but it may still be executed once.
 *
 * <h2>Memory bounds</h2>
 *
 * With n replicas, the core stores at most:
 *
 * <ul>
 * <li>{@link Config#queueMax} queued operations
 * <li>{@link Config#window} outstanding operations, with n leaves and paths each (about 200 + 32 log2(batch) bytes)
 * <li>{@link Config#requestsMax} requests of at most {@link Limits#REQUEST_BYTES_MAX}
 * <li>{@link Config#readsMax} reads with n replies each
 * <li>n times {@link Config#heldBytesMax} of unproven results
 * <li>one proven result per outstanding operation, which is delivered immediately
 * </ul>
 */
public final class ClientCore {
    /** While fewer operations are in flight, new ones are sent without batching delay. */
    static final int FEW_OPERATIONS = 8;

    /**
     * The primary does not start a second batch for fewer operations. A smaller request would wait at the primary,
     * while later operations would wait at the client and miss their batch.
     */
    static final int WORTH_OPERATIONS = 32;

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

    /** Replaced when the cluster's parameters change. */
    private Config config;

    private final ViewBelief views;
    private final HeldBytes held;
    private final Replicas replicas;
    private final Reads reads;
    private final Followers followers;
    private final Session session;
    private final ResultFetches resultFetches;
    private final Outstanding outstanding;
    private final OperationQueue queue = new OperationQueue();

    /** Whether this step ends a whole tick without a request, in which case the queue is flushed. */
    private boolean overdue;

    private long sentTick;

    private final EnumMap<Ignored, Long> ignored = new EnumMap<>(Ignored.class);

    private long lastTicket = Long.MIN_VALUE;
    private long tick;

    /** The moving average of the reply latency in ticks, scaled by eight. */
    private long latencyTicks8;

    private long lateRequests;
    private long slowRequests;
    private long retransmissions;

    /**
     * @param epoch the session's epoch, which must exceed every epoch used with this key before. The upper 44 bits are
     *     a Unix timestamp in milliseconds, and the lower 20 bits are random
     */
    public ClientCore(Config config, long epoch) {
        this.config = config;
        this.views = new ViewBelief(config.members());
        this.held = new HeldBytes(Limits.REPLICAS_MAX, config.heldBytesMax());
        this.replicas = new Replicas(
                config, (int) Math.floorMod(epoch, (long) config.members().end()));
        this.session = new Session(config, replicas, held, epoch);
        this.resultFetches = new ResultFetches(this::config, replicas);
        this.outstanding = new Outstanding(this::config, resultFetches);
        this.reads = new Reads(
                this::config,
                nonceBefore(epoch),
                replicas,
                held,
                (ticket, operation) -> queue.add(new OperationQueue.Waiting(ticket, operation, true)));
        this.followers = new Followers(this::config, replicas, nonceBefore(~epoch));
    }

    private Config config() {
        return config;
    }

    /**
     * Derives the initial nonce by hashing the epoch with the SplitMix64 finalizer. Replicas reply on all connections
     * of a client, so processes that share a key must use different nonces.
     */
    static long nonceBefore(long epoch) {
        long mixed = (epoch ^ epoch >>> 30) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
        return (mixed ^ mixed >>> 31) >>> 2;
    }

    /** Processes one input and appends the resulting effects. */
    public void step(Input input, Effects out) {
        apply(input, out);
        settle(out);
    }

    /** Processes several inputs in one step, so that their operations share requests. */
    public void step(List<? extends Input> inputs, Effects out) {
        for (Input input : inputs) {
            apply(input, out);
        }
        settle(out);
    }

    /**
     * Returns whether a reply contains new information. Other replies need not be verified, because f + 1 of the n
     * replies to an operation are enough.
     */
    public boolean wants(Reply reply) {
        for (Reply.Item item : reply.items()) {
            ReplyLeaf leaf = item.leaf();
            PendingOperation operation = leaf.epoch() == session.epoch() ? outstanding.operation(leaf.number()) : null;
            if (session.asksFor(leaf)
                    || (operation != null
                            && (!operation.agreed() || item.result().isPresent()))) {
                return true;
            }
        }
        return false;
    }

    /** Returns an agreed time that the replicas are known to have reached, or 0 if none is known. */
    public long agreedMillis() {
        return session.agreedMillis();
    }

    private void settle(Effects out) {
        session.endWhenDrained(outstanding, out);
        RequestInFlight part = outstanding.split(tick, out);
        if (part != null) {
            sendToAll(part, out);
        }
        sendWhatWaits(out);
        overdue = false;
        checkInvariants();
    }

    private void apply(Input input, Effects out) {
        if (input instanceof Input.Submit submit) {
            if (accept(submit.ticket(), submit.operation(), out)) {
                queue.add(new OperationQueue.Waiting(submit.ticket(), submit.operation(), false));
            }
        } else if (input instanceof Input.Read read) {
            if (accept(read.ticket(), read.operation(), out)) {
                reads.submit(read.ticket(), read.operation(), read.upToDate());
            }
        } else if (input instanceof Input.Received received) {
            onMessage(received.message(), out);
        } else if (input instanceof Input.Tick) {
            onTick(out);
        } else if (input instanceof Input.Abandon abandon) {
            onAbandon(abandon.ticket(), out);
        } else if (input instanceof Input.Connection connection) {
            onConnection(connection.replica(), connection.up(), out);
        } else if (input instanceof Input.SessionBegan began) {
            onSessionBegan(began, out);
        } else if (input instanceof Input.Regrouped next) {
            onRegrouped(next, out);
        } else if (input instanceof Input.KeyRejected rejected) {
            replicas.setRejectsKey(rejected.replica(), true);
        } else if (input instanceof Input.ForFollower follower) {
            followers.apply(follower, out);
        }
    }

    /** Returns whether there are event subscriptions, which need ticks even if no operation is outstanding. */
    public boolean follows() {
        return !followers.isEmpty();
    }

    /** Whether a quorum of replicas rejected this client's key at the last attempt to connect. */
    public boolean isKeyRejected() {
        return replicas.quorumRejectsKey();
    }

    public ClientReport report() {
        return new ClientReport(
                session.epoch(),
                views.view(),
                outstanding.lowest(),
                outstanding.next(),
                queue.size() + reads.queued(),
                outstanding.size(),
                outstanding.requests().size(),
                reads.inFlight(),
                held.total(),
                retransmissions,
                resultFetches.sent(),
                reads.fallbacks(),
                Collections.unmodifiableMap(new EnumMap<>(ignored)));
    }

    // ---- application calls ----

    private boolean accept(long ticket, Bytes operation, Effects out) {
        if (ticket <= lastTicket) {
            throw new IllegalArgumentException("ticket " + ticket + " after " + lastTicket);
        }
        if (operation.size() > Limits.OPERATION_BYTES_MAX) {
            throw new IllegalArgumentException("an operation of " + operation.size() + " bytes; at most "
                    + Limits.OPERATION_BYTES_MAX + " are allowed");
        }
        lastTicket = ticket;
        if (queue.size() + reads.queued() >= config.queueMax()) {
            out.add(new Effect.Fail(ticket, Failure.OVERLOADED));
            return false;
        }
        return true;
    }

    private void onAbandon(long ticket, Effects out) {
        OperationQueue.Waiting waiting = queue.remove(ticket);
        if (waiting != null) {
            out.add(new Effect.Fail(ticket, waiting.read() ? Failure.READ_UNANSWERED : Failure.NOT_SENT));
            return;
        }
        if (reads.abandon(ticket)) {
            out.add(new Effect.Fail(ticket, Failure.READ_UNANSWERED));
            return;
        }
        PendingOperation operation = outstanding.ofTicket(ticket);
        if (operation == null || operation.abandoned()) {
            return;
        }
        operation.abandon();
        if (!operation.agreed()) {
            operation.inFlight.awaited--;
        }
        out.add(new Effect.Fail(ticket, operation.read ? Failure.READ_UNANSWERED : Failure.UNKNOWN));
    }

    // ---- sending ----

    private void sendWhatWaits(Effects out) {
        if (!replicas.anyUp()) {
            return;
        }
        reads.sendWhatWaits(tick, out);
        while (!queue.isEmpty() && session.isOpen() && (overdue || isWorthARequest()) && outstanding.makeRoom(out)) {
            sendRequest(out);
        }
    }

    /**
     * Decides whether to send the queue now. Every request costs the same signature work regardless of its size. With
     * few operations in flight, the queue is sent immediately. Otherwise the request must be full or carry more
     * operations than are in flight, so that two alternating groups of operations merge into one.
     */
    private boolean isWorthARequest() {
        int inFlight = outstanding.awaited();
        return inFlight < FEW_OPERATIONS
                || queue.size() > Math.min(Math.max(inFlight, WORTH_OPERATIONS), Limits.REQUEST_OPERATIONS_MAX - 1)
                || queue.bytes() >= Limits.REQUEST_BYTES_MAX;
    }

    private void sendRequest(Effects out) {
        List<OperationQueue.Waiting> taken =
                queue.take((int) Math.min(Limits.REQUEST_OPERATIONS_MAX, outstanding.room()));
        List<Bytes> operations = new ArrayList<>(taken.size());
        for (OperationQueue.Waiting waiting : taken) {
            operations.add(waiting.operation());
        }
        Request request = new Request(
                config.client(),
                session.epoch(),
                outstanding.lowest(),
                outstanding.next(),
                replicas.nextReplier(),
                operations);
        RequestInFlight inFlight = new RequestInFlight(request, tick, retransmitTicks());
        inFlight.era = replicas.era();
        outstanding.add(inFlight);
        sentTick = tick;
        for (OperationQueue.Waiting waiting : taken) {
            outstanding.add(new PendingOperation(
                    outstanding.next(),
                    waiting.ticket(),
                    waiting.read(),
                    inFlight,
                    Digest.of(waiting.operation()),
                    replicas.end(),
                    held));
        }
        if (replicas.up[views.primary()] && !tellsAll(request)) {
            out.add(
                    config.spreads(request)
                            ? new Effect.SpreadRequest(replicas.allUp(), request)
                            : new Effect.SendRequest(List.of(views.primary()), request));
        } else {
            sendToAll(inFlight, out);
        }
    }

    private boolean tellsAll(Request request) {
        long latencyTicks = latencyTicks8 / 8;
        if (latencyTicks >= config.retransmitTicks()) {
            return ++lateRequests % TELL_ALL_EVERY == 0;
        }
        // Offset by the client ID, so that clients running in lockstep do not all broadcast at the same time.
        return latencyTicks >= Math.max(SAMPLE_TICKS_MIN, config.retransmitTicks() / SAMPLE_DIVISOR)
                && request.operationBytes() <= SAMPLE_BYTES_MAX
                && (++slowRequests + config.client()) % SAMPLE_EVERY == 0;
    }

    private void sendToAll(RequestInFlight inFlight, Effects out) {
        inFlight.broadcast = true;
        List<Integer> to = replicas.allUp();
        if (!to.isEmpty()) {
            out.add(new Effect.SendRequest(to, inFlight.request));
        }
    }

    private long retransmitTicks() {
        return Math.min(config.retransmitTicksMax(), Math.max(config.retransmitTicks(), latencyTicks8 / 2));
    }

    // ---- replica messages ----

    private void onMessage(Verified<?> message, Effects out) {
        NodeId from = message.from();
        if (!from.isReplica() || !replicas.members().has(from.index())) {
            ignore(Ignored.NOT_A_REPLICA);
            return;
        }
        switch (message.type()) {
            case REPLY -> onReply(message.message(Reply.class), out);
            case READ_REPLY ->
                reads.onReply(from.index(), message.message(ReadReply.class), out)
                        .ifPresent(this::ignore);
            case REFUSAL -> onRefusal(from.index(), message.message(Refusal.class), out);
            case EVENTS ->
                followers
                        .onEvents(from.index(), message.message(Events.class), out)
                        .ifPresent(this::ignore);
            case REQUEST,
                    PRE_PREPARE,
                    PREPARE,
                    COMMIT,
                    CHECKPOINT,
                    VIEW_CHANGE,
                    NEW_VIEW,
                    REPLY_ROOT,
                    PROPOSAL,
                    REPLY_FETCH,
                    READ_REQUEST,
                    STATUS,
                    DECISION,
                    STABLE_PROOF,
                    BATCH_FETCH,
                    BATCH_BODY,
                    SPREAD,
                    HELD,
                    OUTLINE,
                    NOTICE,
                    STATE_FETCH,
                    STATE_NODES,
                    LINK,
                    FOLLOW -> ignore(Ignored.WRONG_TYPE);
        }
    }

    /** Attributes the reply to the replica that signed the root, regardless of the connection that delivered it. */
    private void onReply(Reply reply, Effects out) {
        Signed<ReplyRoot> root = reply.root();
        boolean viewChanged =
                views.learn(root.statement().replica(), root.statement().view());
        for (Reply.Item item : reply.items()) {
            onLeaf(root, item, out);
        }
        if (viewChanged) {
            onNewPrimary(out);
        }
    }

    private void onLeaf(Signed<ReplyRoot> root, Reply.Item item, Effects out) {
        ReplyLeaf leaf = item.leaf();
        if (leaf.client() != config.client()) {
            ignore(Ignored.WRONG_CLIENT);
            return;
        }
        if (leaf.epoch() != session.epoch()) {
            ignore(Ignored.WRONG_SESSION);
            return;
        }
        if (session.asksFor(leaf)) {
            session.onReply(root, item, out);
            return;
        }
        PendingOperation operation = outstanding.operation(leaf.number());
        if (operation == null) {
            ignore(outstanding.unknown(leaf.number()));
            return;
        }
        if (leaf.outcome() == Outcome.OUT_OF_WINDOW && Era.of(root.statement().view()) > operation.inFlight.era) {
            // This rejection is not final. Once the client knows the new window, it splits the request.
            ignore(Ignored.WINDOW_REDUCED);
            return;
        }
        operation.offer(root, item).ifPresent(this::ignore);
        if (operation.agree(replicas.quorum())) {
            onAgreed(operation, out);
        }
        Optional<AgreedReply> answer = operation.answer(replicas.quorum());
        if (answer.isPresent()) {
            complete(operation, answer.get(), out);
        } else if (operation.agreed()) {
            resultFetches.fetchWhenDue(operation, tick, out);
        }
    }

    /** Handles agreement by f + 1 replicas, after which this operation no longer needs retransmission. */
    private void onAgreed(PendingOperation operation, Effects out) {
        RequestInFlight inFlight = operation.inFlight;
        inFlight.open--;
        if (!operation.abandoned()) {
            inFlight.awaited--;
        }
        if (inFlight.open == 0) {
            closeRequest(inFlight, out);
        }
        resultFetches.add(operation, tick);
    }

    private void complete(PendingOperation operation, AgreedReply answer, Effects out) {
        outstanding.forget(operation);
        session.reached(answer.leaf().timeMillis());
        replicas.answered(answer.result().size());
        session.endsWith(answer.leaf().outcome(), answer.leaf().timeMillis());
        if (!operation.read || !operation.abandoned()) {
            out.add(new Effect.Complete(operation.ticket, answer));
        }
    }

    private void closeRequest(RequestInFlight inFlight, Effects out) {
        if (outstanding.close(inFlight, out)) {
            long sample = Math.min(tick - inFlight.sentAtTick, config.retransmitTicksMax());
            latencyTicks8 += sample - latencyTicks8 / 8;
        }
    }

    /** Handles an unsigned hint. The client acts only on f + 1 matching hints, since one of those is correct. */
    private void onRefusal(int from, Refusal refusal, Effects out) {
        if (refusal.epoch() != session.epoch()) {
            ignore(Ignored.WRONG_SESSION);
            return;
        }
        if (session.asksFor(refusal)) {
            session.onRefusal(from, refusal, out);
            return;
        }
        RequestInFlight inFlight = outstanding.request(refusal.number());
        if (inFlight == null) {
            ignore(outstanding.unknown(refusal.number()));
            return;
        }
        switch (refusal.reason()) {
            case OVERLOADED -> {
                inFlight.overloaded |= 1 << from;
                if (Integer.bitCount(inFlight.overloaded) == replicas.quorum().weak()) {
                    inFlight.retransmitTicks = Math.min(2 * inFlight.retransmitTicks, config.retransmitTicksMax());
                    inFlight.retransmitAtTick = tick + inFlight.retransmitTicks;
                }
            }
            case SESSION_EXPIRED -> {
                inFlight.expired |= 1 << from;
                if (Integer.bitCount(inFlight.expired) >= replicas.quorum().weak()) {
                    session.endsWith(Outcome.SESSION_EXPIRED, 0);
                    outstanding.failAll(out);
                }
            }
        }
    }

    // ---- time and connections ----

    private void onTick(Effects out) {
        tick++;
        overdue = tick - sentTick > 1;
        outstanding.requests().forEach(inFlight -> retransmitWhenDue(inFlight, out));
        RequestInFlight question = session.question();
        if (question != null) {
            retransmitWhenDue(question, out);
        }
        resultFetches.tick(tick, out);
        reads.tick(tick);
        followers.tick(tick, out);
    }

    private void retransmitWhenDue(RequestInFlight inFlight, Effects out) {
        if (inFlight.retransmitAtTick <= tick && !inFlight.oversized) {
            inFlight.retransmitTicks = Math.min(2 * inFlight.retransmitTicks, config.retransmitTicksMax());
            inFlight.retransmitAtTick = tick + inFlight.retransmitTicks;
            inFlight.overloaded = 0;
            retransmissions++;
            sendToAll(inFlight, out);
        }
    }

    private void onConnection(int replica, boolean nowUp, Effects out) {
        if (nowUp) {
            replicas.setRejectsKey(replica, false);
        }
        // The connection to a removed replica may close after the reconfiguration.
        if (!replicas.members().has(replica) || replicas.up[replica] == nowUp) {
            return;
        }
        replicas.up[replica] = nowUp;
        if (nowUp) {
            onUp(replica, out);
        } else {
            onDown(replica, out);
        }
    }

    /** Switches to a new era. Its correct replicas know the earlier executions, so no operation is repeated. */
    private void onRegrouped(Input.Regrouped next, Effects out) {
        config = Config.of(config.client(), next.members(), next.era(), next.parameters(), config.spreadBytes());
        replicas.regroup(next.members(), next.era());
        views.regroup(next.members());
        reads.regroup();
        outstanding.regroup(replicas.end(), tick);
        session.regroup();
        followers.regroup(out);
    }

    /** Resends the messages that the replica may have missed while it was disconnected. */
    private void onUp(int replica, Effects out) {
        for (RequestInFlight inFlight : outstanding.requests()) {
            if (!inFlight.oversized && (inFlight.broadcast || replica == views.primary())) {
                out.add(new Effect.SendRequest(List.of(replica), inFlight.request));
            }
        }
        RequestInFlight question = session.question();
        if (question != null) {
            out.add(new Effect.SendRequest(List.of(replica), question.request));
        }
        reads.onUp(replica, out);
        followers.onUp(replica, out);
    }

    private void onDown(int replica, Effects out) {
        if (replica == views.primary()) {
            for (RequestInFlight inFlight : outstanding.requests()) {
                if (!inFlight.broadcast) {
                    retransmissions++;
                    sendToAll(inFlight, out);
                }
            }
        }
        resultFetches.onDown(replica, tick, out);
        reads.onDown();
    }

    /** Redirects requests that only the old primary received. The backups forward those that were broadcast. */
    private void onNewPrimary(Effects out) {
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

    private void onSessionBegan(Input.SessionBegan began, Effects out) {
        session.begin(began, outstanding, tick, retransmitTicks(), out);
        RequestInFlight question = session.question();
        if (question != null) {
            sendToAll(question, out);
        }
    }

    // ---- bookkeeping ----

    private void ignore(Ignored reason) {
        ignored.merge(reason, 1L, Long::sum);
    }

    private void checkInvariants() {
        outstanding.checkInvariants();
        invariant(reads.isWhole(), "a read without its ticket, or too many in flight");
        boolean asks = !outstanding.isEmpty() || reads.inFlight() > 0 || session.question() != null;
        invariant(asks || held.total() == 0, "bytes held for nobody");
    }

    static void invariant(boolean holds, String what) {
        if (!holds) {
            throw new IllegalStateException("the client's own state is wrong: " + what);
        }
    }
}
