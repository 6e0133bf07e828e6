package io.pbft.etcd.server;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.rpc.Call;
import io.pbft.etcd.rpc.GrpcStatusCode;
import io.pbft.etcd.rpc.Method;
import io.pbft.etcd.rpc.RpcException;
import io.pbft.transport.BufferLimit;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The life cycle of one call, for both protocols. It passes requests to the method's handler and writes the responses in
 * order. Only the methods of {@link Call} may be used outside the connection's event loop.
 */
abstract class ServerCall implements Call {
    /** etcd's limit for a gRPC message. It leaves a margin above the 1.5 MiB that a write may have. */
    static final int MESSAGE_BYTES_MAX = 2 << 20;

    /** A call stops reading requests while it has this many responses that are pending or not yet written. */
    private static final int BACKLOG_MAX = 1_024;

    /** The objects of a request that has no response yet, without its content. */
    private static final int REQUEST_BYTES = 512;

    private record PendingResponse(CompletableFuture<?> future, int requestBytes) {}

    final BufferLimit.Account account;
    private final ServerContext endpoint;
    private final Channel channel;
    private final Method method;
    private final Queue<PendingResponse> pendingResponses = new ArrayDeque<>(1);

    /** The writes that {@link #send} has requested. They wait here only while the connection yields. */
    private final Queue<Runnable> requestedWrites = new ArrayDeque<>(1);

    private Method.@Nullable Handler handler;
    private @Nullable Runnable endAction;
    private @Nullable Future<?> deadlineTimer;
    private int pendingWriteCount;
    private int admittedBytes;
    private long heldBytes;
    private boolean requiresLeader;
    private boolean ended;

    ServerCall(ServerContext endpoint, BufferLimit.Account account, Method method) {
        this.endpoint = endpoint;
        this.account = account;
        this.channel = account.channel;
        this.method = method;
    }

    /** Returns the next request, or null if no complete request is available. */
    abstract @Nullable Object nextRequest(Class<?> type);

    /** Returns whether the client has finished sending. It is called only after {@link #nextRequest} returned null. */
    abstract boolean requestsEnded();

    /** Writes a response on a stream. */
    abstract ChannelFuture write(Object response);

    /** Writes the only response of a unary call, and the status of success. */
    abstract void writeUnaryResponse(Object response);

    /** Ends the call with an error, or successfully if there is none. */
    abstract void writeStatus(@Nullable RpcException error);

    static RpcException tooLargeException(long bytes) {
        return new RpcException(
                GrpcStatusCode.RESOURCE_EXHAUSTED,
                "grpc: received message larger than max (" + bytes + " vs. " + MESSAGE_BYTES_MAX + ")");
    }

    /** Applies backpressure before {@link #nextRequest} returns a request of this encoded size. */
    final void admit(int requestBytes) {
        admittedBytes = REQUEST_BYTES + requestBytes;
        hold(admittedBytes);
        endpoint.etcd().admit(requestBytes);
    }

    /** Charges the connection for bytes until this call ends, or releases bytes earlier if the number is negative. */
    final void hold(long bytes) {
        if (!ended) {
            heldBytes += bytes;
            account.add(bytes);
        }
    }

    /** Fails this call whenever the cluster is unavailable, as clients request with the header {@code hasleader}. */
    final void requireLeader() {
        if (method.kind() != Method.Kind.UNARY) {
            requiresLeader = true;
            endpoint.streamsRequiringLeader().add(this);
        }
        // The check follows the registration so that a concurrent loss cannot be missed.
        if (endpoint.etcd().isLeaderLost()) {
            finish(RpcException.of(new EtcdException(EtcdError.NO_LEADER)));
        }
    }

    final void expireAfter(long nanos) {
        deadlineTimer = channel.eventLoop()
                .schedule(
                        () -> finish(new RpcException(GrpcStatusCode.DEADLINE_EXCEEDED, "context deadline exceeded")),
                        nanos,
                        TimeUnit.NANOSECONDS);
    }

