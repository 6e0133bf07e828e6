package io.pbft.client;

import io.pbft.client.core.ClientCore;
import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.core.ClientReport;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Input;
import io.pbft.client.runtime.CallbackDispatcher;
import io.pbft.client.runtime.CallbackPool;
import io.pbft.client.runtime.ClientClock;
import io.pbft.client.runtime.ClusterConfigTracker;
import io.pbft.client.runtime.DeferredReplies;
import io.pbft.client.runtime.FrameBacklog;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.OutstandingLimit;
import io.pbft.client.runtime.SessionEpochs;
import io.pbft.client.runtime.TrustedReplica;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.CompactReplyCodec;
import io.pbft.protocol.codec.ProvenReplies;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.validation.VerifierResult;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a {@link ClientCore}: feeds it calls, frames and ticks, and executes its effects. All of this happens on the
 * single thread of {@link Network#executor}, which other clients may share. Other threads communicate with the loop
 * through its inbox.
 *
 * <p>The inbox has no capacity, because the loop itself adds to it. {@link OutstandingLimit} limits calls, and each call
 * has at most one cancellation. A {@link FrameBacklog} per replica limits frames by pausing the connection, so a flooding
 * replica can delay the frames of its peers by at most one backlog. Only the application limits its requests for reports,
 * subscriptions and syncs.
 *
 * <p>The loop works in passes. Adding an event schedules a pass unless one is already scheduled. Events that arrive
 * together are therefore handled together, and clients on the same thread alternate. An idle client has no ticks,
 * unless its core needs them.
 */
final class ClientLoop implements Network.Listener, Following.SubscriptionControl {
    /** The maximum number of inbox events in one pass. */
    private static final int EVENTS_PER_PASS_MAX = 1_024;

    /**
     * The idle time after which the next operation starts a new session. Replicas evict the least recently used session
     * of a client that has too many, so other processes with the same key could otherwise expire an idle session.
     */
    private static final long SESSION_IDLE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** See {@link #pollForLaterEra}. */
    private static final long ERA_POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** See {@link #expectCalls}. */
    private static final int EXPECTED_CALLS_MIN = 8;

    private static final long EXPECTED_CALL_MICROS = 200;

    private static final Logger LOG = LoggerFactory.getLogger(ClientLoop.class);

    private sealed interface Event {
        record NewCall(PendingCall call) implements Event {}

        record Cancel(PendingCall call) implements Event {}

        record FrameReceived(int replica, Bytes frame) implements Event {}

        record ConnectionChanged(int replica, boolean up) implements Event {}

        record Close(long deadlineNanos) implements Event {}

        /** Runs {@code action} on the loop thread, or {@code ifClosed} if the loop has ended. */
        record LoopTask(Runnable action, Runnable ifClosed) implements Event {}

        /** Signals that the callback executor has reached the end of the completions submitted before it. */
        record CallbacksFinished() implements Event {}
    }

    private final ClientConfig config;
    private final Network network;
    final ClientClock clock;
    final CallbackDispatcher callbacks;
    private final @Nullable OperationLog log;
    final OutstandingLimit writeLimit;

    /** Reads have their own limit, so that they do not wait for writes that the cluster cannot order. */
    final OutstandingLimit readLimit;

    private final SessionEpochs epochs;
    private final ClientCore core;
    private final Sealer sealer;
    private final ClusterConfigTracker clusterTracker;
    private final Function<ClusterConfig, Verifier> verifierFactory;
    private Verifier verifier;

    /** The latest configuration that contains the trusted replica, or null if no replica is trusted. */
    private @Nullable ClusterConfig trustedIn;

    private final ConcurrentLinkedQueue<Event> inbox = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean passScheduled = new AtomicBoolean();
    private final List<FrameBacklog> frameBacklogs = new ArrayList<>();
    private final CompletableFuture<Integer> closeFuture = new CompletableFuture<>();
    final CompletableFuture<Void> internalError = new CompletableFuture<>();
    private volatile boolean stopped;

    // The remaining fields are confined to the loop thread.
    private final Effects effects = new Effects();
    private final CallTracker calls;
    private final ProvenReplies provenReplies = new ProvenReplies();
    private final Map<Long, Signed<Request>> signedRequests = new HashMap<>();
    /** The replicas that were sent a request since {@link #signedRequests} was last empty. */
    private final BitSet contactedReplicas = new BitSet();
    /** Calls that have not been passed to the core yet. See {@link #shouldBufferCalls}. */
    private final List<Input> bufferedCalls = new ArrayList<>();

    private final SubscriptionDispatcher subscriptions = new SubscriptionDispatcher(this::stepCore);

    /** The number of {@link Event.CallbacksFinished} markers that are still in the callback executor. */
    private int pendingCallbackMarkers;

    /** Completes once the log is durable up to the latest request. */
    private CompletableFuture<?> logSynced = CompletableFuture.completedFuture(null);

    private int expectedCalls;
    private boolean areBufferedCallsDue;
    private long lastTicket;
    private boolean tickScheduled;
    private long idleSinceNanos;
    private long eraPolledAtNanos;
    private boolean isSessionDue;
    private long invalidFrameCount;
    private final DeferredReplies laterEraReplies = new DeferredReplies();

    /** Frames that arrived before {@link ClusterConfigTracker#isEraConfirmed}. */
    private final DeferredReplies unconfirmedEraReplies = new DeferredReplies();

    private long rejectedSessionCount;
    private Optional<Long> closeDeadlineNanos = Optional.empty();

    /** @param verifierFactory creates the verifier for a cluster configuration */
    ClientLoop(
            ClientConfig config,
            Network network,
            Function<ClusterConfig, Verifier> verifierFactory,
            @Nullable OperationLog log) {
        this.config = config;
        this.log = log;
        this.network = network;
        this.writeLimit = new OutstandingLimit(config.outstandingMax(), config.outstandingBytesMax());
        this.readLimit = new OutstandingLimit(config.outstandingMax(), config.outstandingBytesMax());
        this.clock = network.tickTimer().clock();
        this.idleSinceNanos = clock.nanoTime();
        this.eraPolledAtNanos = idleSinceNanos;
        this.epochs = new SessionEpochs(clock);
        this.callbacks = new CallbackDispatcher(config.callbacks(), network, config.deadline());
        this.calls = new CallTracker(config, clock, callbacks, this::knownCause);
        var cluster = config.cluster();
        NodeId self = NodeId.client(config.clientId());
        ClientCoreConfig limits = ClientCoreConfig.of(
                config.clientId(),
                cluster.era().members(),
                cluster.era().number(),
                cluster.parameters(),
                config.spreadBytes(),
                config.receiveBytesMax());
        this.core = new ClientCore(limits, epochs.next(), log == null ? 1 : LogBinding.firstNumber(log.id()));
        this.sealer = new Sealer(cluster.clusterId(), self, config.signer());
        this.clusterTracker = new ClusterConfigTracker(cluster, config.scheme(), config.clientId());
        this.verifierFactory = verifierFactory;
        this.verifier = verifierFactory.apply(cluster);
        for (int i = 0; i < Limits.REPLICAS_MAX; i++) {
            frameBacklogs.add(new FrameBacklog(network, i));
        }
        frameBacklogs.forEach(backlog -> backlog.setBytesMax(limits.frameBytesMax()));
    }

    /** @param opensSession whether to probe the first session immediately, and not when a call may need it */
    void start(boolean opensSession) {
        for (int i = 0; i < config.cluster().era().members().idLimit(); i++) {
            core.step(new Input.ConnectionChanged(i, false), effects);
        }
        config.trustedReplica().ifPresent(id -> {
            trustedIn = config.cluster();
            core.step(new Input.TrustChanged(id), effects);
            LOG.info(
                    "{}: trusting the replies of replica {} at {}",
                    config,
                    id,
                    trustedIn.replica(id).orElseThrow().address());
        });
        isSessionDue = !opensSession;
        if (opensSession) {
            core.step(new Input.SessionStarted(epochs.next(), true), effects);
        }
        network.start(this);
    }

    /** Enqueues a call that {@link OutstandingLimit} has admitted. */
    void begin(PendingCall call) {
        enqueue(new Event.NewCall(call));
    }

    void resubmit(Request request, Map<Long, PendingCall> callsByNumber) {
        Runnable start = () -> {
            SortedMap<Long, Long> tickets = new TreeMap<>();
            callsByNumber.forEach((number, call) -> {
                calls.registerResubmitted(call, ++lastTicket);
                tickets.put(number, call.ticket);
            });
            stepCore(new Input.Resubmit(request, tickets));
        };
        enqueue(new Event.LoopTask(start, () -> callsByNumber.values().forEach(calls::failResubmitted)));
    }

    void cancel(PendingCall call) {
        enqueue(new Event.Cancel(call));
    }

    void subscribe(Following following) {
        enqueue(new Event.LoopTask(
                () -> subscriptions.subscribe(following, ++lastTicket),
                () -> following.deliverEnd(new ClosedException("the client is closed"))));
    }

    @Override
    public void acknowledgeBytes(Following following, long bytes) {
        enqueue(new Event.LoopTask(() -> subscriptions.acknowledgeBytes(following, bytes), () -> {}));
    }

    @Override
    public void sync(Following following, CompletableFuture<Place> seen) {
        enqueue(new Event.LoopTask(() -> subscriptions.sync(following, seen, ++lastTicket), () -> {}));
    }

    @Override
    public void unsubscribe(Following following) {
        enqueue(new Event.LoopTask(() -> subscriptions.unsubscribe(following), () -> {}));
    }

    CompletableFuture<Integer> connectedReplicas() {
        CompletableFuture<Integer> count = new CompletableFuture<>();
        enqueue(new Event.LoopTask(() -> count.complete(core.connectedReplicas()), () -> count.complete(0)));
        return count;
    }

    /** Completes on the default pool, so that monitoring works while the application's executor is stuck. */
    CompletableFuture<ClientReport> report() {
        CompletableFuture<ClientReport> report = new CompletableFuture<>();
        enqueue(new Event.LoopTask(
                () -> {
                    ClientReport now = core.report();
                    CallbackPool.SHARED.execute(() -> report.complete(now));
                },
                () -> CallbackPool.SHARED.execute(
                        () -> report.completeExceptionally(new ClosedException("the client is closed")))));
        return report;
    }

    /** Ends the loop when no call is open or the deadline passes. The future yields the number of unknown outcomes. */
    CompletableFuture<Integer> close(long deadlineNanos) {
        closeLimits();
        enqueue(new Event.Close(deadlineNanos));
        return closeFuture;
    }

    private void closeLimits() {
        writeLimit.close();
        readLimit.close();
    }

    boolean isOnLoopThread() {
        return network.isOnExecutor();
    }

    @Override
    public void onFrame(int replica, Bytes frame) {
        frameBacklogs.get(replica).add(frame);
        enqueue(new Event.FrameReceived(replica, frame));
    }

    @Override
    public void onConnection(int replica, boolean up) {
        enqueue(new Event.ConnectionChanged(replica, up));
    }

    @Override
    public void onEraAnnounced(int replica, long era) {
        ClusterConfig then = cluster();
        enqueue(new Event.LoopTask(() -> clusterTracker.onEraAnnounced(replica, era, then), () -> {}));
    }

    @Override
    public void onHandshake() {
        enqueue(new Event.LoopTask(() -> stepCore(new Input.HandshakeCompleted()), () -> {}));
    }

    @Override
    public void onCertificationAnnounced(int replica, boolean isSupported) {
        enqueue(new Event.LoopTask(() -> stepCore(new Input.CertificationAnnounced(replica, isSupported)), () -> {}));
    }

    @Override
    public void onRoundTrip(int replica, int millis) {
        enqueue(new Event.LoopTask(() -> stepCore(new Input.RoundTripMeasured(replica, millis)), () -> {}));
    }

    @Override
    public void onKeyRejected(int replica) {
        enqueue(new Event.LoopTask(() -> stepCore(new Input.KeyRejected(replica)), () -> {}));
    }

    @Override
    public void onConfigDiscovered(ClusterConfig proven) {
        enqueue(new Event.LoopTask(
                () -> clusterTracker.adoptIfNewer(proven).ifPresent(this::switchMembership), () -> {}));
    }

    private void enqueue(Event event) {
        inbox.add(event);
        scheduleInboxPass();
        if (stopped && inbox.remove(event)) {
            rejectAfterStop(event);
        }
    }

    private void scheduleInboxPass() {
        if (passScheduled.compareAndSet(false, true)) {
            try {
                network.executor().execute(() -> runGuarded(this::processInbox));
            } catch (RejectedExecutionException e) {
                // The executor shuts down only after the loop has ended, so put() discards the event.
                LOG.debug("{}: no more passes, the client is closed", config);
            }
        }
    }

    // ---- loop thread ----

    /** Runs work so that a bug stops only this client, because other clients may share the thread. */
    private void runGuarded(Runnable work) {
        if (stopped) {
            return;
        }
        boolean wasBusy = !calls.isIdle();
        try {
            work.run();
            if (wasBusy || !calls.isIdle()) {
                idleSinceNanos = clock.nanoTime();
            }
            if (isReadyToClose()) {
                stop(null);
            } else {
                scheduleTick();
            }
        } catch (RuntimeException | Error e) {
            LOG.error("{}: stopping the client after an internal error", config, e);
            internalError.completeExceptionally(e);
            stop(e);
        }
    }

    private void processInbox() {
        // Clear the flag first, so that any event added from now on schedules a new pass.
        passScheduled.set(false);
        List<Event> events = new ArrayList<>();
        Event event = inbox.poll();
        while (event != null) {
            events.add(event);
            event = events.size() < EVENTS_PER_PASS_MAX ? inbox.poll() : null;
        }
        handleEvents(events);
        if (!inbox.isEmpty()) {
            scheduleInboxPass();
        }
    }

    /** A late tick, for example after the process was suspended, counts as only one tick. */
    private void scheduleTick() {
        if (tickScheduled || (calls.isIdle() && !core.needsIdleTicks() && closeDeadlineNanos.isEmpty())) {
            return;
        }
        tickScheduled = true;
        network.tickTimer().schedule(cluster().parameters().tickMillis(), () -> runGuarded(this::tick));
    }

    private void tick() {
        tickScheduled = false;
        if (clusterTracker.followsEraChanges()) {
            network.discoverLaterEra(clusterTracker.discoveryBaseConfig());
        }
        long nowNanos = clock.nanoTime();
        // The core can abandon only a call that it has received.
        if (areBufferedCallsDue || calls.hasExpired(nowNanos)) {
            begin();
        }
        areBufferedCallsDue = !bufferedCalls.isEmpty();
        stepCore(new Input.Tick(clock.wallMillis().getAsLong()));
        abandonExpiredCalls(nowNanos);
        pollForLaterEra(nowNanos);
    }

    /** Replicas ignore the unordered reads and horizon queries of a client with an old membership, and events name no era. */
    private void pollForLaterEra(long nowNanos) {
        if (nowNanos - eraPolledAtNanos < ERA_POLL_NANOS) {
            return;
        }
        eraPolledAtNanos = nowNanos;
        if (calls.takeStall() || core.hasSubscriptions()) {
            for (int replica : cluster().era().members().ids()) {
                if (core.isConnected(replica)) {
                    clusterTracker.repeatedProofRequest(replica).ifPresent(query -> network.send(replica, query));
                }
            }
        }
    }

    /** Handles the new calls first and together, so that they share a signature. */
    private void handleEvents(List<Event> events) {
        boolean wasIdle = calls.isIdle();
        for (Event event : events) {
            if (event instanceof Event.NewCall begin) {
                calls.register(begin.call(), ++lastTicket).ifPresent(bufferedCalls::add);
                expectedCalls = Math.max(0, expectedCalls - 1);
            } else if (event instanceof Event.CallbacksFinished) {
                pendingCallbackMarkers--;
            }
        }
        if (!bufferedCalls.isEmpty()) {
            renewIdleSession(wasIdle);
        }
        if (!shouldBufferCalls()) {
            begin();
        }
        int open = calls.size();
        for (Event event : events) {
            onEvent(event);
        }
        enqueueCallbackMarker();
        expectCalls(open - calls.size());
    }

    /**
     * Waits briefly for as many new calls as have just completed. The callers of a client with a log are remote, so
     * they return one at a time, and the first few would each cost an fsync and a round of agreement.
     */
    private void expectCalls(int completed) {
        if (log != null && completed >= EXPECTED_CALLS_MIN) {
            expectedCalls += completed;
            Runnable end = () -> runGuarded(() -> {
                expectedCalls = 0;
                begin();
            });
            var unused = network.executor().schedule(end, completed * EXPECTED_CALL_MICROS, TimeUnit.MICROSECONDS);
        }
    }

    /**
     * Returns whether to hold new calls back. Callbacks often submit the next call, so collecting calls while a group
     * of callbacks runs lets them share one request. The second tick always ends the wait. The first must not, because
     * it is often already due after a large reply, and would split the group into two batches.
     */
    private boolean shouldBufferCalls() {
        return (pendingCallbackMarkers > 0 || expectedCalls > 0) && closeDeadlineNanos.isEmpty();
    }

    private void enqueueCallbackMarker() {
        if (calls.takeCallbackCount() > 1) {
            callbacks.execute(() -> enqueue(new Event.CallbacksFinished()));
            pendingCallbackMarkers++;
        }
    }

    /** Passes the collected calls to the core. */
    private void begin() {
        if (!bufferedCalls.isEmpty()) {
            core.step(bufferedCalls, effects);
            bufferedCalls.clear();
            areBufferedCallsDue = false;
            executeEffects();
        }
    }

    private void renewIdleSession(boolean wasIdle) {
        isSessionDue |= wasIdle && clock.nanoTime() - idleSinceNanos > SESSION_IDLE_NANOS_MAX;
        if (isSessionDue && bufferedCalls.stream().anyMatch(ClientLoop::mayBeOrdered)) {
            isSessionDue = false;
            if (core.report().pending() == 0) {
                stepCore(nextSession());
            }
        }
    }

    /** Any other call needs no session, and must not cause a probe, because the probe is ordered and enters the ledger. */
    private static boolean mayBeOrdered(Input call) {
        return call instanceof Input.Read read ? read.mayBeOrdered() : !(call instanceof Input.CertifiedRead);
    }

    private Input.SessionStarted nextSession() {
        long epoch = epochs.next();
        // A request that is rejected as being in the future could still be executed later. The core must therefore
        // probe a session before use if it may be in the future, or if it may already be expired because the local
        // clock was set back.
        long aheadMillisMax = 2L * cluster().parameters().clockSkewMillis();
        boolean fits = epoch >>> Input.SessionStarted.RANDOM_BITS <= core.agreedMillis() + aheadMillisMax;
        return new Input.SessionStarted(epoch, !fits || epochs.hasClockStepped());
    }

    private void onEvent(Event event) {
        switch (event) {
            case Event.FrameReceived(int replica, Bytes frame) -> {
                frameBacklogs.get(replica).release(frame);
                processFrame(replica, frame);
            }
            // The first pass of handleEvents has processed these.
            case Event.NewCall _, Event.CallbacksFinished _ -> {}
            case Event.ConnectionChanged(int replica, boolean up) -> {
                LOG.debug("{}: replica {} is {}", config, replica, up ? "up" : "down");
                stepCore(new Input.ConnectionChanged(replica, up));
                if (up) {
                    replayIfEraConfirmed();
                    clusterTracker.proofRequest(replica).ifPresent(query -> network.send(replica, query));
                }
            }
            case Event.Cancel(PendingCall call) -> {
                begin();
                if (calls.isOpen(call.ticket)) {
                    stepCore(new Input.AbandonCall(call.ticket));
                }
            }
            case Event.LoopTask task -> task.action().run();
            case Event.Close(long deadlineNanos) -> {
                begin();
                closeDeadlineNanos = Optional.of(deadlineNanos);
                calls.markClosing();
            }
        }
    }

    /** Skips verification of replies that add no information, because f + 1 signatures are enough. */
    private void processFrame(int replica, Bytes frame) {
        if (EraProofChain.isResponse(frame)) {
            ClusterConfigTracker.ProofOutcome learned = clusterTracker.onProofResponse(replica, frame);
            learned.followUpRequest().ifPresent(query -> network.send(replica, query));
            learned.newConfig().ifPresent(this::switchMembership);
            replayIfEraConfirmed();
            return;
        }
        if (!cluster().has(NodeId.replica(replica))) {
            // The replica was removed from the cluster, and its connection is about to close.
            return;
        }
        Message message;
        try {
            message = CompactReplyCodec.decode(frame, core::needsReply, provenReplies);
        } catch (MalformedMessage e) {
            logInvalidFrame(replica, String.valueOf(e.getMessage()));
            return;
        }
        clusterTracker.proofRequestIfNewEra(replica, message).ifPresent(query -> network.send(replica, query));
        if (message instanceof io.pbft.protocol.message.client.Reply reply && !core.needsReply(reply)) {
            return;
        }
        if (clusterTracker.usesExpiredKey(replica, message, clock.wallMillis().getAsLong())) {
            if (clusterTracker.isFromLaterEra(message)) {
                laterEraReplies.add(replica, frame);
            } else {
                logInvalidFrame(replica, "its key has expired; check proactive recovery and this machine's clock");
            }
            return;
        }
        if (!clusterTracker.isEraConfirmed() && !(message instanceof ReadReply)) {
            // Fast reads need a quorum anyway, and stale reads must work without one.
            unconfirmedEraReplies.add(replica, frame);
            return;
        }
        VerifierResult verdict = verifier.verify(NodeId.replica(replica), message, provenReplies);
        if (verdict instanceof VerifierResult.Accepted accepted) {
            stepCore(new Input.Received(accepted.message()));
        } else if (clusterTracker.isFromLaterEra(message)) {
            laterEraReplies.add(replica, frame);
        } else if (clusterTracker.isFromOtherEra(message)) {
            LOG.debug("{}: ignoring a reply of replica {} from a different era: {}", config, replica, verdict);
        } else {
            logInvalidFrame(replica, verdict.toString());
        }
    }

    private void replayIfEraConfirmed() {
        if (clusterTracker.isEraConfirmed()) {
            unconfirmedEraReplies.drain().forEach(deferred -> processFrame(deferred.replica(), deferred.frame()));
        }
    }

    /** Switches to a new membership. Outstanding operations continue with the same requests. */
    private void switchMembership(ClusterConfig next) {
        updateTrust(next);
        verifier = verifierFactory.apply(next);
        stepCore(new Input.MembershipChanged(next.era().members(), next.era().number(), next.parameters()));
        frameBacklogs.forEach(backlog -> backlog.setBytesMax(core.config().frameBytesMax()));
        network.switchMembership(next);
        laterEraReplies.drain().forEach(deferred -> processFrame(deferred.replica(), deferred.frame()));
    }

    private void updateTrust(ClusterConfig next) {
        if (trustedIn == null) {
            return;
        }
        int id = config.trustedReplica().orElseThrow();
        trustedIn = TrustedReplica.isSameIn(id, trustedIn, next) ? next : null;
        if (trustedIn == null) {
            stepCore(new Input.TrustChanged(-1));
            LOG.warn(
                    "{}: the trusted replica {} was removed or replaced, so writes wait for f + 1 replies."
                            + " If it is still yours, restart the client with the current cluster.json",
                    config,
                    id);
        }
    }

    /** Explains why calls currently time out, if the client has detected a cause. */
    private Optional<String> knownCause() {
        if (core.isKeyRejected()) {
            return Optional.of(CallTracker.KEY_REJECTED_MESSAGE);
        }
        List<Integer> members = cluster().era().members().ids();
        List<Integer> missing =
                members.stream().filter(id -> !core.isConnected(id)).toList();
        if (members.size() - missing.size() < cluster().quorum().quorum()) {
            Map<String, String> replicasByCause = new LinkedHashMap<>();
            missing.forEach(id -> replicasByCause.merge(
                    network.connectFailure(id).orElse("not connected"), "replica " + id, (a, b) -> a + ", " + b));
            List<String> causes = replicasByCause.entrySet().stream()
                    .map(cause -> cause.getValue() + ": " + cause.getKey())
                    .toList();
            return Optional.of("the client is connected to only " + (members.size() - missing.size()) + " of "
                    + members.size() + " replicas (" + String.join("; ", causes) + ")");
        }
        return core.isDeferred() ? Optional.of(CallTracker.DEFERRED_MESSAGE) : Optional.empty();
    }

    /** Returns the latest known cluster configuration. Thread-safe. */
    ClusterConfig cluster() {
        return clusterTracker.current();
    }

    /** Logs an invalid frame, but only at powers of two, so that a faulty replica cannot flood the log. */
    private void logInvalidFrame(int replica, String reason) {
        invalidFrameCount++;
        if (Long.bitCount(invalidFrameCount) == 1) {
            LOG.warn(
                    "{}: replica {} sent an invalid message ({} so far): {}",
                    config,
                    replica,
                    invalidFrameCount,
                    reason);
        }
    }

    private void abandonExpiredCalls(long nowNanos) {
        for (PendingCall call = calls.pollExpired(nowNanos); call != null; call = calls.pollExpired(nowNanos)) {
            stepCore(new Input.AbandonCall(call.ticket));
        }
    }

    private void stepCore(Input input) {
        core.step(input, effects);
        executeEffects();
    }

    // ---- effects ----

    private void executeEffects() {
        List<Effect> drained = effects.drain();
        while (!drained.isEmpty()) {
            for (Effect effect : drained) {
                executeEffects(effect);
            }
            drained = effects.drain();
        }
    }

    private void executeEffects(Effect effect) {
        switch (effect) {
            case Effect.CompleteOperation complete -> calls.complete(complete.ticket(), complete.reply());
            case Effect.CompleteRead complete -> calls.completeRead(complete.ticket(), complete.reply());
            case Effect.CompleteCertifiedRead(long ticket, var reply) -> calls.completeCertifiedRead(ticket, reply);
            case Effect.SendRequest send -> sendRequest(send.to(), send.request());
            case Effect.SendUnsigned(int to, Message message) -> network.send(to, Bytes.wrap(Codec.encode(message)));
            case Effect.DiscardSignedRequest(long firstNumber) -> signedRequests.remove(firstNumber);
            case Effect.SpreadLargeRequest(var to, Request request) ->
                send(to, new SpreadRequest(signRequest(request)));
            case Effect.SubscriptionEffect subscription -> subscriptions.executeEffect(subscription);
            case Effect.FailCall fail -> calls.fail(fail.ticket(), fail.failure());
            case Effect.RequestNewSession begin
            when begin.reason() == Outcome.OUT_OF_WINDOW -> core.step(nextSession(), effects);
            case Effect.RequestNewSession begin -> {
                rejectedSessionCount++;
                if (Long.bitCount(rejectedSessionCount) == 1) {
                    LOG.warn(
                            "{}: the replicas rejected the session ({}, {} so far); starting a new one. Check the"
                                    + " clocks of all machines that use this client's key, and that few processes"
                                    + " share the key",
                            config,
                            begin.reason(),
                            rejectedSessionCount);
                }
                core.step(new Input.SessionStarted(epochs.nextAt(begin.timestampMillis())), effects);
            }
        }
    }

    /** A replica may stop reading from a client that has other work, so such a client must not carry the requests of others. */
    private boolean isSoleRequest(Request request) {
        return log == null
                && signedRequests.size() == 1
                && calls.size() == request.operations().size()
                && !core.hasSubscriptions();
    }

    private void sendRequest(List<Integer> replicas, Request request) {
        if (signedRequests.isEmpty()) {
            contactedReplicas.clear();
        }
        Signed<Request> signed = signRequest(request);
        if (isSoleRequest(request) && replicas.stream().noneMatch(contactedReplicas::get)) {
            Bytes frame = Codec.encodeShared(signed);
            replicas.forEach(replica -> network.sendSoleRequest(replica, frame));
        } else {
            send(replicas, signed);
        }
        replicas.forEach(contactedReplicas::set);
    }

    private void send(List<Integer> replicas, Message message) {
        Bytes frame = Codec.encodeShared(message);
        Runnable send = () -> replicas.forEach(replica -> network.send(replica, frame));
        if (logSynced.isDone() && !logSynced.isCompletedExceptionally()) {
            send.run();
        } else {
            CompletableFuture<?> unused = logSynced.thenRun(() -> enqueue(new Event.LoopTask(send, () -> {})));
        }
    }

    private Signed<Request> signRequest(Request request) {
        return signedRequests.computeIfAbsent(request.firstNumber(), first -> {
            if (log != null) {
                logNumbers(request);
                logSynced = log.sync();
            }
            return sealer.seal(request).message();
        });
    }

    private void logNumbers(Request request) {
        LongStream.rangeClosed(request.firstNumber(), request.lastNumber())
                .forEach(number -> core.ticketOf(number).ifPresent(ticket -> calls.logNumber(ticket, request, number)));
    }

    // ---- shutdown ----

    private boolean isReadyToClose() {
        return closeDeadlineNanos.isPresent()
                && (calls.hasNoOpenCalls() || clock.nanoTime() - closeDeadlineNanos.get() >= 0);
    }

    private void stop(@Nullable Throwable cause) {
        network.close();
        closeLimits();
        if (cause == null) {
            for (long ticket : calls.openTickets()) {
                stepCore(new Input.AbandonCall(ticket));
            }
        }
        closeDeadlineNanos = Optional.of(clock.nanoTime());
        int unknown = calls.failAll(cause);
        subscriptions.failAll(
                new ClosedException(cause == null ? "the client was closed" : "the client stopped: " + cause));
        closeFuture.complete(unknown);
        stopped = true;
        for (Event event = inbox.poll(); event != null; event = inbox.poll()) {
            rejectAfterStop(event);
        }
    }

    /** Rejects an event that arrived after the loop ended. Runs on the thread that removed it from the inbox. */
    private void rejectAfterStop(Event event) {
        if (event instanceof Event.NewCall begin) {
            begin.call().releaseCapacity();
            calls.fail(begin.call(), new ClosedException("the client is closed"));
        } else if (event instanceof Event.LoopTask work) {
            work.ifClosed().run();
        }
    }
}
