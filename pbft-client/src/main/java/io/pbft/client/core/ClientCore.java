package io.pbft.client.core;

import io.pbft.client.core.events.Subscriptions;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.SpreadRequest;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.OptionalLong;

/**
 * The client protocol as a deterministic state machine (TOCS'02, section 4.2). The same state and input always
 * produce the same effects. Not thread-safe.
 *
 * <p>This class dispatches the inputs. An operation passes through {@link RequestBatcher}, {@link RequestSender} and
 * {@link ReplyCollector}, while {@link OutstandingOperations} tracks it. {@link UnorderedReads} handles fast reads, and
 * {@link Subscriptions} handles event subscriptions.
 *
 * <h2>Sessions and operation numbers</h2>
 *
 * A session is identified by an epoch, which the driver never reuses for a key. Its operations are numbered from 1, and
 * at most {@link ClientCoreConfig#sessionWindow} numbers are outstanding. Every request carries {@code lowestNumber}, the
 * lowest number whose outcome the client still needs, so that replicas can discard earlier results. Numbers are never
 * reused, so an operation is executed at most once however often it is retransmitted. If a reconfiguration reduces the
 * window, requests that exceed it are split and sent again under the same numbers.
 *
 * <h2>Abandoned operations</h2>
 *
 * An operation that is abandoned before it is sent will never be executed. After it is sent, it remains outstanding and
 * is retransmitted under the same number, and later operations wait for its slot. The core drops it only if its session ends,
 * or if the replicas are reachable for {@link OutstandingOperations#GIVE_UP_MILLIS} without answering it. {@code lowestNumber}
 * then advances past it, but it may still be executed once.
 *
 * <h2>Memory bounds</h2>
 *
 * With n replicas, the core stores at most:
 *
 * <ul>
 * <li>{@link ClientCoreConfig#queueMax} queued operations
 * <li>{@link ClientCoreConfig#sessionWindow} outstanding operations, with n leaves and paths each (about 200 + 32
 *     log2(batch) bytes)
 * <li>requests of {@link ClientCoreConfig#requestsInFlightMax} times {@link Limits#REQUEST_BYTES_MAX} in total
 * <li>{@link ClientCoreConfig#readsInFlightMax} reads with 2n replies each
 * <li>as many certified reads, with {@link CertifiedReads#SIGNATURES_MAX} signatures and paths from each replica
 * <li>n times {@link ClientCoreConfig#bufferedBytesMax} of unproven results
 * <li>one proven result per outstanding operation, which is delivered immediately
 * </ul>
 */
public final class ClientCore {
    /** Replaced when the cluster's parameters change. */
    private ClientCoreConfig config;

    private final ViewEstimator viewEstimator;
    private final ResultBufferBudget resultBuffers;
    private final ReplicaTracker replicas;
    private final UnorderedReads reads;
    private final CertifiedReads certifiedReads;
    private final Subscriptions subscriptions;
    private final Session session;
    private final ResultFetches resultFetches;
    private final OutstandingOperations outstanding;
    private final OperationQueue queue = new OperationQueue();
    private final RequestSender sender;
    private final RequestBatcher batcher;
    private final ReplyCollector replyCollector;

    private final EnumMap<Ignored, Long> ignoredCounts = new EnumMap<>(Ignored.class);

    private long lastTicket = Long.MIN_VALUE;
    private long tick;

    /**
     * @param epoch the session's epoch, which must exceed every epoch used with this key before. The upper 44 bits are
     *     a Unix timestamp in milliseconds, and the lower 20 bits are random
     */
    public ClientCore(ClientCoreConfig config, long epoch) {
        this(config, epoch, 1);
    }

