package io.pbft.client;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.client.core.ClientReport;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.OutstandingLimit;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierContext;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client of a replicated service. It accepts a result only if at least f + 1 replicas agree on it, so up to f faulty
 * replicas cannot forge one.
 *
 * <pre>{@code
 * try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
 *     CompletableFuture<Reply> reply = client.submit(operation);    // asynchronous
 *     Reply done = client.call(operation);                          // blocking
 *     Reply seen = client.query(question, ReadMode.FAST);
 * }
 * }</pre>
 *
 * <p>Each client has one identity in the cluster. A process with many identities can run its clients on shared {@link
 * ClientThreads}.
 *
 * <p>The client is thread-safe, and one instance can serve a whole process. Operations that are queued at the same time
 * share one signature. Concurrent operations may be executed in any order. To enforce an order, wait for the first
 * result before submitting the next operation.
 *
 * <p><b>Retries.</b> Every operation is executed at most once. The client retransmits it under the same number until a
 * reply arrives, so the application does not need to retry. If the deadline passes, the exception type describes the
 * state of the operation. After a {@link NotSentException}, it will never be executed. After an {@link
 * OutcomeUnknownException}, it may be executed, and {@link OutcomeUnknownException#later()} delivers the outcome if
 * that becomes known.
 *
 * <p>Futures fail with a {@link PbftException}: {@link OperationFailedException}, {@link RejectedException}, {@link
 * OverloadedException}, {@link NotSentException}, {@link OutcomeUnknownException}, {@link ReadTimeoutException} or
 * {@link ClosedException}. Cancelling a future stops the wait, but an operation that was already sent may still be
 * executed.
 */
public final class PbftClient implements AutoCloseable {
    /**
     * The capacity of the cache of verified signatures, at about 250 bytes per entry. Retransmitted and fetched results
     * repeat earlier signatures.
     */
    private static final int SIGNATURE_CACHE_ENTRIES = 4_096;

    private static final Logger LOG = LoggerFactory.getLogger(PbftClient.class);

    private static final String INTERRUPTED_MESSAGE = "interrupted while waiting for the outcome";

    private final ClientConfig config;
    private final Network network;
    private final Optional<ClientThreads> sharedThreads;
    private final ClientLoop loop;

    private PbftClient(
            ClientConfig config,
            Network network,
            Function<ClusterConfig, Verifier> verifiers,
            Optional<ClientThreads> sharedThreads,
            @Nullable OperationLog log,
            boolean opensSession) {
        this.config = config;
        this.network = network;
        this.sharedThreads = sharedThreads;
        this.loop = new ClientLoop(config, network, verifiers, log);
        sharedThreads.ifPresent(threads -> threads.register(this));
        loop.start(opensSession);
    }

    /**
     * Creates a client. It connects in the background and reconnects automatically. Operations that are submitted while
     * it is disconnected are queued.
     *
     * @throws ConfigException if the configuration is invalid; the message names the field
     */
    public static PbftClient connect(ClientConfig config) {
        return connect(config, new NettyNetwork(config, Optional.empty()));
    }

    /**
     * Creates a client that runs on shared threads, for processes with many identities.
     *
     * @throws ConfigException if the configuration is invalid; the message names the field
     * @throws ClosedException if {@code threads} is closed
     */
    public static PbftClient connect(ClientConfig config, ClientThreads threads) {
        Optional<ClientThreads> shared = Optional.of(threads);
        return new PbftClient(
                config,
                new NettyNetwork(config, shared),
                cluster -> threads.sharedVerifier(config, cluster),
                shared,
                null,
                true);
    }

    /**
     * Creates a client with the default limits.
     *
     * @param keyFile the client's private key file, as written by {@code pbft init}
     * @throws ConfigException if the key file cannot be used
     * @throws NotAuthorisedException if the client is not in the configuration or has a different key there
     */
    public static PbftClient connect(ClusterConfig cluster, int clientId, Path keyFile) {
        return connect(ClientConfig.of(cluster, clientId, keyFile));
    }

    /** Internal. Creates a client whose requests wait for a log. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static PbftClient connectLogged(ClientConfig config, OperationLog log) {
        return connect(config, new NettyNetwork(config, Optional.empty()), log);
    }

    /** Internal. Creates a client for certified reads. Unlike other clients, it orders no probe of a session at its start. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static PbftClient connectWithoutSession(ClientConfig config) {
        return connect(config, new NettyNetwork(config, Optional.empty()), null, false);
    }

    /** Creates a client that uses the given network. */
    static PbftClient connect(ClientConfig config, Network network) {
        return connect(config, network, null);
    }

    static PbftClient connect(ClientConfig config, Network network, @Nullable OperationLog log) {
        return connect(config, network, log, true);
    }

    private static PbftClient connect(
            ClientConfig config, Network network, @Nullable OperationLog log, boolean opensSession) {
        NodeId self = NodeId.client(config.clientId());
        return new PbftClient(
                config,
                network,
                cluster -> new Verifier(
                        VerifierContext.of(cluster).withSelf(self), config.scheme(), SIGNATURE_CACHE_ENTRIES),
                Optional.empty(),
                log,
                opensSession);
    }

    /** Submits an operation with the default {@link ClientConfig#deadline()}. */
    public CompletableFuture<Reply> submit(Bytes operation) {
        return submit(operation, config.deadline());
    }

    /**
     * Submits an operation for ordering and execution on all replicas. The future completes once f + 1 replicas agree
     * on the result.
     *
     * @param operation the operation, at most {@link Limits#OPERATION_BYTES_MAX} bytes
     * @param deadline the maximum time to wait for the outcome. With {@link ClientConfig.WhenFull#WAIT}, it includes
     *     the time spent waiting for capacity
     * @throws IllegalArgumentException if the operation is too large or the deadline is not positive
     */
    public CompletableFuture<Reply> submit(Bytes operation, Duration deadline) {
        return startCall(operation, PendingCall.Kind.OPERATION, deadline, false);
    }

    /**
     * Internal. Submits an operation of a client with a log. The deadline applies only until the operation is sent. The
     * caller must enforce {@link Limits#OPERATION_BYTES_MAX}.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void submitLogged(Bytes operation, OperationLog.Entry entry) {
        admitAndEnqueue(loggedCall(operation, entry), toCappedNanos(config.deadline()));
    }

    /**
     * Internal. Sends a logged request of an earlier process again, and completes the entries, whose keys are operation
     * numbers. The previous request must have completed, and this client must be used for nothing else.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void resubmit(Request request, Map<Long, ? extends OperationLog.Entry> entries) {
        Map<Long, PendingCall> calls = new TreeMap<>();
        entries.forEach((number, entry) ->
                calls.put(number, loggedCall(request.operation((int) (number - request.firstNumber())), entry)));
        loop.resubmit(request, calls);
    }

    private PendingCall loggedCall(Bytes operation, OperationLog.Entry entry) {
        long deadlineNanos = loop.clock.nanoTime() + toCappedNanos(config.deadline());
        PendingCall call = new PendingCall(operation, PendingCall.Kind.OPERATION, deadlineNanos, true, loop::cancel);
        call.logEntry = entry;
        // The entry is attached first, so that it has logged the outcome before the loop builds its next request.
        CompletableFuture<Reply> unused = call.whenComplete(entry::completed);
        return call;
    }

    /** Submits a read with the default {@link ClientConfig#deadline()}. */
    public CompletableFuture<Reply> read(Bytes operation, ReadMode mode) {
        return read(operation, mode, config.deadline());
    }

    /**
     * Submits a read-only operation. If the read has to be ordered, the state machine executes it like any other
     * operation. The command of a typed service is rejected instead, unless the mode is {@link ReadMode#ORDERED}.
     *
     * @throws IllegalArgumentException if the operation is too large or the deadline is not positive
     */
    public CompletableFuture<Reply> read(Bytes operation, ReadMode mode, Duration deadline) {
        return startCall(operation, toCallKind(mode), deadline, false);
    }

    /** Internal. Submits a linearizable read that is repeated instead of being ordered, so that it can change nothing. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public CompletableFuture<Reply> readWithoutOrdering(Bytes operation, Duration deadline) {
        return startCall(operation, PendingCall.Kind.NEVER_ORDERED_READ, deadline, false);
    }

    private static PendingCall.Kind toCallKind(ReadMode mode) {
        return switch (mode) {
            case ORDERED -> PendingCall.Kind.ORDERED_READ;
            case FAST -> PendingCall.Kind.FAST_READ;
            case STALE -> PendingCall.Kind.STALE_READ;
            case FAST_RESULT_ONLY -> PendingCall.Kind.FAST_RESULT_ONLY_READ;
            case CERTIFIED -> PendingCall.Kind.CERTIFIED_READ;
        };
    }

    /**
     * Submits an operation and waits for its result.
     *
     * @throws PbftException if the operation fails, or {@link OutcomeUnknownException} if the thread is interrupted
     */
    public Reply call(Bytes operation) {
        return callAndWait(operation, PendingCall.Kind.OPERATION);
    }

    /**
     * Submits a read and waits for its result.
     *
     * @throws PbftException if the read fails, or {@link OutcomeUnknownException} if the thread is interrupted
     */
    public Reply query(Bytes operation, ReadMode mode) {
        return callAndWait(operation, toCallKind(mode));
    }

    private Reply callAndWait(Bytes operation, PendingCall.Kind kind) {
        requireNotOnLoopThread();
        CompletableFuture<Reply> future = startCall(operation, kind, config.deadline(), true);
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            CompletableFuture<Reply> later = new CompletableFuture<>();
            var unused = finalOutcome(future)
                    .whenComplete((reply, wrapped) ->
                            loop.callbacks.complete(later, reply, wrapped == null ? null : wrapped.getCause()));
            throw new OutcomeUnknownException(INTERRUPTED_MESSAGE, later);
        } catch (ExecutionException e) {
            throw unwrapCause(e);
        }
    }

    /**
     * Waits for a client's future, or a future derived from it, and throws its failure unwrapped.
     *
     * @throws PbftException if the future fails. If the thread is interrupted, this is an {@link
     *     OutcomeUnknownException} and the future remains usable
     * @throws CancellationException if the future was cancelled
     */
    public static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new OutcomeUnknownException(INTERRUPTED_MESSAGE, finalOutcome(future));
        } catch (ExecutionException e) {
            throw unwrapCause(e);
        }
    }

    /** Follows a call beyond its deadline. A failure is the cause of a {@code CompletionException}. */
    private static CompletableFuture<Reply> finalOutcome(CompletableFuture<?> call) {
        return call.thenApply(result -> {
                    if (result instanceof Reply reply) {
                        return reply;
                    }
                    throw new IllegalStateException("the outcome is not a Reply; get it from the original future");
                })
                .exceptionallyCompose(wrapped -> wrapped.getCause() instanceof OutcomeUnknownException unknown
                        ? unknown.later()
                        : CompletableFuture.failedFuture(wrapped));
    }

    private static RuntimeException unwrapCause(ExecutionException e) {
        if (e.getCause() instanceof PbftException failure) {
            // The stack of the client's thread would not lead the reader to the application's call.
            failure.setStackTrace(e.getStackTrace());
        }
        return e.getCause() instanceof RuntimeException cause
                ? cause
                : new IllegalStateException("the operation's future failed", e);
    }

    private CompletableFuture<Reply> startCall(
            Bytes operation, PendingCall.Kind kind, Duration deadline, boolean waitedFor) {
        requireAllowedSize(operation);
        if (deadline.isNegative() || deadline.isZero()) {
            throw new IllegalArgumentException("the deadline must be positive, but is " + deadline);
        }
        if (config.listener() == CallListener.NONE) {
            return admitAndEnqueue(operation, kind, deadline, waitedFor);
        }
        CallListener.Ongoing ongoing =
                config.listener().begins(new CallListener.Asked(config.clientId(), toReadMode(kind), operation.size()));
        CompletableFuture<Reply> future;
        try {
            future = admitAndEnqueue(requireAllowedSize(ongoing.sent(operation)), kind, deadline, waitedFor);
        } catch (RuntimeException e) {
            notifyListener(ongoing, null, e);
            throw e;
        }
        CompletableFuture<Reply> observed =
                future.whenComplete((reply, failure) -> notifyListener(ongoing, reply, failure));
        // Blocking calls return only after the listener has run. Asynchronous callers get the original future, because
        // cancelling a dependent stage would not cancel the call.
        return waitedFor ? observed : future;
    }

    @CanIgnoreReturnValue
    private static Bytes requireAllowedSize(Bytes operation) {
        if (operation.size() > Limits.OPERATION_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "an operation may have at most " + Limits.OPERATION_BYTES_MAX + " bytes, not " + operation.size());
        }
        return operation;
    }

    private static void notifyListener(
            CallListener.Ongoing ongoing, @Nullable Reply reply, @Nullable Throwable failure) {
        try {
            if (reply != null) {
                ongoing.answered(reply);
            } else if (failure != null) {
                ongoing.failed(failure);
            }
        } catch (Throwable e) {
            // A listener failure must not change the outcome of the operation.
            LOG.warn("the CallListener threw an exception", e);
        }
    }

    /** Listeners of earlier releases know only three modes, and traces are labeled with them. */
    private static ReadMode toReadMode(PendingCall.Kind kind) {
        return switch (kind) {
            case OPERATION, ORDERED_READ -> ReadMode.ORDERED;
            case FAST_READ, FAST_RESULT_ONLY_READ, NEVER_ORDERED_READ, CERTIFIED_READ -> ReadMode.FAST;
            case STALE_READ -> ReadMode.STALE;
        };
    }

    private CompletableFuture<Reply> admitAndEnqueue(
            Bytes operation, PendingCall.Kind kind, Duration deadline, boolean waitedFor) {
        long waitNanos = toCappedNanos(deadline);
        PendingCall call = new PendingCall(operation, kind, loop.clock.nanoTime() + waitNanos, waitedFor, loop::cancel);
        if (!waitedFor && LOG.isDebugEnabled()) {
            call.origin = new Throwable("the call was submitted here");
        }
        admitAndEnqueue(call, waitNanos);
        return call;
    }

    private void admitAndEnqueue(PendingCall call, long waitNanos) {
        boolean shouldWait = config.whenFull() == ClientConfig.WhenFull.WAIT && !loop.isOnLoopThread();
        boolean isWrite = call.kind == PendingCall.Kind.OPERATION;
        OutstandingLimit limit = isWrite ? loop.writeLimit : loop.readLimit;
        switch (limit.acquire(call.operation.size(), shouldWait ? waitNanos : 0)) {
            case ADMITTED -> {
                call.admittedBy = limit;
                loop.begin(call);
            }
            case FULL ->
                call.completeExceptionally(new OverloadedException("the client reached its limit of "
                        + config.outstandingMax() + " outstanding operations or " + config.outstandingBytesMax()
                        + " bytes" + (isWrite ? ", which includes operations with an unknown outcome" : "")
                        + ". The call was not sent, so retry it later"));
            case CLOSED -> call.completeExceptionally(new ClosedException("the client is closed"));
            case INTERRUPTED ->
                call.completeExceptionally(
                        new NotSentException("interrupted while waiting for capacity; the operation was not sent"));
        }
    }

    /**
     * Subscribes to the events that the state machine emits. If the client already has 4,096 subscriptions, the new one ends
     * immediately with an {@link OverloadedException}.
     *
     * <pre>{@code
     * Reply seen = client.query(question, ReadMode.FAST);
     * // No event between the read and the subscription is missed.
     * Following following = client.follow(prefix, Place.endOf(seen.seq()), follower);
     * }</pre>
     *
     * @param prefix the key prefix of the events to receive. An empty prefix matches all events, including those of
     *     named services. For a named service, start the prefix with {@link io.pbft.protocol.service.Service#prefix}
     * @param after the position to start after: the position of the last event that the application processed, {@link
     *     Place#START} or {@link Place#NOW}
     */
    public Following follow(Bytes prefix, Place after, Follower<Emitted> follower) {
        return follow(prefix, Bytes.EMPTY, after, follower);
    }

    /**
     * Subscribes to the events whose keys have a prefix and sort before an upper bound.
     *
     * @param below the exclusive upper bound for keys, or empty for no bound
     */
    public Following follow(Bytes prefix, Bytes below, Place after, Follower<Emitted> follower) {
        if (prefix.size() > Limits.KEY_BYTES_MAX || below.size() > Limits.KEY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "the prefix and the upper bound may have at most " + Limits.KEY_BYTES_MAX + " bytes each");
        }
        Following following =
                new Following(new Following.SubscriptionRange(prefix, below, after), follower, loop.callbacks, loop);
        loop.subscribe(following);
        return following;
    }

    /** Prevents the deadlock that would occur if a callback on the client's thread waited for the client. */
    private void requireNotOnLoopThread() {
        if (loop.isOnLoopThread()) {
            throw new IllegalStateException("a callback on the client's own thread cannot wait for the client;"
                    + " configure a callback executor, or use the asynchronous methods");
        }
    }

    /** Converts to nanoseconds, capped at half of the range of a long so that sums do not overflow. */
    private static long toCappedNanos(Duration time) {
        return time.toSeconds() > 4_000_000_000L ? Long.MAX_VALUE / 2 : time.toNanos();
    }

    /**
     * Returns the latest known cluster configuration, including the changes to members and parameters that the replicas
     * have proven. Use it to verify a new {@link Receipt}. Saving it as {@code cluster.json} spares the next start from
     * replaying those changes.
     */
    public ClusterConfig cluster() {
        return loop.cluster();
    }

    /** Returns a snapshot of the client's state. The future fails with a {@link ClosedException} after closing. */
    public CompletableFuture<ClientStatus> status() {
        return loop.report().thenApply(ClientStatus::new);
    }

    /** Returns a detailed snapshot that may change between releases. Applications should use {@link #status}. */
    public CompletableFuture<ClientReport> report() {
        return loop.report();
    }

    /** Internal. Returns the number of replicas that the client is connected to, which is 0 after closing. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public CompletableFuture<Integer> connectedReplicas() {
        return loop.connectedReplicas();
    }

    /** Internal. Returns a future that fails if an internal error stops the client, before its outstanding calls fail. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public CompletableFuture<Void> internalError() {
        return loop.internalError;
    }

    /** Closes the client within {@link ClientConfig#closeTimeout()}. */
    @Override
    public void close() {
        close(config.closeTimeout());
    }

    /**
     * Stops accepting calls, waits for the outstanding ones and closes the connections. When the timeout expires,
     * unsent operations fail with a {@link ClosedException} and sent operations with an {@link
     * OutcomeUnknownException}. This method is idempotent.
     *
     * @return the number of operations whose outcome is unknown, or 0 if a callback on the client's own thread calls
     *     this method, because that thread cannot wait
     */
    public int close(Duration timeout) {
        CompletableFuture<Integer> unknown = startClosing(timeout);
        if (loop.isOnLoopThread()) {
            return unknown.getNow(0);
        }
        int count = unknown.join();
        network.close();
        sharedThreads.ifPresent(threads -> threads.unregister(this));
        return count;
    }

    /** Starts closing without waiting, so that many clients can be closed in parallel. */
    void startClosing() {
        var unused = startClosing(config.closeTimeout());
    }

    private CompletableFuture<Integer> startClosing(Duration timeout) {
        return loop.close(loop.clock.nanoTime() + toCappedNanos(timeout));
    }
}