    /** Makes all progress that is possible without waiting. */
    final void advance() {
        try {
            boolean progressed = true;
            while (progressed && !ended && account.isOpen()) {
                if (account.shouldYield()) {
                    runOnEventLoop(this::advance);
                    return;
                }
                progressed = writeReadyResponse() || readRequest();
            }
        } catch (RuntimeException | Error e) {
            abort(e);
        }
    }

    /** Ends the call after any failure, including a lack of memory. The event loop would only log it. */
    private void abort(Throwable failure) {
        boolean reported = false;
        try {
            if (!ended) {
                finish(RpcException.of(failure));
                reported = true;
            }
        } finally {
            if (!reported) {
                // The call has ended, but its client may lack the status. This closes the connection.
                channel.pipeline().fireExceptionCaught(failure);
            }
        }
    }

    private boolean writeReadyResponse() {
        if (!requestedWrites.isEmpty()) {
            requestedWrites.remove().run();
            return true;
        }
        PendingResponse oldest = pendingResponses.peek();
        if (oldest == null || !oldest.future().isDone()) {
            return false;
        }
        hold(-pendingResponses.remove().requestBytes());
        Object response = oldest.future().join();
        if (method.kind() == Method.Kind.UNARY) {
            writeUnaryResponse(Objects.requireNonNull(response));
            endWithoutStatus();
        } else if (response != null) {
            writeStreamResponse(response, () -> {});
        }
        return true;
    }

    private boolean readRequest() {
        boolean single = method.kind().hasSingleRequest();
        if ((single && handler != null) || pendingResponses.size() + pendingWriteCount >= BACKLOG_MAX) {
            return false;
        }
        Object request = nextRequest(method.requestType());
        if (request == null) {
            if (requestsEnded()
                    && pendingResponses.isEmpty()
                    && (handler == null || method.kind() == Method.Kind.PAIRED_STREAM)) {
                finish(single ? new RpcException(GrpcStatusCode.INTERNAL, "the call ended without a request") : null);
            }
            return false;
        }
        if (handler == null) {
            handler = method.handlerFactory().apply(this);
        }
        CompletableFuture<?> response = handler.handle(request);
        pendingResponses.add(new PendingResponse(response, admittedBytes));
        if (!response.isDone()) {
            response.handle((value, failure) -> runOnEventLoop(this::advance));
        }
        return true;
    }

    private void writeStreamResponse(Object response, Runnable written) {
        pendingWriteCount++;
        write(response).addListener(result -> {
            if (pendingResponses.size() + pendingWriteCount-- >= BACKLOG_MAX) {
                runOnEventLoop(this::advance);
            }
            if (result.isSuccess()) {
                written.run();
            }
        });
    }

    final void finish(@Nullable RpcException error) {
        if (!ended) {
            endWithoutStatus();
            writeStatus(error);
        }
    }

    /** Ends the call without writing, for example because the client has cancelled it. */
    final void endWithoutStatus() {
        if (ended) {
            return;
        }
        hold(-heldBytes);
        ended = true;
        requestedWrites.clear();
        if (deadlineTimer != null) {
            deadlineTimer.cancel(false);
        }
        if (requiresLeader) {
            endpoint.streamsRequiringLeader().remove(this);
        }
        if (endAction != null) {
            endAction.run();
        }
    }

    final boolean hasEnded() {
        return ended;
    }

    @Override
    public final void send(Object response, Runnable written) {
        runOnEventLoop(() -> {
            if (!ended) {
                requestedWrites.add(() -> writeStreamResponse(response, written));
                advance();
            }
        });
    }

    @Override
    public final void fail(Throwable failure) {
        runOnEventLoop(() -> {
            if (!ended) {
                abort(failure);
            }
        });
    }

    @Override
    public final void onEnd(Runnable action) {
        boolean accepted = runOnEventLoop(() -> {
            if (ended) {
                action.run();
            } else {
                endAction = action;
            }
        });
        if (!accepted) {
            action.run();
        }
    }

    @Override
    public final String clientUrl() {
        return endpoint.clientUrl(channel);
    }

    @Override
    public final String connectionId() {
        return channel.id().asLongText();
    }

    /** Runs a task on the event loop. Returns false if the server has stopped, which has ended this call. */
    private boolean runOnEventLoop(Runnable task) {
        try {
            channel.eventLoop().execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }
}