    /** @param firstNumber the first operation number of each session, which can {@linkplain LogBinding name a log} */
    public ClientCore(ClientCoreConfig config, long epoch, long firstNumber) {
        this.config = config;
        this.viewEstimator = new ViewEstimator(config.members());
        this.resultBuffers = new ResultBufferBudget(Limits.REPLICAS_MAX, () -> config().bufferedBytesMax());
        this.replicas = new ReplicaTracker(
                config, (int) Math.floorMod(epoch, (long) config.members().idLimit()));
        this.session = new Session(config, replicas, resultBuffers, epoch);
        this.resultFetches = new ResultFetches(this::config, replicas);
        this.outstanding = new OutstandingOperations(this::config, resultFetches, firstNumber);
        this.sender = new RequestSender(this::config, replicas, viewEstimator, session, outstanding);
        this.batcher = new RequestBatcher(this::config, replicas, session, queue, outstanding, resultBuffers, sender);
        this.replyCollector = new ReplyCollector(
                this::config, replicas, viewEstimator, session, outstanding, resultFetches, sender, this::countIgnored);
        this.reads = new UnorderedReads(
                this::config,
                initialNonce(epoch),
                replicas,
                resultBuffers,
                (ticket, operation) -> queue.add(
                        new OperationQueue.QueuedOperation(ticket, operation, PendingOperation.Kind.FALLBACK_READ)));
        this.certifiedReads = new CertifiedReads(this::config, replicas);
        this.subscriptions = new Subscriptions(this::config, replicas, initialNonce(~epoch));
    }

    public ClientCoreConfig config() {
        return config;
    }

    /**
     * Derives the initial nonce by hashing the epoch with the SplitMix64 finalizer. Replicas reply on all connections
     * of a client, so processes that share a key must use different nonces.
     */
    static long initialNonce(long epoch) {
        long mixed = (epoch ^ epoch >>> 30) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
        return (mixed ^ mixed >>> 31) >>> 2;
    }

    /** Processes one input and appends the resulting effects. */
    public void step(Input input, Effects out) {
        dispatchInput(input, out);
        finishStep(out);
    }

    /** Processes several inputs in one step, so that their operations share requests. */
    public void step(List<? extends Input> inputs, Effects out) {
        for (Input input : inputs) {
            dispatchInput(input, out);
        }
        finishStep(out);
    }

    /**
     * Returns whether a reply contains new information. Other replies need not be verified, because f + 1 of the n
     * replies to an operation are enough.
     */
    public boolean needsReply(Reply reply) {
        return reply.root().statement().ofReads() ? certifiedReads.needsReply(reply) : replyCollector.needsReply(reply);
    }

    /** Returns whether the replicas have asked this client to back off since its last result. */
    public boolean isDeferred() {
        return replyCollector.isDeferred;
    }

    /** Returns an agreed time that the replicas are known to have reached, or 0 if none is known. */
    public long agreedMillis() {
        return session.agreedMillis();
    }

    /** Returns the ticket of the outstanding operation with this number, if there is one. */
    public OptionalLong ticketOf(long number) {
        PendingOperation operation = outstanding.operation(number);
        return operation == null ? OptionalLong.empty() : OptionalLong.of(operation.ticket);
    }

    private void finishStep(Effects out) {
        session.requestNextWhenDrained(outstanding, out);
        RequestInFlight part = outstanding.splitOversized(tick, out);
        if (part != null) {
            sender.sendToAll(part, out);
        }
        if (replicas.isAnyConnected()) {
            reads.sendQueued(tick, session.isOpen(), out);
            certifiedReads.sendQueued(tick, out);
            batcher.sendDue(tick, out);
        }
        batcher.clearFlushDue();
        checkInvariants();
    }

    private void dispatchInput(Input input, Effects out) {
        switch (input) {
            case Input.Submit(long ticket, var operation, boolean isRead) -> {
                if (admitCall(ticket, operation, out)) {
                    var kind = isRead ? PendingOperation.Kind.ORDERED_READ : PendingOperation.Kind.WRITE;
                    queue.add(new OperationQueue.QueuedOperation(ticket, operation, kind));
                }
            }
            case Input.Read read -> {
                if (admitCall(read.ticket(), read.operation(), out)) {
                    reads.submit(read);
                }
            }
            case Input.CertifiedRead read -> {
                if (admitCall(read.ticket(), read.operation(), out)) {
                    certifiedReads.submit(read);
                }
            }
            case Input.CertificationAnnounced(int replica, boolean isSupported) ->
                certifiedReads.onAnnounced(replica, isSupported);
            case Input.Received received -> onMessage(received.message(), out);
            case Input.Tick(long wallMillis) -> onTick(wallMillis, out);
            case Input.Resubmit resubmit -> batcher.resubmit(resubmit, tick, out);
            case Input.AbandonCall(long ticket) -> onAbandon(ticket, out);
            case Input.ConnectionChanged(int replica, boolean up) -> onConnection(replica, up, out);
            case Input.HandshakeCompleted _ -> reads.onHandshake();
            case Input.SessionStarted started -> onSessionStarted(started, out);
            case Input.MembershipChanged next -> onMembershipChanged(next, out);
            case Input.KeyRejected(int replica) -> replicas.setRejectsKey(replica, true);
            case Input.RoundTripMeasured(int replica, int millis) -> replicas.recordRoundTrip(replica, millis);
            case Input.TrustChanged(int replica) -> replicas.trusted = replica;
            case Input.SubscriptionInput subscription -> subscriptions.apply(subscription, out);
        }
    }

