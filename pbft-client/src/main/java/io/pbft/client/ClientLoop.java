package io.pbft.client;

import io.pbft.client.core.ClientCore;
import io.pbft.client.core.ClientReport;
import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Input;
import io.pbft.client.runtime.FrameBacklog;
import io.pbft.client.runtime.KnownCluster;
import io.pbft.client.runtime.LaterReplies;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.OutstandingLimit;
import io.pbft.client.runtime.SessionEpochs;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
import io.pbft.protocol.proof.EraProofChain;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a {@link ClientCore}: feeds it calls, frames and ticks, and executes its effects. All of this happens on the
 * single thread of {@link Network#executor}, which other clients may share. Other threads communicate with the loop
 * through its inbox.
 *
 * <p>The inbox is bounded. {@link OutstandingLimit} limits calls, and each call has at most one cancellation. A {@link
 * FrameBacklog} per replica limits frames by pausing the connection, so a flooding replica can delay the frames of its
 * peers by at most one backlog.
 *
 * <p>The loop works in passes. Adding an event schedules a pass unless one is already scheduled. Events that arrive
 * together are therefore handled together, and clients on the same thread alternate. An idle client has no ticks.
 */
final class ClientLoop implements Network.Listener, Following.Loop {
    /** The maximum number of inbox events in one pass. */
    private static final int DRAIN_MAX = 1_024;

    /**
     * The idle time after which the next operation starts a new session. Replicas evict the least recently used session
     * of a client that has too many, so other processes with the same key could otherwise expire an idle session.
     */
    private static final long SESSION_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    private static final Logger LOG = LoggerFactory.getLogger(ClientLoop.class);

    private sealed interface Event {
        record Begin(Call call) implements Event {}

        record Cancel(Call call) implements Event {}

        record Frame(int replica, Bytes frame) implements Event {}

        record Connection(int replica, boolean up) implements Event {}

        record Report(CompletableFuture<ClientReport> report) implements Event {}

        record Close(long deadlineNanos) implements Event {}

        /** Runs {@code work} on the loop thread, or {@code otherwise} if the loop has ended. */
        record Work(Runnable work, Runnable otherwise) implements Event {}

        /** Signals that the callback executor has reached the end of the completions submitted before it. */
        record AnswersTaken() implements Event {}
    }

    private final ClientConfig config;
    private final Network network;
    private final OutstandingLimit outstanding;
    private final SessionEpochs epochs;
    private final ClientCore core;
    private final Sealer sealer;
    private final KnownCluster known;
    private final Function<ClusterConfig, Verifier> verifiers;
    private Verifier verifier;

    private final ConcurrentLinkedQueue<Event> inbox = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean passAsked = new AtomicBoolean();
    private final List<FrameBacklog> backlogs = new ArrayList<>();
    private final CompletableFuture<Integer> closed = new CompletableFuture<>();
    private volatile boolean ended;

    // The remaining fields are confined to the loop thread.
    private final Effects effects = new Effects();
    private final Calls calls;
    private final Map<Long, Signed<Request>> signedRequests = new HashMap<>();
    /** Calls that have not been passed to the core yet. See {@link #mayGather}. */
    private final List<Input> gathered = new ArrayList<>();

    private final Followings followings = new Followings(this::step);

    /** The number of {@link Event.AnswersTaken} markers that are still in the callback executor. */
    private int answersUntaken;

    private long tickets;
    private boolean tickAsked;
    private long idleSinceNanos = System.nanoTime();
    private long badFrames;
    private final LaterReplies later = new LaterReplies();

    /** Frames that arrived before {@link KnownCluster#isConfirmed}. */
    private final LaterReplies unconfirmed = new LaterReplies();

    private long refusedSessions;
    private Optional<Long> closeByNanos = Optional.empty();

    /** @param verifiers creates the verifier for a cluster configuration */
    ClientLoop(
            ClientConfig config,
            Network network,
            Function<ClusterConfig, Verifier> verifiers,
            OutstandingLimit outstanding) {
        this.config = config;
        this.network = network;
        this.outstanding = outstanding;
        this.epochs = new SessionEpochs();
        this.calls = new Calls(config, outstanding, this::isKeyRejected);
        var cluster = config.cluster();
        NodeId self = NodeId.client(config.clientId());
        Config limits = Config.of(
                config.clientId(),
                cluster.era().members(),
                cluster.era().number(),
                cluster.parameters(),
                config.spreadBytes());
        this.core = new ClientCore(limits, epochs.next());
        this.sealer = new Sealer(cluster.clusterId(), self, config.signer());
        this.known = new KnownCluster(cluster, config.scheme(), config.clientId());
        this.verifiers = verifiers;
        this.verifier = verifiers.apply(cluster);
        for (int i = 0; i < Limits.REPLICAS_MAX; i++) {
            backlogs.add(new FrameBacklog(network, i));
        }
    }

    void start() {
        for (int i = 0; i < config.cluster().era().members().end(); i++) {
            core.step(new Input.Connection(i, false), effects);
        }
        core.step(new Input.SessionBegan(epochs.next(), true), effects);
        network.start(this);
    }

    /** Enqueues a call that {@link OutstandingLimit} has admitted. */
    void begin(Call call) {
        put(new Event.Begin(call));
    }

    void cancel(Call call) {
        put(new Event.Cancel(call));
    }

    void follow(Following following) {
        put(new Event.Work(
                () -> followings.begin(following, ++tickets),
                () -> following.end(new ClosedException("the client is closed"))));
    }

    @Override
    public void taken(Following following, long bytes) {
        put(new Event.Work(() -> followings.taken(following, bytes), () -> {}));
    }

    @Override
    public void sync(Following following, CompletableFuture<Place> seen) {
        put(new Event.Work(
                () -> followings.sync(following, seen, ++tickets),
                () -> seen.completeExceptionally(new ClosedException("the client is closed"))));
    }

    @Override
    public void unfollow(Following following) {
        put(new Event.Work(() -> followings.end(following), () -> {}));
    }

    CompletableFuture<ClientReport> report() {
        CompletableFuture<ClientReport> report = new CompletableFuture<>();
        put(new Event.Report(report));
        return report;
    }

    /** Ends the loop when no call is open or the deadline passes. The future yields the number of unknown outcomes. */
    CompletableFuture<Integer> close(long deadlineNanos) {
        put(new Event.Close(deadlineNanos));
        return closed;
    }

    boolean isOwnThread() {
        return network.isOnExecutor();
    }

    @Override
    public void onFrame(int replica, Bytes frame) {
        backlogs.get(replica).put(frame);
        put(new Event.Frame(replica, frame));
    }

    @Override
    public void onConnection(int replica, boolean up) {
        put(new Event.Connection(replica, up));
    }

    @Override
    public void onEra(int replica, long era) {
        ClusterConfig then = cluster();
        put(new Event.Work(() -> known.onEra(replica, era, then), () -> {}));
    }

    @Override
    public void onKeyRejected(int replica) {
        put(new Event.Work(() -> step(new Input.KeyRejected(replica)), () -> {}));
    }

    @Override
    public void onDiscovered(ClusterConfig proven) {
        put(new Event.Work(() -> known.discovered(proven).ifPresent(this::regroup), () -> {}));
    }

    private void put(Event event) {
        inbox.add(event);
        askForPass();
        if (ended && inbox.remove(event)) {
            discard(event);
        }
    }

    private void askForPass() {
        if (passAsked.compareAndSet(false, true)) {
            try {
                network.executor().execute(() -> guarded(this::pass));
            } catch (RejectedExecutionException e) {
                // The executor shuts down only after the loop has ended, so put() discards the event.
                LOG.debug("{}: no more passes, the client is closed", config);
            }
        }
    }

    // ---- loop thread ----

    /** Runs work so that a bug stops only this client, because other clients may share the thread. */
    private void guarded(Runnable work) {
        if (ended) {
            return;
        }
        boolean wasBusy = !calls.isIdle();
        try {
            work.run();
            if (wasBusy || !calls.isIdle()) {
                idleSinceNanos = System.nanoTime();
            }
            if (mayEnd()) {
                end(null);
            } else {
                askForTick();
            }
        } catch (RuntimeException | Error e) {
            LOG.error("{}: stopping the client after an internal error", config, e);
            end(e);
        }
    }

    private void pass() {
        // Clear the flag first, so that any event added from now on schedules a new pass.
        passAsked.set(false);
        List<Event> events = new ArrayList<>();
        Event event = inbox.poll();
        while (event != null) {
            events.add(event);
            event = events.size() < DRAIN_MAX ? inbox.poll() : null;
        }
        take(events);
        if (!inbox.isEmpty()) {
            askForPass();
        }
    }

    /**
     * Schedules the next tick at a multiple of the tick length, so that clients on the same thread wake it together. A
     * late tick, for example after the process was suspended, counts as only one tick.
     */
    private void askForTick() {
        if (tickAsked || (calls.isIdle() && !core.follows() && closeByNanos.isEmpty())) {
            return;
        }
        tickAsked = true;
        long tickNanos = TimeUnit.MILLISECONDS.toNanos(cluster().parameters().tickMillis());
        long nanos = tickNanos - Math.floorMod(System.nanoTime(), tickNanos);
        var unused = network.executor().schedule(() -> guarded(this::tick), nanos, TimeUnit.NANOSECONDS);
    }

    private void tick() {
        tickAsked = false;
        if (known.follows()) {
            network.discover(known.discoveryStart());
        }
        begin();
        step(new Input.Tick());
        expireDeadlines(System.nanoTime());
    }

    /** Handles the new calls first and together, so that they share a signature. */
    private void take(List<Event> events) {
        boolean wasIdle = calls.isIdle();
        for (Event event : events) {
            if (event instanceof Event.Begin begin) {
                calls.begin(begin.call(), ++tickets).ifPresent(gathered::add);
            } else if (event instanceof Event.AnswersTaken) {
                answersUntaken--;
            }
        }
        if (wasIdle && !gathered.isEmpty()) {
            renewSessionAfterPause();
        }
        if (!mayGather()) {
            begin();
        }
        for (Event event : events) {
            onEvent(event);
        }
        askForAnswersTaken();
    }

    /**
     * Returns whether to hold new calls back. Callbacks often submit the next call, so collecting calls while a group
     * of callbacks runs lets them share one request. The next tick always ends the wait.
     */
    private boolean mayGather() {
        return answersUntaken > 0 && closeByNanos.isEmpty();
    }

    private void askForAnswersTaken() {
        if (calls.takeAnswersGiven() > 1) {
            try {
                config.callbacks().execute(() -> put(new Event.AnswersTaken()));
                answersUntaken++;
            } catch (RejectedExecutionException e) {
                LOG.debug("{}: the callback executor is shut down", config);
            }
        }
    }

    /** Passes the collected calls to the core. */
    private void begin() {
        if (!gathered.isEmpty()) {
            core.step(gathered, effects);
            gathered.clear();
            carryOut();
        }
    }

    private void renewSessionAfterPause() {
        boolean paused = System.nanoTime() - idleSinceNanos > SESSION_PAUSE_NANOS_MAX;
        if (paused && core.report().pending() == 0) {
            long epoch = epochs.next();
            // A request that is rejected as being in the future could still be executed later. The core must therefore
            // probe a session before use if it may be in the future, or if it may already be expired because the local
            // clock was set back.
            long aheadMillisMax = 2L * cluster().parameters().clockSkewMillis();
            boolean fits = epoch >>> Input.SessionBegan.RANDOM_BITS <= core.agreedMillis() + aheadMillisMax;
            step(new Input.SessionBegan(epoch, !fits || epochs.hasClockStepped()));
        }
    }

    private void onEvent(Event event) {
        if (event instanceof Event.Frame frame) {
            backlogs.get(frame.replica()).take(frame.frame());
            onFrameTaken(frame.replica(), frame.frame());
        } else if (event instanceof Event.Connection connection) {
            LOG.debug("{}: replica {} is {}", config, connection.replica(), connection.up() ? "up" : "down");
            step(new Input.Connection(connection.replica(), connection.up()));
            if (connection.up()) {
                replayIfConfirmed();
                known.question(connection.replica())
                        .ifPresent(question -> network.send(connection.replica(), question));
            }
        } else if (event instanceof Event.Cancel cancel) {
            begin();
            if (calls.isOpen(cancel.call().ticket)) {
                step(new Input.Abandon(cancel.call().ticket));
            }
        } else if (event instanceof Event.Report report) {
            report.report().complete(core.report());
        } else if (event instanceof Event.Work work) {
            work.work().run();
        } else if (event instanceof Event.Close close) {
            begin();
            closeByNanos = Optional.of(close.deadlineNanos());
            calls.closing();
        }
    }

    /** Skips verification of replies that add no information, because f + 1 signatures are enough. */
    private void onFrameTaken(int replica, Bytes frame) {
        if (EraProofChain.isAnswer(frame)) {
            KnownCluster.Learned learned = known.learn(replica, frame);
            learned.question().ifPresent(question -> network.send(replica, question));
            learned.next().ifPresent(this::regroup);
            replayIfConfirmed();
            return;
        }
        if (!cluster().has(NodeId.replica(replica))) {
            // The replica was removed from the cluster, and its connection is about to close.
            return;
        }
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            badFrame(replica, String.valueOf(e.getMessage()));
            return;
        }
        known.questionAfter(replica, message).ifPresent(question -> network.send(replica, question));
        if (message instanceof io.pbft.protocol.message.client.Reply reply && !core.wants(reply)) {
            return;
        }
        if (known.isExpired(replica, message, System.currentTimeMillis())) {
            if (known.isLater(message)) {
                later.add(replica, frame);
            } else {
                badFrame(replica, "its key has expired; check proactive recovery and this machine's clock");
            }
            return;
        }
        if (!known.isConfirmed() && !(message instanceof ReadReply)) {
            // Fast reads need a quorum anyway, and stale reads must work without one.
            unconfirmed.add(replica, frame);
            return;
        }
        Verdict verdict = verifier.verify(NodeId.replica(replica), message);
        if (verdict instanceof Verdict.Accepted accepted) {
            step(new Input.Received(accepted.message()));
        } else if (known.isLater(message)) {
            later.add(replica, frame);
        } else {
            badFrame(replica, verdict.toString());
        }
    }

    private void replayIfConfirmed() {
        if (known.isConfirmed()) {
            unconfirmed.drain().forEach(kept -> onFrameTaken(kept.replica(), kept.frame()));
        }
    }

    /** Switches to a new membership. Outstanding operations continue with the same requests. */
    private void regroup(ClusterConfig next) {
        verifier = verifiers.apply(next);
        step(new Input.Regrouped(next.era().members(), next.era().number(), next.parameters()));
        network.regroup(next);
        later.drain().forEach(kept -> onFrameTaken(kept.replica(), kept.frame()));
    }

    private boolean isKeyRejected() {
        return core.isKeyRejected();
    }

    /** Returns the latest known cluster configuration. Thread-safe. */
    ClusterConfig cluster() {
        return known.now();
    }

    /** Logs an invalid frame, but only at powers of two, so that a faulty replica cannot flood the log. */
    private void badFrame(int replica, String why) {
        badFrames++;
        if (Long.bitCount(badFrames) == 1) {
            LOG.warn("{}: replica {} sent an invalid message ({} so far): {}", config, replica, badFrames, why);
        }
    }

    private void expireDeadlines(long nowNanos) {
        for (Call call = calls.pollExpired(nowNanos); call != null; call = calls.pollExpired(nowNanos)) {
            step(new Input.Abandon(call.ticket));
        }
    }

    private void step(Input input) {
        core.step(input, effects);
        carryOut();
    }

    // ---- effects ----

    private void carryOut() {
        List<Effect> drained = effects.drain();
        while (!drained.isEmpty()) {
            for (Effect effect : drained) {
                carryOut(effect);
            }
            drained = effects.drain();
        }
    }

    private void carryOut(Effect effect) {
        if (effect instanceof Effect.SendRequest send) {
            send(send.to(), signed(send.request()));
        } else if (effect instanceof Effect.SpreadRequest spread) {
            send(spread.to(), new Spread(signed(spread.request())));
        } else if (effect instanceof Effect.Send send) {
            network.send(send.to(), Bytes.wrap(Codec.encode(send.message())));
        } else if (effect instanceof Effect.ForgetRequest forget) {
            signedRequests.remove(forget.first());
        } else if (effect instanceof Effect.Complete complete) {
            calls.complete(complete.ticket(), complete.answer());
        } else if (effect instanceof Effect.CompleteRead complete) {
            calls.completeRead(complete.ticket(), complete.answer());
        } else if (effect instanceof Effect.Fail fail) {
            calls.fail(fail.ticket(), fail.failure());
        } else if (effect instanceof Effect.BeginSession begin) {
            refusedSessions++;
            if (Long.bitCount(refusedSessions) == 1) {
                LOG.warn(
                        "{}: the replicas rejected the session ({}, {} so far); starting a new one. Check the clocks"
                                + " of all machines that use this client's key, and that few processes share the key",
                        config,
                        begin.reason(),
                        refusedSessions);
            }
            core.step(new Input.SessionBegan(epochs.at(begin.millis())), effects);
        } else {
            followings.carryOut(effect);
        }
    }

    private void send(List<Integer> replicas, Message message) {
        Bytes frame = Codec.frame(message);
        replicas.forEach(replica -> network.send(replica, frame));
    }

    private Signed<Request> signed(Request request) {
        return signedRequests.computeIfAbsent(
                request.first(), first -> sealer.seal(request).message());
    }

    // ---- shutdown ----

    private boolean mayEnd() {
        return closeByNanos.isPresent() && (calls.noneOpen() || System.nanoTime() - closeByNanos.get() >= 0);
    }

    private void end(@Nullable Throwable cause) {
        network.close();
        outstanding.close();
        if (cause == null) {
            for (long ticket : calls.openTickets()) {
                step(new Input.Abandon(ticket));
            }
        }
        closeByNanos = Optional.of(System.nanoTime());
        int unknown = calls.endAll(cause);
        followings.endAll(
                new ClosedException(cause == null ? "the client was closed" : "the client stopped: " + cause));
        closed.complete(unknown);
        ended = true;
        for (Event event = inbox.poll(); event != null; event = inbox.poll()) {
            discard(event);
        }
    }

    /** Rejects an event that arrived after the loop ended. Runs on the thread that removed it from the inbox. */
    private void discard(Event event) {
        if (event instanceof Event.Begin begin) {
            outstanding.leave(begin.call().operation.size());
            calls.fail(begin.call(), new ClosedException("the client is closed"));
        } else if (event instanceof Event.Work work) {
            work.otherwise().run();
        } else if (event instanceof Event.Report report) {
            report.report().completeExceptionally(new ClosedException("the client is closed"));
        }
    }
}
