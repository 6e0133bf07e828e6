package io.pbft.guest.front;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.pbft.client.ClientConfig;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.guest.front.core.Effects;
import io.pbft.guest.front.core.ForwarderCore;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.transport.BufferLimit;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forwards local TCP connections to a port of a guest. It delivers only output that f + 1 replicas agree on. Its clients
 * cannot verify this, so run it on their machine or in their process.
 *
 * <p>This class is thread-safe. One thread handles all connections.
 */
public final class Forwarder implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Forwarder.class);
    private static final long HOUSEKEEPING_MILLIS = 500;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private final EventLoopGroup group = newGroup();
    private final EventLoop loop = group.next();
    private final Channel listener;
    private final InetSocketAddress address;
    private final PbftClient client;
    private final ForwarderCore core;
    private final BufferLimit unsentOutput =
            new BufferLimit(Runtime.getRuntime().maxMemory() / 4);
    private final Map<Integer, ClientSocket> sockets = new HashMap<>();

    /** The sockets to flush in the next {@link #poll}. */
    private final Set<ClientSocket> socketsToFlush = new LinkedHashSet<>();

    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private @Nullable Future<?> pollTimer;
    private int lastConnectionId;
    private boolean pollQueued;
    private boolean finished;

    private Forwarder(ClientConfig config, String guest, int port, InetSocketAddress listen) throws IOException {
        try {
            core = new ForwarderCore(guest, port, new CoreEffects());
            listener = bind(listen);
            address = (InetSocketAddress) listener.localAddress();
            client = PbftClient.connect(config.withCallbacks(Runnable::run));
        } catch (IOException | RuntimeException e) {
            group.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly();
            throw e;
        }
    }

    @SuppressWarnings("deprecation") // The replacement does not exist in Netty 4.1, which an application may select.
    private static EventLoopGroup newGroup() {
        return new io.netty.channel.nio.NioEventLoopGroup(1, new DefaultThreadFactory("pbft-guest-forwarder", true));
    }

    /** Returns a listener that accepts no connections before the first {@link #housekeeping}. */
    private Channel bind(InetSocketAddress listen) throws IOException {
        ChannelFuture bound = new ServerBootstrap()
                .group(group)
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_REUSEADDR, true)
                .option(ChannelOption.SO_BACKLOG, GuestLimits.CONNECTIONS_MAX)
                .option(ChannelOption.AUTO_READ, false)
                .handler(new AcceptFailureHandler())
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        register(channel);
                    }
                })
                .bind(listen)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw bound.cause() instanceof IOException cause ? cause : new IOException(bound.cause());
        }
        return bound.channel();
    }

    /**
     * Starts a forwarder.
     *
     * @param config the cluster and the identity to use in it; this client must have unrestricted permissions
     * @param port the port on which the guest listens
     * @throws IOException if the address cannot be bound
     */
    public static Forwarder start(ClientConfig config, String guest, int port, InetSocketAddress listen)
            throws IOException {
        if (port < 1 || port > 0xFFFF) {
            throw new IllegalArgumentException("The guest's port must be between 1 and 65535, but is " + port);
        }
        Forwarder forwarder = new Forwarder(config, guest, port, listen);
        forwarder.loop.scheduleWithFixedDelay(
                () -> forwarder.runOrStop(forwarder::housekeeping), 0, HOUSEKEEPING_MILLIS, TimeUnit.MILLISECONDS);
        forwarder.subscribe();
        return forwarder;
    }

    /** Returns the address on which this forwarder listens. */
    public InetSocketAddress address() {
        return address;
    }

    /** Returns a future that completes when this forwarder has stopped, and fails if an error stopped it. */
    public CompletableFuture<Void> ended() {
        return ended.copy();
    }

    /** Subscribes to the notifications of output that the steps of other forwarders produce. */
    private void subscribe() {
        var unused = client.follow(
                GuestClient.PREFIX.concat(GuestRequest.PERMISSION_PREFIX), Place.NOW, new Follower<Emitted>() {
                    @Override
                    public void onEvents(List<Emitted> events) {
                        for (Emitted event : events) {
                            Bytes key = event.key()
                                    .slice(
                                            GuestClient.PREFIX.size(),
                                            event.key().size());
                            enqueue(() -> core.onEvent(key));
                        }
                    }

                    @Override
                    public void onEnd(PbftException cause) {
                        // Without a subscription, the heartbeat fetches such output.
                        if (cause instanceof EventsEndedException end
                                && end.reason() == EventsEndedException.Reason.GONE) {
                            subscribe();
                        }
                    }
                });
    }

    private void enqueue(Runnable task) {
        try {
            loop.execute(() -> {
                runOrStop(task);
                requestPoll();
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("Dropped an event because the forwarder has stopped");
        }
    }

    /** Runs a task on the event loop. Netty would only log an exception, and the core would continue in an unknown state. */
    private void runOrStop(Runnable task) {
        try {
            if (!finished) {
                task.run();
            }
        } catch (RuntimeException | Error e) {
            shutDown(e);
        }
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    /** Polls after the event loop has read all ready sockets, so that their input shares one step. */
    private void requestPoll() {
        if (!pollQueued && !finished) {
            pollQueued = true;
            loop.execute(() -> runOrStop(this::poll));
        }
    }

    private void poll() {
        pollQueued = false;
        List<ClientSocket> changed = List.copyOf(socketsToFlush);
        socketsToFlush.clear();
        changed.forEach(this::flush);
        if (core.isStopped()) {
            shutDown(null);
            return;
        }
        if (pollTimer != null) {
            pollTimer.cancel(false);
        }
        long dueMillis = core.poll(now());
        pollTimer = dueMillis == Long.MAX_VALUE
                ? null
                : loop.schedule(this::requestPoll, Math.max(1, dueMillis - now()), TimeUnit.MILLISECONDS);
    }

    private void housekeeping() {
        listener.config().setAutoRead(true);
        sockets.values().stream().filter(socket -> socket.isFinished()).forEach(socketsToFlush::add);
        requestPoll();
    }

    private void shutDown(@Nullable Throwable failure) {
        if (finished) {
            return;
        }
        finished = true;
        if (failure != null) {
            LOG.error("The forwarder stopped: {}", failure.getMessage(), failure);
        }
        // An event loop that shuts down from one of its tasks leaves its channels open.
        listener.close();
        List.copyOf(sockets.values()).forEach(this::closeSocket);
        group.shutdownGracefully(0, 0, TimeUnit.SECONDS).addListener(terminated -> {
            if (failure == null) {
                ended.complete(null);
            } else {
                ended.completeExceptionally(failure);
            }
        });
    }

    private void register(SocketChannel channel) {
        do {
            lastConnectionId = (lastConnectionId + 1) & Integer.MAX_VALUE;
        } while (sockets.containsKey(lastConnectionId) || !core.isConnectionIdFree(lastConnectionId));
        int number = lastConnectionId;
        ClientSocket socket =
                new ClientSocket(number, channel, unsentOutput, Forwarder::now, () -> markForFlush(number));
        if (!core.onConnected(number)) {
            LOG.warn("Rejected a connection because the limit of {} is reached.", GuestLimits.CONNECTIONS_MAX);
            channel.close();
            return;
        }
        sockets.put(number, socket);
        channel.pipeline().addLast(new SocketHandler(socket));
        requestPoll();
    }

    private void flush(ClientSocket socket) {
        socket.flush();
        core.setBlocked(socket.connectionId, socket.isBlocked());
        socket.setReading(core.wantsInput(socket.connectionId));
        if (socket.isFinished()) {
            closeSocket(socket);
        }
    }

    private void closeSocket(ClientSocket socket) {
        sockets.remove(socket.connectionId);
        socketsToFlush.remove(socket);
        socket.close();
    }

    /** @param overdue whether the step's deadline has already passed */
    private void handleWhenDone(CompletableFuture<Reply> outcome, boolean overdue) {
        var unused = outcome.whenComplete((reply, failure) -> enqueue(() -> complete(reply, failure, overdue)));
    }

    private void complete(@Nullable Reply reply, @Nullable Throwable failure, boolean overdue) {
        if (reply != null) {
            StepResult result = StepResult.decode(reply.result());
            core.onStepCompleted(result, now());
            // The guest has accepted input, so these sockets may be read again.
            result.outputs().forEach(output -> markForFlush(output.connection()));
        } else if (failure instanceof OperationFailedException rejected) {
            core.onStepRejected(String.valueOf(rejected.getMessage()), now());
        } else if (failure instanceof OutcomeUnknownException unknown && !overdue) {
            LOG.warn("The cluster is not responding. Connections stay open. See: pbft status");
            handleWhenDone(unknown.later(), true);
        } else {
            LOG.warn("Sending a step again: {}", failure == null ? "" : failure.getMessage());
            core.scheduleRetry(now());
        }
    }

    private void markForFlush(int connection) {
        markForFlush(connection, socket -> {});
    }

    /** Applies an action to a socket unless it was dropped, and schedules its flush. */
    private void markForFlush(int connection, Consumer<ClientSocket> action) {
        ClientSocket socket = sockets.get(connection);
        if (socket != null) {
            socketsToFlush.add(socket);
            action.accept(socket);
            requestPoll();
        }
    }

    /** Closes all connections. The guest keeps running. */
    @Override
    public void close() {
        enqueue(() -> {
            core.stop();
            loop.schedule(() -> shutDown(null), CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        });
        ended.exceptionally(reported -> null).join();
        client.close(Duration.ZERO);
    }

    private static final class AcceptFailureHandler extends ChannelInboundHandlerAdapter {
        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            // The listener stays ready while file descriptors are exhausted, so pause it until the next housekeeping.
            context.channel().config().setAutoRead(false);
            LOG.warn("Cannot accept a connection: {}. Raise the open file limit (ulimit -n).", cause.getMessage());
        }
    }

    /** Reports a socket's events. A write can trigger only {@link #channelWritabilityChanged}, which avoids the core. */
    private final class SocketHandler extends SimpleChannelInboundHandler<ByteBuf> {
        private final ClientSocket socket;

        SocketHandler(ClientSocket socket) {
            this.socket = socket;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf data) {
            markForFlush(socket.connectionId, same -> {
                core.onReceived(socket.connectionId, Bytes.wrap(ByteBufUtil.getBytes(data)));
                socket.setReading(core.wantsInput(socket.connectionId));
            });
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof ChannelInputShutdownEvent) {
                markForFlush(socket.connectionId, same -> {
                    socket.onInputEnded();
                    core.onInputEnded(socket.connectionId);
                });
            }
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            markForFlush(socket.connectionId);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            disconnect();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (cause instanceof IOException) {
                LOG.debug("Closing connection {}: {}", socket.connectionId, cause.getMessage());
                disconnect();
            } else {
                shutDown(cause);
            }
        }

        private void disconnect() {
            markForFlush(socket.connectionId, same -> {
                closeSocket(socket);
                core.onDisconnected(socket.connectionId);
            });
        }
    }

    private final class CoreEffects implements Effects {
        private final SecureRandom random = new SecureRandom();

        @Override
        public void submit(GuestRequest.Step step) {
            handleWhenDone(client.submit(GuestClient.PREFIX.concat(step.encode())), false);
        }

        @Override
        public void write(int connection, Bytes data) {
            markForFlush(connection, socket -> socket.send(data.compact().asReadOnlyBuffer()));
        }

        @Override
        public void shutdown(int connection) {
            markForFlush(connection, ClientSocket::endOutput);
        }

        @Override
        public void close(int connection) {
            markForFlush(connection, ClientSocket::beginClose);
        }

        @Override
        public void abort(int connection) {
            markForFlush(connection, Forwarder.this::closeSocket);
        }

        @Override
        public void warn(String message) {
            LOG.warn("{}", message);
        }

        @Override
        public long newSessionId() {
            return random.nextLong() | 1;
        }
    }
}