    /** Returns whether the core needs ticks even if the application waits for no call. */
    public boolean needsIdleTicks() {
        return hasSubscriptions() || sender.needsIdleTicks() || !outstanding.isEmpty();
    }

    /** Returns whether there are event subscriptions. */
    public boolean hasSubscriptions() {
        return !subscriptions.isEmpty();
    }

    /** Whether a quorum of replicas rejected this client's key at the last attempt to connect. */
    public boolean isKeyRejected() {
        return replicas.quorumRejectsKey();
    }

    public ClientReport report() {
        return new ClientReport(
                session.epoch(),
                viewEstimator.view(),
                outstanding.lowestNumber(),
                outstanding.nextNumber(),
                queuedCount(),
                outstanding.size(),
                outstanding.requests().size(),
                reads.inFlightCount() + certifiedReads.inFlightCount(),
                resultBuffers.totalBytes(),
                sender.retransmissions(),
                resultFetches.sentCount(),
                reads.fallbackCount(),
                Collections.unmodifiableMap(new EnumMap<>(ignoredCounts)),
                replicas.outvoted.counts());
    }

    public boolean isConnected(int replica) {
        return replica < replicas.idLimit() && replicas.isConnected(replica);
    }

    public int connectedReplicas() {
        return replicas.connectedIds().size();
    }

    // ---- application calls ----

    private boolean admitCall(long ticket, Bytes operation, Effects out) {
        if (ticket <= lastTicket) {
            throw new IllegalArgumentException("ticket " + ticket + " after " + lastTicket);
        }
        if (operation.size() > Limits.OPERATION_BYTES_MAX) {
            throw new IllegalArgumentException("an operation of " + operation.size() + " bytes; at most "
                    + Limits.OPERATION_BYTES_MAX + " are allowed");
        }
        lastTicket = ticket;
        if (queuedCount() >= config.queueMax()) {
            out.add(new Effect.FailCall(ticket, CallFailure.OVERLOADED));
            return false;
        }
        return true;
    }

    private int queuedCount() {
        return queue.size() + reads.queuedCount() + certifiedReads.queuedCount();
    }

    private void onAbandon(long ticket, Effects out) {
        OperationQueue.QueuedOperation waiting = queue.remove(ticket);
        if (waiting != null) {
            out.add(new Effect.FailCall(
                    ticket, waiting.isFallbackRead() ? CallFailure.READ_UNANSWERED : CallFailure.NOT_SENT));
            return;
        }
        if (reads.abandon(ticket) || certifiedReads.abandon(ticket)) {
            out.add(new Effect.FailCall(ticket, CallFailure.READ_UNANSWERED));
            return;
        }
        PendingOperation operation = outstanding.ofTicket(ticket);
        if (operation == null || operation.isAbandoned()) {
            return;
        }
        outstanding.abandon(operation);
        out.add(new Effect.FailCall(
                ticket, operation.isFallbackRead() ? CallFailure.READ_UNANSWERED : CallFailure.UNKNOWN));
    }

    // ---- replica messages ----

