package io.pbft.client.core;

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
 * The protocol of a client: a function of its inputs (TOCS'02, section 2.3.1). NOT thread-safe. The same state and input give
 * the same effects.
 *
 * <h2>Sessions and numbers</h2>
 * A session is named by an epoch that the driver never uses twice for one key; its operations are numbered from 1. At most
 * {@link Config#window} numbers are outstanding. {@code lowest} is the lowest number whose outcome is still of interest; every
 * request carries it, so that replicas forget what lies below. A number is never given to two operations, so an operation is
 * executed once at most, however often its request is sent. If a reconfiguration reduces the window, requests that exceed it
 * are split and sent again under the same numbers.
 *
 * <h2>Requests</h2>
 * Everything that waits is sent as one request: at once while fewer than {@link #FEW_OPERATIONS} are in flight, otherwise as soon
 * as it is more than what is in flight and than {@link #WORTH_OPERATIONS}, or once a whole tick has passed without a request; but
 * not while {@link Config#requestsMax} requests are in flight.
 * So an idle client adds no delay, and a busy one pays one signature for many operations.
 * Operations that wait at the same time may be executed in any order: to keep an order, wait for the first result.
 *
 * <h2>Whom to ask</h2>
 * A request goes to the primary of the {@link ViewBelief}. When its answer is late, or the connection to the primary breaks, the
 * very same signed bytes go to all replicas, which makes the backups watch the primary. Late is four times what answers took of
 * late, within the bounds of {@link Config}, doubling each time. Once answers take as long as the lower of these bounds, one
 * request in {@link #TELL_ALL_EVERY} goes to all at once, so that the backups can tell whether it is the primary that is slow.
 * Where they take less, but some ticks still, one in {@link #SAMPLE_EVERY} does. A request of {@link Config#spreadBytes} or more
 * that would go to the primary is spread to all instead. That has nobody watch the primary, so it counts as sent to it alone.
 *
 * <h2>What is believed</h2>
 * An outcome is believed once f + 1 replicas have signed the same leaf for it, about the very bytes that were submitted. The
 * result's bytes must have the digest in that leaf, whoever sent them. When results were large of late, a request names one
 * replica that sends them in full, in turn; if that one fails, the others are asked, one after the other.
 *
 * <h2>Operations given up</h2>
 * An operation that was given up before it was sent will never be executed. One that was sent stays outstanding, and its request
 * is sent again under the same number, until its outcome is known or somebody else needs its place: then it is dropped and
 * {@code lowest} passes it. It may be executed once all the same.
 *
 * <h2>Memory</h2>
 * For n replicas: {@link Config#queueMax} waiting operations; {@link Config#window} outstanding ones with n leaves and paths
 * each (about 200 + 32 log2(batch) bytes); {@link Config#requestsMax} requests of at most {@link Limits#REQUEST_BYTES_MAX};
 * {@link Config#readsMax} reads with n answers each; n times {@link Config#heldBytesMax} of unproven results; and one proven
 * result for each outstanding operation that is handed out at once.
 */
public final class ClientCore {
    /** While fewer are in flight, none waits for others. */
    static final int FEW_OPERATIONS = 8;

    /**
     * A primary begins no second batch for fewer. They would wait there, and those that come after them would wait here, and miss
     * their batch.
     */
    static final int WORTH_OPERATIONS = 32;

    /** While answers take long, one in so many requests goes to all replicas at once. */
    static final int TELL_ALL_EVERY = 4;

    /** The same while they take this part of that time, and a few ticks at least: replicas notice no shorter delay. */
    static final int SAMPLE_EVERY = 16;

    private static final int SAMPLE_DIVISOR = 16;
    private static final int SAMPLE_TICKS_MIN = 3;

    /** Larger requests are no such samples: to send them to all would cost too much. */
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

    /** Whether this step ends a whole tick without a request: what waits goes then. */
    private boolean overdue;

    private long sentTick;

    private final EnumMap<Ignored, Long> ignored = new EnumMap<>(Ignored.class);

    private long lastTicket = Long.MIN_VALUE;
    private long tick;

    /** Smoothed: eight times the ticks until an answer. */
    private long latencyTicks8;

    private long lateRequests;
    private long slowRequests;
    private long retransmissions;

    /**
     * @param epoch the session's: greater than any that this client's key was used with before. Its upper 44 bits are the
     *     milliseconds since 1970, its lower 20 random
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
     * Where the nonces of reads begin. Replicas answer a client on all of its connections, so processes that share a key must not
     * share nonces: they begin as far apart as their epochs' hashes (the finalizer of SplitMix64).
     */
    static long nonceBefore(long epoch) {
        long mixed = (epoch ^ epoch >>> 30) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
        return (mixed ^ mixed >>> 31) >>> 2;
    }

    /** Takes one input and appends what is to be done. */
    public void step(Input input, Effects out) {
        apply(input, out);
        settle(out);
    }

    /** Takes inputs that came together: operations among them share requests from the first one on. */
    public void step(List<? extends Input> inputs, Effects out) {
        for (Input input : inputs) {
            apply(input, out);
        }
        settle(out);
    }

    /**
     * Whether a reply says something that is not known yet. What is of no interest need not be verified: of the n replies to an
     * operation, f + 1 do.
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

    /** An agreed time that the replicas have reached; 0 where none is known. */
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

    /** Whether it needs its ticks although nothing is outstanding: somebody follows events. */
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

    // ---- what the application asks ----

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
     * A request costs everybody the same signatures whatever is in it. While few operations are in flight, the next
     * ones go at once. Beyond that another request is worth its cost when it carries more than is in flight, or as much
     * as it may. So two halves that follow each other become one.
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
        // Clients whose answers come together take turns.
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

    // ---- what the replicas say ----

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

    /** The signature under the root says whose word this is, not the connection that it came over. */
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

    /** f + 1 replicas agree: the request need not be sent again for this operation's sake. */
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

    /** Hints that nobody signs: what f + 1 replicas say, one correct replica says. */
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
        // The connection with one that has left may end later.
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

    /** A correct replica of the next era knows what was executed in the one before, so nothing is executed again. */
    private void onRegrouped(Input.Regrouped next, Effects out) {
        config = Config.of(config.client(), next.members(), next.era(), next.parameters(), config.spreadBytes());
        replicas.regroup(next.members(), next.era());
        views.regroup(next.members());
        reads.regroup();
        outstanding.regroup(replicas.end(), tick);
        session.regroup();
        followers.regroup(out);
    }

    /** What was sent while the replica was away, or was lost with its connection, is sent to it again. */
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

    /** What only the old primary knows of goes to the new one; what all know of, the backups pass on. */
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
