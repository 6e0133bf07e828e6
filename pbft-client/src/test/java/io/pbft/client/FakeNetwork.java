package io.pbft.client;

import io.pbft.client.runtime.ClientClock;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.TickTimer;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.proof.EraProofChain;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Simulates in-process replicas that always agree. The first copy of a request is executed, and every copy is answered.
 * Individual replicas can be made silent or Byzantine.
 */
final class FakeNetwork implements Network {
    @Override
    public void switchMembership(ClusterConfig next) {
        throw new IllegalStateException("these replicas do not change");
    }

    /** The operation number of a session probe. */
    private static final long ASKS = 1L << 40;

    private final SingleThreadExecutor executor = new SingleThreadExecutor();
    private final AtomicLong skippedNanos = new AtomicLong();
    private final TickTimer tickTimer = new TickTimer(
            executor,
            new ClientClock(
                    () -> System.nanoTime() + skippedNanos.get(), System::currentTimeMillis, new SecureRandom()));
    final List<Bytes> requestFrames = new CopyOnWriteArrayList<>();
    final List<Bytes> soleRequestFrames = new CopyOnWriteArrayList<>();
    final List<Request> requests = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Request> firstProbe = new CompletableFuture<>();
    private final TestCluster cluster;
    private final boolean[] mute;
    private final boolean[] liar;
    private final Set<Integer> unreachable = ConcurrentHashMap.newKeySet();

    /** Not guarded by this object's lock, because the client holds its own locks when it pauses a connection. */
    private final Set<Integer> paused = ConcurrentHashMap.newKeySet();
    /** Keyed by session epoch and operation number. */
    private final Map<List<Long>, ReplyLeaf> leaves = new HashMap<>();

    private final Map<List<Long>, Bytes> results = new HashMap<>();
    private boolean executing = true;
    private boolean closed;
    private long seq;
    private Listener listener;

    FakeNetwork(TestCluster cluster) {
        this.cluster = cluster;
        this.mute = new boolean[cluster.quorum().replicas()];
        this.liar = new boolean[mute.length];
    }

    synchronized FakeNetwork withMute(int replica) {
        mute[replica] = true;
        return this;
    }

    synchronized FakeNetwork withLiar(int replica) {
        liar[replica] = true;
        return this;
    }

    /** Selects whether requests are executed or only recorded. */
    synchronized void executing(boolean now) {
        executing = now;
    }

    /** Waits until the client has probed its first session. */
    Request awaitProbe() {
        return firstProbe.join();
    }

    void awaitTicks(int count) throws InterruptedException {
        executor.awaitTicks(count);
    }

    /** Advances the client's monotonic clock between two of its tasks. */
    void skip(Duration pause) {
        CompletableFuture.runAsync(() -> skippedNanos.addAndGet(pause.toNanos()), executor)
                .join();
    }

    void holdTicks() {
        executor.holdTicks();
    }

    void runHeldTick() {
        executor.runHeldTick();
    }

    @Override
    public void start(Listener to) {
        listener = to;
        for (int i = 0; i < mute.length; i++) {
            if (!unreachable.contains(i)) {
                connect(i, 0);
            }
        }
    }

    /** Makes a replica unreachable until {@link #connect} is called for it. */
    FakeNetwork withUnreachable(int replica) {
        unreachable.add(replica);
        return withMute(replica);
    }

    void reconnect(int replica) {
        listener.onConnection(replica, false);
        listener.onConnection(replica, true);
    }

    void announceEarlierRelease(int replica) {
        listener.onCertificationAnnounced(replica, false);
    }

    void connect(int replica, long announcedEra) {
        listener.onEraAnnounced(replica, announcedEra);
        listener.onConnection(replica, true);
    }

    @Override
    public synchronized boolean send(int replica, Bytes frame) {
        if (closed) {
            return false;
        }
        if (EraProofChain.decodeRequest(frame).isPresent()) {
            return true;
        }
        Message message = Codec.decode(frame);
        if (message instanceof Signed<?> signed
                && signed.as(Request.class).statement().firstNumber() == ASKS) {
            firstProbe.complete(signed.as(Request.class).statement());
            onRequest(signed.as(Request.class).statement());
        } else if (message instanceof Signed<?> signed) {
            requestFrames.add(frame);
            requests.add(signed.as(Request.class).statement());
            if (executing && !mute[replica]) {
                onRequest(signed.as(Request.class).statement());
            }
        } else if (message instanceof ReadRequest read && !mute[replica]) {
            onRead(replica, read);
        } else if (message instanceof ReplyFetch fetch && !mute[replica]) {
            answer(replica, List.of(List.of(fetch.epoch(), fetch.number())), true);
        }
        return true;
    }