    private void onMessage(Verified<?> message, Effects out) {
        NodeId from = message.from();
        if (!from.isReplica() || !replicas.members().has(from.index())) {
            countIgnored(Ignored.NOT_A_REPLICA);
            return;
        }
        switch (message.message()) {
            case Reply reply when reply.root().statement().ofReads() -> certifiedReads.onReply(reply, tick, out);
            case Reply reply -> replyCollector.onReply(reply, tick, out);
            case ReadReply reply ->
                reads.onReply(from.index(), reply, tick, out).ifPresent(this::countIgnored);
            case Events events ->
                subscriptions.onEvents(from.index(), events, out).ifPresent(this::countIgnored);
            case Refusal refusal
            when refusal.reason() == Refusal.Reason.CLOCK_SKEW ->
                certifiedReads.onRefusal(from.index(), refusal.number(), out);
            case Refusal refusal when refusal.isForRead() -> reads.onRefusal(from.index(), refusal.number(), out);
            case Refusal refusal -> replyCollector.onRefusal(from.index(), refusal, tick, out);
            case Signed<?> _,
                    ProposedBatch _,
                    Outline _,
                    Held _,
                    RequestNotice _,
                    Status _,
                    Decision _,
                    StableProof _,
                    BatchFetch _,
                    BatchBody _,
                    StateFetch _,
                    StateNodes _,
                    Link _,
                    SpreadRequest _,
                    ReplyFetch _,
                    ReadRequest _,
                    FollowRequest _ -> countIgnored(Ignored.WRONG_TYPE);
        }
    }

    // ---- time and connections ----

    private void onTick(long wallMillis, Effects out) {
        tick++;
        if (connectedReplicas() >= replicas.quorum().quorum() || isKeyRejected()) {
            outstanding.tickWhileReachable(out);
        }
        batcher.tick(tick);
        sender.tick(tick, out);
        resultFetches.tick(tick, out);
        reads.tick(tick, out);
        certifiedReads.tick(tick, wallMillis, out);
        subscriptions.tick(tick, out);
    }

    private void onConnection(int replica, boolean nowUp, Effects out) {
        if (nowUp) {
            replicas.setRejectsKey(replica, false);
        }
        // The connection to a removed replica may close after the reconfiguration.
        if (!replicas.members().has(replica) || replicas.connected[replica] == nowUp) {
            return;
        }
        replicas.connected[replica] = nowUp;
        if (nowUp) {
            onReplicaConnected(replica, out);
        } else {
            onReplicaDisconnected(replica, out);
        }
    }

    /** Switches to a new era. Its correct replicas know the earlier executions, so no operation is repeated. */
    private void onMembershipChanged(Input.MembershipChanged next, Effects out) {
        config = ClientCoreConfig.of(
                config.client(),
                next.members(),
                next.era(),
                next.parameters(),
                config.spreadBytesMin(),
                config.receiveBytesMax());
        replicas.switchMembership(next.members(), next.era());
        viewEstimator.switchMembership(next.members());
        reads.switchMembership();
        certifiedReads.requeue();
        outstanding.switchMembership(replicas.idLimit(), tick);
        session.switchMembership();
        subscriptions.switchMembership(out);
    }

    /** Resends the messages that the replica may have missed while it was disconnected. */
    private void onReplicaConnected(int replica, Effects out) {
        sender.onReplicaConnected(replica, out);
        reads.onReplicaConnected(replica, out);
        certifiedReads.onReplicaConnected(replica, out);
        subscriptions.onReplicaConnected(replica, out);
    }

    private void onReplicaDisconnected(int replica, Effects out) {
        sender.onReplicaDisconnected(replica, out);
        resultFetches.onReplicaDisconnected(replica, tick, out);
        reads.onReplicaDisconnected();
    }

    private void onSessionStarted(Input.SessionStarted started, Effects out) {
        session.begin(started, outstanding, tick, sender.retransmitTicks(), out);
        RequestInFlight probe = session.probeRequest();
        if (probe != null) {
            sender.sendToAll(probe, out);
        }
    }

    // ---- bookkeeping ----

    private void countIgnored(Ignored reason) {
        ignoredCounts.merge(reason, 1L, Long::sum);
    }

    private void checkInvariants() {
        outstanding.checkInvariants();
        Invariants.check(reads.isConsistent(), "a read has no ticket, or too many reads are in flight");
        boolean hasPendingWork = !outstanding.isEmpty() || reads.inFlightCount() > 0 || session.probeRequest() != null;
        Invariants.check(
                hasPendingWork || resultBuffers.totalBytes() == 0,
                "reply bytes are buffered although no operation is waiting");
    }
}
