package io.pbft.etcd;

import io.pbft.client.ClientConfig;
import io.pbft.client.ClosedException;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OverloadedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.core.Callback;
import io.pbft.etcd.core.Effects;
import io.pbft.etcd.core.FrontEnd;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Service;
import io.pbft.transport.HeapShares;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the front end's core on an executor, and connects it to a cluster client. Every input passes through a queue,
 * even on the executor's own thread. Callbacks therefore never re-enter the core, and the inputs that arrive together
 * form one round. If the executor falls behind, the server's other threads run rounds too, one at a time. Thread-safe.
 */
final class Driver {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterEtcd.class);
    private static final Bytes SERVICE_PREFIX = Service.prefix(EtcdMachine.SERVICE);

    /** The time for one command, which covers a few view changes. */
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(15);

    private static final int TICK_MILLIS = 20;

    /** A round ends after this many inputs, so that a steady stream of requests cannot delay their commands. */
    private static final int ROUND_INPUTS_MAX = 4_096;

    /** The size of the queued requests above which {@link #admit} applies backpressure. */
    private static final long QUEUED_BYTES_MAX = 2 << 20;

    private static final int REQUEST_OVERHEAD_BYTES = 256;

    // A larger heap brings no benefit beyond these sizes.
    private static final long MEMORY_BYTES_MAX = 4L << 30;
    private static final long RESPONSE_BYTES_MAX = 512 << 20;
    private static final long EVENT_BYTES_MAX = 16 << 20;

    /** The client's limit must fit all commands in flight, or it would reject heartbeats. */
    private static final int SENT_BYTES_MIN = 4 << 20;

    private static final long WATCH_WINDOW_BYTES = 1 << 20;

    private final PbftClient client;
    private final ScheduledExecutorService loop;
    private final FrontEnd core;

    /** {@link #admit} bounds the server's requests. Replies and acknowledgments follow from the core's limited output. */
    private final Queue<Runnable> inputs = new ConcurrentLinkedQueue<>();

    /** The size of the requests that have been admitted since a round last emptied the queue. */
    private final AtomicLong queuedBytes = new AtomicLong();

    /** Held during a round. It is fair, so that the thread of a flooded connection cannot starve the other threads. */
    private final Lock roundLock = new ReentrantLock(true);

    private final AtomicBoolean roundScheduled = new AtomicBoolean();
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private final CompletableFuture<Throwable> crashCause = new CompletableFuture<>();
    private final List<Runnable> leaderLostActions = new CopyOnWriteArrayList<>();
    private volatile ResponseHeader header;
    private volatile boolean hasLeader;
    private volatile boolean leaderLost;
    private volatile boolean stopped;
    private volatile @Nullable ScheduledFuture<?> tickTimer;
    private String loggedFailure = "";
    private long nextTimeoutLogNanos = System.nanoTime();
    private boolean hasWatched;
    private long scheduledFlushMillis = Long.MIN_VALUE;

    Driver(
            ClientConfig config,
            ScheduledExecutorService loop,
            ClusterEtcd.Options options,
            long memberId,
            HeapShares shares) {
        long clusterId = (config.cluster().clusterId().toBytes().getLong(0) >>> 2) + 1;
        FrontEnd.Settings settings = new FrontEnd.Settings(
                clusterId,
                memberId != 0 ? memberId : clusterId + 1 + config.clientId(),
                new SecureRandom().nextLong() & Long.MAX_VALUE,
                options.progressInterval().toMillis(),
                options.autoCompactionRevisions(),
                options.autoCompactionAge().toMillis(),
                Math.min(RESPONSE_BYTES_MAX, shares.dataBytes() / 6 * 5),
                Math.min(EVENT_BYTES_MAX, shares.dataBytes() / 6),
                WATCH_WINDOW_BYTES,
                shares.watchBytes(),
                shares.callBytes());
        this.loop = loop;
        this.core = new FrontEnd(settings, this::send);
        this.header = core.header();
        // The client holds copies of some of the calls, and the results that the core has yet to read.
        int sentBytes = (int) Math.min(config.outstandingBytesMax(), Math.max(SENT_BYTES_MIN, shares.callBytes() / 2));
        this.client = PbftClient.connect(config.withCallbacks(Runnable::run)
                .withOutstandingMax(config.outstandingMax(), sentBytes)
                .withReceiveBytesMax(
                        Math.clamp(shares.callBytes(), ClientConfig.RECEIVE_BYTES_MIN, config.receiveBytesMax()))
                .withWhenFull(ClientConfig.WhenFull.FAIL_FAST));
    }

    /** The share for connections fits the largest response as JSON; see {@code ResponseMemory}. */
    static HeapShares divide(long memoryBytes) {
        return HeapShares.divide(Math.min(memoryBytes, MEMORY_BYTES_MAX), 40, 10, 10, 25);
    }

    void start() {
        tickTimer = loop.scheduleWithFixedDelay(this::runRound, 0, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** A subscription costs each replica a request and a response per batch, so it starts with the first watch. */
    private void subscribe() {
        var unused = client.follow(SERVICE_PREFIX, Place.NOW, new ChangeSubscriber());
    }

    <T> CompletableFuture<T> call(BiConsumer<FrontEnd, Callback<T>> request) {
        ResponseFuture<T> response = new ResponseFuture<>();
        enqueue(() -> {
            if (stopped) {
                response.fail(new EtcdException(EtcdError.STOPPED));
            } else {
                request.accept(core, response);
            }
        });
        return response;
    }

    Watch.Stream watch(Watch.Listener listener) {
        WatchStreamProxy stream = new WatchStreamProxy();
        enqueue(() -> {
            if (stopped) {
                listener.onError(new EtcdException(EtcdError.STOPPED));
            } else {
                stream.target = core.watch(listener);
                if (!hasWatched) {
                    hasWatched = true;
                    subscribe();
                }
            }
        });
        return stream;
    }

    /**
     * Counts a request that is about to be queued. If the queue is full, the caller first runs a round, and reads no
     * further requests meanwhile. Rejecting the request instead would let one client end the watches and renewals of
     * all others. A round never waits for the cluster.
     */
    void admit(int requestBytes) {
        if (queuedBytes.addAndGet((long) REQUEST_OVERHEAD_BYTES + requestBytes) > QUEUED_BYTES_MAX) {
            runRound();
        }
    }

    private void enqueue(Runnable input) {
        inputs.add(input);
        if (stopped) {
            // The executor may have ended. Inputs no longer use the core, so any thread can run them.
            runInputs(Integer.MAX_VALUE);
        } else {
            schedule();
        }
    }

    private void schedule() {
        if (!roundScheduled.get() && roundScheduled.compareAndSet(false, true)) {
            try {
                loop.execute(this::runRound);
            } catch (RejectedExecutionException e) {
                LOG.debug("The executor of the etcd front end has been shut down", e);
                stopped = true;
                runInputs(Integer.MAX_VALUE);
            }
        }
    }

    /** Returns whether it has emptied the queue. */
    private boolean runInputs(int max) {
        for (int i = 0; i < max; i++) {
            Runnable input = inputs.poll();
            if (input == null) {
                return true;
            }
            input.run();
        }
        return false;
    }

    private void runRound() {
        roundLock.lock();
        try {
            runLockedRound();
        } finally {
            roundLock.unlock();
        }
    }

    private void runLockedRound() {
        if (stopped) {
            return;
        }
        try {
            roundScheduled.set(true);
            long nowMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
            core.tick(nowMillis);
            long admittedBytes = queuedBytes.get();
            if (runInputs(ROUND_INPUTS_MAX)) {
                queuedBytes.addAndGet(-admittedBytes);
            }
            if (!stopped) {
                core.flush();
                scheduleFlush(nowMillis);
                publishStatus();
            }
        } catch (RuntimeException | Error e) {
            // The core may be inconsistent, and continuing could make a watcher miss events without noticing.
            stopped = true;
            crashCause.complete(e);
            try {
                // Logging can fail too, for example if the heap is full.
                LOG.error("The etcd front end stopped because of an internal error. Restart it.", e);
            } finally {
                stop();
            }
        }
        roundScheduled.set(false);
        if (!inputs.isEmpty()) {
            schedule();
        }
    }

    private void scheduleFlush(long nowMillis) {
        long deadline = core.flushDeadlineMillis();
        if (deadline > nowMillis && deadline != scheduledFlushMillis) {
            scheduledFlushMillis = deadline;
            var unused = loop.schedule(this::runRound, deadline - nowMillis, TimeUnit.MILLISECONDS);
        }
    }

    /** Makes the core's state visible to other threads, and reports changes in the cluster's availability. */
    private void publishStatus() {
        header = core.header();
        if (core.hasLeader() && !hasLeader) {
            hasLeader = true;
            loggedFailure = "";
            if (!ready.complete(null)) {
                LOG.info("The cluster is executing requests again");
            }
        } else if (!core.hasLeader() && hasLeader) {
            LOG.warn("The cluster has not executed a heartbeat for two seconds");
            hasLeader = false;
        }
        ClusterConfig cluster = client.cluster();
        boolean wasLost = leaderLost;
        leaderLost = !hasLeader
                && core.isLeaderLost(cluster.parameters(), cluster.quorum().faulty());
        if (leaderLost && !wasLost) {
            LOG.warn("This front end gets no replies from the cluster, so calls that require a leader fail");
            leaderLostActions.forEach(Runnable::run);
        }
        EtcdException failure = core.heartbeatFailure();
        if (failure != null && failure.error() == EtcdError.REJECTED) {
            String message = String.valueOf(failure.getMessage());
            if (!ready.completeExceptionally(failure) && !message.equals(loggedFailure)) {
                LOG.warn("{}", message);
            }
            loggedFailure = message;
        }
    }

    private void send(long id, Effects.Mode mode, Bytes command) {
        Bytes operation = SERVICE_PREFIX.concat(command);
        CompletableFuture<Reply> reply = switch (mode) {
            case ORDERED -> client.submit(operation, COMMAND_TIMEOUT);
            case FAST -> client.read(operation, ReadMode.FAST_RESULT_ONLY, COMMAND_TIMEOUT);
            case STALE -> client.read(operation, ReadMode.STALE, COMMAND_TIMEOUT);
        };
        var unused = reply.whenComplete((done, failure) -> enqueueInput(() -> complete(id, done, failure)));
    }

    private void enqueueInput(Runnable input) {
        enqueue(() -> {
            if (!stopped) {
                input.run();
            }
        });
    }

    private void complete(long id, @Nullable Reply reply, @Nullable Throwable failure) {
        if (reply != null) {
            core.onResponse(id, reply.result());
        } else if (failure instanceof RejectedException rejected
                && rejected.reason() == RejectedException.Reason.RESULTS_FULL) {
            core.onResponse(id, Bytes.EMPTY);
        } else {
            EtcdException error = toEtcdException(failure);
            if (failure != null && error.error() == EtcdError.TIMEOUT) {
                logTimeout(failure);
            }
            core.onFailure(id, error);
        }
    }

    /** Applications receive only etcd's fixed text, so the log must name the cause, for example a revoked key. */
    private void logTimeout(Throwable failure) {
        long now = System.nanoTime();
        if (now - nextTimeoutLogNanos >= 0) {
            nextTimeoutLogNanos = now + COMMAND_TIMEOUT.toNanos();
            LOG.warn("A request to the cluster failed: {}", failure.getMessage());
        }
    }

    private static EtcdException toEtcdException(@Nullable Throwable failure) {
        String message = String.valueOf(failure == null ? null : failure.getMessage());
        if (failure instanceof OperationFailedException && message.contains("no service of that name")) {
            return new EtcdException(
                    EtcdError.REJECTED,
                    "its etcd service is not active. Upgrade all replicas, and then run"
                            + " 'pbft upgrade activate --service etcd=2'");
        }
        if (failure instanceof OperationFailedException || failure instanceof RejectedException) {
            return new EtcdException(EtcdError.REJECTED, message);
        }
        if (failure instanceof OverloadedException) {
            return new EtcdException(EtcdError.TOO_MANY_REQUESTS);
        }
        LOG.debug("A command failed: {}", message);
        return new EtcdException(failure instanceof ClosedException ? EtcdError.STOPPED : EtcdError.TIMEOUT);
    }

    CompletableFuture<Void> ready() {
        return ready.copy();
    }

    CompletableFuture<Throwable> crashCause() {
        return crashCause.copy();
    }

    ResponseHeader header() {
        return header;
    }

    boolean hasLeader() {
        return hasLeader;
    }

    boolean isLeaderLost() {
        return leaderLost;
    }

    void onLeaderLost(Runnable action) {
        leaderLostActions.add(action);
    }

    /** Runs within a round. It reports no lost leader, because clients would then close their watches for good. */
    private void stop() {
        stopped = true;
        hasLeader = false;
        try {
            core.stop();
        } finally {
            // The error that caused the stop, such as a full heap, may have occurred again.
            ready.completeExceptionally(new EtcdException(EtcdError.STOPPED));
            runInputs(Integer.MAX_VALUE);
        }
    }

    void close() {
        ScheduledFuture<?> timer = tickTimer;
        if (timer != null) {
            timer.cancel(false);
        }
        enqueueInput(this::stop);
        client.close(Duration.ofSeconds(1));
    }

    /** A future that the core completes. */
    private static final class ResponseFuture<T> extends CompletableFuture<T> implements Callback<T> {
        @Override
        public void succeed(T value) {
            complete(value);
        }

        @Override
        public void fail(EtcdException error) {
            completeExceptionally(error);
        }
    }

    /** Forwards the calls on a watch stream to the core. */
    private final class WatchStreamProxy implements Watch.Stream {
        private Watch.@Nullable Stream target;

        private void forward(Consumer<Watch.Stream> action) {
            enqueueInput(() -> {
                if (target != null) {
                    action.accept(target);
                }
            });
        }

        @Override
        public void send(Watch.WatchRequest request) {
            forward(stream -> stream.send(request));
        }

        @Override
        public void acknowledge() {
            forward(Watch.Stream::acknowledge);
        }

        @Override
        public void close() {
            forward(Watch.Stream::close);
        }
    }

    /** Forwards the revisions that the state machine emits, so that watchers need not poll. */
    private final class ChangeSubscriber implements Follower<Emitted> {
        private boolean subscribed;

        @Override
        public void onEvents(List<Emitted> events) {
            long revision = events.get(events.size() - 1).body().getLong(0);
            enqueueInput(() -> core.onCommitted(revision));
        }

        @Override
        public void onQuiet(Place place, Instant asOf) {
            if (!subscribed) {
                subscribed = true;
                enqueueInput(() -> core.setSubscribed(true));
            }
        }

        @Override
        public void onEnd(PbftException cause) {
            enqueueInput(() -> core.setSubscribed(false));
            if (cause instanceof EventsEndedException ended && ended.reason() == EventsEndedException.Reason.GONE) {
                subscribe();
            }
        }
    }
}
