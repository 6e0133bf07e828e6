package io.pbft.zookeeper;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.SocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.pbft.client.ClientConfig;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Service;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.HeapShares;
import io.pbft.transport.PeriodicTask;
import io.pbft.zookeeper.core.Effects;
import io.pbft.zookeeper.core.FrontEnd;
import io.pbft.zookeeper.core.ProcessInfo;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.ChangeNotice;
import io.pbft.zookeeper.tree.internal.Sessions;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A server for ZooKeeper clients that is backed by a pbft cluster. The replicas must run {@link
 * io.pbft.zookeeper.tree.TreeMachine} as the service {@value TreeRequest#SERVICE}.
 *
 * <p>The front end accepts a result only if f + 1 replicas agree on it. ZooKeeper clients cannot verify this and must
 * trust the front end, so run it on their machine or in their process.
 *
 * <p>This class is thread-safe. One thread handles all ZooKeeper connections.
 */
public final class ZookeeperFrontEnd implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ZookeeperFrontEnd.class);
    private static final Bytes PREFIX = Service.prefix(TreeRequest.SERVICE);

    /** If the cluster does not respond to a write within this time, the writer's connection is closed. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(1);

    private static final int TICK_MILLIS = 20;
    private static final int CONNECTIONS_MAX = 20_000;

    /** A connection has neither TLS nor HTTP, so it needs less memory than {@link BufferLimit} assumes. */
    private static final int CONNECTION_BYTES = BufferLimit.CONNECTION_BYTES / 2;

    /** Reading from a client stops while this many bytes are waiting to be sent to it. */
    private static final int UNSENT_BYTES_MAX = 4 << 20;

    @SuppressWarnings("deprecation") // The replacement does not exist in Netty 4.1, which an application may select.
    private final EventLoopGroup group =
            new io.netty.channel.nio.NioEventLoopGroup(1, new DefaultThreadFactory("pbft-zookeeper", true));

    private final EventLoop loop = group.next();
    private final PbftClient client;
    private final Channel listener;
    private final FrontEnd core;
    private final BufferLimit buffers;
    private final long connectionsMax;
    private final Map<Long, ClientSocket> sockets = new HashMap<>();

    /** The sockets to flush in the next {@link #poll}. */
    private final Set<ClientSocket> socketsToFlush = new LinkedHashSet<>();

    private final AtomicBoolean closed = new AtomicBoolean();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final long startedMillis = now();
    private long lastConnectionId;
    private boolean pollQueued;
    private boolean stopped;

    private ZookeeperFrontEnd(ClientConfig config, InetSocketAddress listen, HeapShares shares, BufferLimit buffers)
            throws IOException {
        this.buffers = buffers;
        this.connectionsMax = Math.min(CONNECTIONS_MAX, shares.connectionBytes() / CONNECTION_BYTES);
        Channel bound = null;
        try {
            bound = Acceptor.bind(group, listen, channel -> runOrStop(() -> accept(channel)));
            listener = bound;
            client = PbftClient.connect(config.withCallbacks(Runnable::run)
                    .withReceiveBytesMax(
                            Math.clamp(shares.callBytes(), ClientConfig.RECEIVE_BYTES_MIN, config.receiveBytesMax())));
        } catch (IOException | RuntimeException e) {
            if (bound != null) {
                bound.close();
            }
            group.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly();
            throw e;
        }
        SecureRandom random = new SecureRandom();
        long frontEndId = (random.nextLong() & Long.MAX_VALUE) | 1;
        core = new FrontEnd(
                new FrontEnd.Settings(
                        frontEndId,
                        config.clientId(),
                        shares.dataBytes(),
                        shares.watchBytes(),
                        shares.callBytes(),
                        shares.connectionBytes() / 2),
                () -> randomPassword(random),
                new CoreEffects());
    }

    /**
     * Starts a front end. It accepts connections immediately, and grants sessions after it has loaded the tree.
     *
     * @param config the cluster and the identity to use in it; this client must have unrestricted permissions
     * @throws IOException if the address cannot be bound
     */
    public static ZookeeperFrontEnd start(ClientConfig config, InetSocketAddress listen) throws IOException {
        return start(config, listen, Runtime.getRuntime().maxMemory());
    }

    /** Starts a front end that divides only {@code memoryBytes} of the heap, for an application that needs the rest. */
    public static ZookeeperFrontEnd start(ClientConfig config, InetSocketAddress listen, long memoryBytes)
            throws IOException {
        HeapShares shares = divide(memoryBytes);
        return start(config, listen, shares, new BufferLimit(shares.connectionBytes()));
    }

    /** The tree has less than half, because two copies exist during loading. A cache can watch every node of a full tree. */
    static HeapShares divide(long memoryBytes) {
        return HeapShares.divide(memoryBytes, 40, 25, 10, 15);
    }

    static ZookeeperFrontEnd start(
            ClientConfig config, InetSocketAddress listen, HeapShares shares, BufferLimit buffers) throws IOException {
        ZookeeperFrontEnd frontEnd = new ZookeeperFrontEnd(config, listen, shares, buffers);
        frontEnd.loop.scheduleWithFixedDelay(
                new PeriodicTask("The front end's timer", frontEnd::requestPoll),
                0,
                TICK_MILLIS,
                TimeUnit.MILLISECONDS);
        frontEnd.listener.config().setAutoRead(true);
        frontEnd.subscribe();
        return frontEnd;
    }

    /** Subscribes to change notifications, so that the core need not poll for the writes of other front ends. */
    private void subscribe() {
        var unused = client.follow(PREFIX.concat(ChangeNotice.KEY), Place.NOW, new ChangeSubscriber());
    }

    private void enqueue(Runnable work) {
        try {
            loop.execute(() -> {
                runOrStop(work);
                requestPoll();
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("Dropped an event because the front end has stopped");
        }
    }

    private static Bytes randomPassword(SecureRandom random) {
        byte[] password = new byte[Sessions.PASSWORD_BYTES];
        random.nextBytes(password);
        return Bytes.wrap(password);
    }

    /** Returns the address on which this front end listens. */
    public InetSocketAddress address() {
        if (!listener.isOpen()) {
            throw new IllegalStateException("The front end is closed");
        }
        return (InetSocketAddress) listener.localAddress();
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    /** Runs work on the event loop. Netty would only log an exception, and the core would continue in an unknown state. */
    private void runOrStop(Runnable work) {
        try {
            if (!stopped) {
                work.run();
            }
        } catch (FrontEnd.TreeTooLarge e) {
            LOG.error("The ZooKeeper front end stopped: {}", e.getMessage());
            stop(e);
        } catch (RuntimeException | Error e) {
            LOG.error("The ZooKeeper front end stopped: {}", e.getMessage(), e);
            stop(e);
        }
    }

    /** Closes the channels first, because an event loop that shuts down from one of its tasks leaves them open. */
    private void stop(@Nullable Throwable failure) {
        stopped = true;
        listener.close();
        sockets.values().forEach(socket -> socket.channel.close());
        group.shutdownGracefully(0, 0, TimeUnit.SECONDS).addListener(terminated -> {
            if (failure == null) {
                ended.complete(null);
            } else {
                ended.completeExceptionally(failure);
            }
        });
    }

    /** Polls after the event loop has read all ready sockets, so that their writes share one operation. */
    private void requestPoll() {
        if (!pollQueued && !stopped) {
            pollQueued = true;
            loop.execute(() -> runOrStop(this::poll));
        }
    }

    private void poll() {
        pollQueued = false;
        core.tick(now());
        core.processPending(now());
        socketsToFlush.forEach(ClientSocket::flush);
        socketsToFlush.clear();
    }

    /**
     * Returns a future that completes when this front end has stopped. The future fails if an error stopped it, for
     * example with {@link FrontEnd.TreeTooLarge} if the tree does not fit into memory.
     */
    public CompletableFuture<Void> ended() {
        return ended.copy();
    }

    private void accept(SocketChannel channel) {
        if (sockets.size() >= connectionsMax) {
            LOG.warn(
                    "Rejected a connection because the limit of {} is reached. Raise the heap size, or start another"
                            + " front end.",
                    connectionsMax);
            channel.close();
            return;
        }
        ClientSocket socket = new ClientSocket(++lastConnectionId, channel);
        sockets.put(socket.number, socket);
        channel.config()
                .setTcpNoDelay(true)
                .setRecvByteBufAllocator(BufferLimit.smallReads())
                .setWriteBufferWaterMark(new WriteBufferWaterMark(UNSENT_BYTES_MAX, UNSENT_BYTES_MAX));
        channel.pipeline().addLast(socket.decoder, socket);
        InetSocketAddress from = channel.remoteAddress();
        core.onConnected(socket.number, from.getAddress().getHostAddress(), from.getPort(), now());
    }

    private ProcessInfo processInfo() {
        int port = address().getPort();
        long wallMillis = System.currentTimeMillis();
        long uptimeMillis = now() - startedMillis;
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix) {
            return new ProcessInfo(
                    port, wallMillis, uptimeMillis, () -> openFileCount(unix), unix.getMaxFileDescriptorCount());
        }
        return new ProcessInfo(port, wallMillis, uptimeMillis, () -> -1, -1);
    }

    private static long openFileCount(UnixOperatingSystemMXBean unix) {
        try {
            return unix.getOpenFileDescriptorCount();
        } catch (InternalError e) {
            // The JDK needs a free descriptor to count the open ones, and throws this error if there is none.
            return unix.getMaxFileDescriptorCount();
        }
    }

    /** A client's connection. The callbacks that a write or a close can trigger immediately do not modify the core. */
    private final class ClientSocket extends ChannelInboundHandlerAdapter {
        final long number;
        final Channel channel;
        final FrameDecoder decoder = new FrameDecoder();
        private final BufferLimit.Account account;

        /** The input that the account included at the last flush. */
        private long inputBytes;

        /** Whether reading has stopped, and the connection closes after all queued data has been sent. */
        boolean closeAfterFlush;

        ClientSocket(long number, Channel channel) {
            this.number = number;
            this.channel = channel;
            this.account = buffers.openAccount(channel, () -> BufferLimit.closeImmediately(channel));
        }

        void send(ByteBuffer data) {
            if (account.isOpen()) {
                account.addUntilDone(data.remaining(), channel.write(Unpooled.wrappedBuffer(data)))
                        .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
            }
        }

        void flush() {
            if (closeAfterFlush) {
                channel.write(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
            }
            channel.flush();
            long before = inputBytes;
            inputBytes = core.requestBytes(number) + decoder.bufferedBytes();
            account.add(inputBytes - before);
            updateReading();
        }

        private void updateReading() {
            boolean wasPaused = decoder.paused;
            decoder.paused = closeAfterFlush || !channel.isWritable() || core.decidePause(number);
            if (decoder.paused) {
                channel.config().setAutoRead(false);
            } else if (wasPaused) {
                loop.execute(this::resumeReading);
            }
        }

        /** Decodes the buffered input first, so that it cannot grow with each pause. */
        private void resumeReading() {
            if (channel.isActive()) {
                channel.pipeline().fireChannelRead(Unpooled.EMPTY_BUFFER);
                channel.config().setAutoRead(!decoder.paused);
                channel.pipeline().fireChannelReadComplete();
            }
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            runOrStop(() -> {
                if (message instanceof String word) {
                    send(StandardCharsets.UTF_8.encode(core.fourLetterResponse(word, processInfo(), now())));
                    closeAfterFlush = true;
                } else if (account.isOpen()) {
                    core.onFrame(number, (byte[]) message, now());
                }
                updateReading();
            });
        }

        /** Flushes the immediate replies, because Netty closes the channel next if it has read the end of the input. */
        @Override
        public void channelReadComplete(ChannelHandlerContext context) {
            flush();
            requestPoll();
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            updateReading();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            if (sockets.remove(number) != null) {
                runOrStop(() -> core.onDisconnected(number, now()));
                requestPoll();
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (cause instanceof IOException) {
                LOG.debug("Closing connection {}: {}", number, cause.getMessage());
            } else {
                LOG.warn("Closing connection {}: {}", number, cause.getMessage(), cause);
            }
            channel.close();
        }
    }

    /** Performs the core's effects on the sockets and the cluster. */
    private final class CoreEffects implements Effects {
        @Override
        public void send(long connection, ByteBuffer frame) {
            ClientSocket socket = sockets.get(connection);
            if (socket != null) {
                socket.send(frame);
                socketsToFlush.add(socket);
            }
        }

        @Override
        public void close(long connection) {
            ClientSocket socket = sockets.get(connection);
            if (socket != null) {
                socket.closeAfterFlush = true;
                socketsToFlush.add(socket);
            }
        }

        @Override
        public void abort(long connection) {
            ClientSocket socket = sockets.remove(connection);
            if (socket != null) {
                socket.channel.close();
            }
        }

        @Override
        public void submit(long requestId, Bytes operation) {
            completeWhenDone(requestId, client.submit(PREFIX.concat(operation), REQUEST_TIMEOUT));
        }

        @Override
        public void read(long requestId, Bytes operation, boolean upToDate) {
            ReadMode mode = upToDate ? ReadMode.FAST_RESULT_ONLY : ReadMode.STALE;
            completeWhenDone(requestId, client.read(PREFIX.concat(operation), mode, REQUEST_TIMEOUT));
        }

        private void completeWhenDone(long requestId, CompletableFuture<Reply> reply) {
            var unused = reply.handle((done, failure) -> {
                enqueue(() -> complete(requestId, done, failure));
                return requestId;
            });
        }

        private void complete(long requestId, @Nullable Reply done, @Nullable Throwable failure) {
            if (done != null) {
                core.onResponse(requestId, done.result(), now());
            } else {
                core.onFailure(requestId, String.valueOf(failure == null ? "" : failure.getMessage()), now());
            }
        }

        @Override
        public void log(String message) {
            LOG.info("{}", message);
        }
    }

    /** Forwards change notifications from the cluster client's thread to the front end's thread. */
    private final class ChangeSubscriber implements Follower<Emitted> {
        private boolean subscribed;

        @Override
        public void onEvents(List<Emitted> events) {
            enqueue(() -> events.forEach(event -> core.onTreeChanged(ChangeNotice.decode(event.body()))));
        }

        @Override
        public void onQuiet(Place place, Instant asOf) {
            if (!subscribed) {
                subscribed = true;
                enqueue(() -> core.setSubscribed(true));
            }
        }

        @Override
        public void onEnd(PbftException cause) {
            enqueue(() -> core.setSubscribed(false));
            if (cause instanceof EventsEndedException ended && ended.reason() == EventsEndedException.Reason.GONE) {
                subscribe();
            }
        }
    }

    /**
     * Closes all connections. Sessions stay open, so clients can resume them at another front end or after a restart.
     */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            enqueue(() -> stop(null));
            ended.exceptionally(reported -> null).join();
            client.close(Duration.ofSeconds(1));
        }
    }
}