    private void onRequest(Request request) {
        List<List<Long>> numbers = new ArrayList<>();
        for (int i = 0; i < request.operations().size(); i++) {
            List<Long> number = List.of(request.epoch(), request.firstNumber() + i);
            numbers.add(number);
            if (!leaves.containsKey(number)) {
                Bytes operation = request.operations().get(i);
                boolean fails = operation.startsWith(Bytes.utf8("fail"));
                Outcome outcome = fails ? Outcome.FAILED : outcomeNamedBy(operation);
                outcome = request.firstNumber() == ASKS ? Outcome.OUT_OF_WINDOW : outcome;
                Bytes result = fails ? Bytes.utf8("it cannot be") : TestCluster.reverse(operation);
                seq += request.firstNumber() == ASKS ? 0 : 1;
                leaves.put(number, TestCluster.leaf(request, i, Math.max(1, seq), outcome, result));
                results.put(number, result);
            }
        }
        for (int replica = 0; replica < mute.length; replica++) {
            if (!mute[replica]) {
                answer(replica, numbers, request.replier() < 0 || request.replier() == replica);
            }
        }
    }

    /** Lets a test select an outcome by submitting its name as the operation. */
    private static Outcome outcomeNamedBy(Bytes operation) {
        for (Outcome outcome : Outcome.values()) {
            if (operation.equals(Bytes.utf8(outcome.name()))) {
                return outcome;
            }
        }
        return Outcome.EXECUTED;
    }

    private void answer(int replica, List<List<Long>> numbers, boolean full) {
        List<ReplyLeaf> said = new ArrayList<>();
        List<Optional<Bytes>> bytes = new ArrayList<>();
        for (List<Long> number : numbers) {
            ReplyLeaf leaf = leaves.get(number);
            Bytes lie = Bytes.utf8("a lie");
            said.add(
                    liar[replica]
                            ? new ReplyLeaf(
                                    leaf.client(),
                                    leaf.epoch(),
                                    leaf.number(),
                                    leaf.seq(),
                                    leaf.timeMillis(),
                                    leaf.operation(),
                                    leaf.outcome(),
                                    Digest.of(lie))
                            : leaf);
            bytes.add(full ? Optional.of(liar[replica] ? lie : results.get(number)) : Optional.empty());
        }
        Reply reply = cluster.reply(replica, 0, said, bytes);
        listener.onFrame(replica, Bytes.wrap(Codec.encode(reply)));
    }

    private void onRead(int replica, ReadRequest read) {
        if (read.certification().isPresent()) {
            // These replicas' clocks are stuck at TestCluster.TIME.
            listener.onFrame(replica, Bytes.wrap(Codec.encode(Refusal.ofCertifiedRead(read.nonce()))));
            return;
        }
        Bytes result = liar[replica] ? Bytes.utf8("a lie") : TestCluster.reverse(read.operation());
        ReadReply reply = new ReadReply(
                read.nonce(),
                seq,
                TestCluster.TIME,
                Outcome.EXECUTED,
                Digest.of(result),
                read.fullResult() ? Optional.of(result) : Optional.empty());
        listener.onFrame(replica, Bytes.wrap(Codec.encode(reply)));
    }

    @Override
    public boolean sendSoleRequest(int replica, Bytes frame) {
        soleRequestFrames.add(frame);
        return send(replica, frame);
    }

    @Override
    public void pauseReading(int replica) {
        paused.add(replica);
    }

    @Override
    public void resumeReading(int replica) {
        paused.remove(replica);
    }

    boolean isPaused(int replica) {
        return paused.contains(replica);
    }

    /** Delivers an arbitrary frame as if the replica had sent it. */
    void inject(int replica, Bytes frame) {
        listener.onFrame(replica, frame);
    }

    synchronized boolean isClosed() {
        return closed;
    }

    @Override
    public ScheduledExecutorService executor() {
        return executor;
    }

    @Override
    public TickTimer tickTimer() {
        return tickTimer;
    }

    @Override
    public boolean isOnExecutor() {
        return executor.isCurrent();
    }

    @Override
    public synchronized void close() {
        closed = true;
        executor.shutdown();
    }
}
