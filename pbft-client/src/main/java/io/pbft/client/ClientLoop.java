package io.pbft.client;

import io.pbft.client.core.ClientCore;
import io.pbft.client.core.ClientReport;
import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Input;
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
 * Owns a {@link ClientCore}: feeds it with calls, frames and ticks, and carries its effects out, all on the one thread of
 * {@link Network#executor}, which other clients may share. Everybody else talks to it through its inbox. What is in the inbox
 * is bounded: calls by {@link OutstandingLimit}, at most one cancellation for each; frames by {@link FrameBacklog} for each
 * replica, whose connection pauses then. So one that sends without end delays the others' frames by so many of its own, and no
 * more.
 *
 * <p>Work is done in passes. Whoever puts something into the inbox asks for one, unless one has been asked for already; so what
 * comes together is handled together, and clients that share the thread take turns. While nothing is outstanding there are no
 * ticks.
 */
final class ClientLoop implements Network.Listener, Following.Loop {
    /** Inputs taken from the inbox before effects are carried out. */
    private static final int DRAIN_MAX = 1_024;

    /**
     * After so long without anything outstanding the next operation begins a new session. The replicas forget the
     * session that was unused for longest when a client has begun too many: without this, other processes with the same
     * key, one after the other, could expire the session of one that pauses.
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

        /** Something for the thread to do; the other thing where it has ended. */
        record Work(Runnable work, Runnable otherwise) implements Event {}

        /** The callbacks of answers have run that were given to their executor before. */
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

    // From here on: the thread's own.
    private final Effects effects = new Effects();
    private final Calls calls;
    private final Map<Long, Signed<Request>> signedRequests = new HashMap<>();
    /** Calls that the core does not know yet: see {@link #mayGather}. */
    private final List<Input> gathered = new ArrayList<>();

    private final Followings followings = new Followings(this::step);

    /** How often the callbacks' executor was asked to say that it is through with the answers given to it. */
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

    /** @param verifiers for the replicas of a cluster */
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

    /** Takes a call that was admitted. */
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

    /**
     * Ends the loop once nothing is outstanding, or when the time has passed; the result counts the unknown outcomes.
     */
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
                // The threads end after the loop has: whoever put something in takes it out again.
                LOG.debug("{}: no more passes, the client is closed", config);
            }
        }
    }

    // ---- the thread ----

    /** A defect in here ends the client, and not its thread, which may be that of others too. */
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
            LOG.error("{}: the client stops, as its own state is wrong", config, e);
            end(e);
        }
    }

    private void pass() {
        // Cleared first: what is put in from here on asks for another pass.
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
     * Ticks come at multiples of their length, so that clients that share the thread wake it up together. A tick that comes
     * late, as the process slept, is one tick all the same.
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
        begin();
        step(new Input.Tick());
        expireDeadlines(System.nanoTime());
    }

    /** Calls first and together, so that they share a signature. */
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
     * Whoever got an answer often has the next call ready: while the callbacks of several answers run, calls gather, so
     * that they share a request instead of following each other in several. A tick ends the waiting in any case.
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
                LOG.debug("{}: the executor of callbacks is shut down", config);
            }
        }
    }

    /** Tells the core of the calls that gathered. */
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
            // What the replicas refuse as being in the future they might execute later. So no operation is sent in a
            // session that may be; nor in one that they may have forgotten, after this machine's clock was set back.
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
            LOG.debug("{}: replica {} is {}", config, connection.replica(), connection.up() ? "connected" : "gone");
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

    /** A reply that says nothing new is not verified: the signatures of f + 1 replicas are enough. */
    private void onFrameTaken(int replica, Bytes frame) {
        if (EraProofChain.isAnswer(frame)) {
            KnownCluster.Learned learned = known.learn(replica, frame);
            learned.question().ifPresent(question -> network.send(replica, question));
            learned.next().ifPresent(this::regroup);
            replayIfConfirmed();
            return;
        }
        if (!cluster().has(NodeId.replica(replica))) {
            // It has left, and its connection ends soon.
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

    /** What is outstanding goes on, with the same requests, among the replicas of today. */
    private void regroup(ClusterConfig next) {
        verifier = verifiers.apply(next);
        step(new Input.Regrouped(next.era().members(), next.era().number(), next.parameters()));
        network.regroup(next);
        later.drain().forEach(kept -> onFrameTaken(kept.replica(), kept.frame()));
    }

    private boolean isKeyRejected() {
        return core.isKeyRejected();
    }

    /** The cluster as far as it is known. Any thread may ask. */
    ClusterConfig cluster() {
        return known.now();
    }

    /** A replica that sends nonsense is faulty; it is said at powers of two, so that it cannot fill the log. */
    private void badFrame(int replica, String why) {
        badFrames++;
        if (Long.bitCount(badFrames) == 1) {
            LOG.warn(
                    "{}: replica {} sent what is not valid ({} such messages so far): {}",
                    config,
                    replica,
                    badFrames,
                    why);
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
                        "{}: the replicas refuse the session ({}, {} so far); another one begins. Either this machine's"
                                + " clock or that of another process with the same key is wrong, or there are many such"
                                + " processes",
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

    // ---- the end ----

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

    /**
     * What came after the end. Whoever takes an event out of the inbox, the loop or who put it there too late, does
     * this.
     */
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
