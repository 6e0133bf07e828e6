package io.pbft.gateway;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.protocol.Predecessor;
import io.pbft.support.cluster.KnownEras;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.ConnectionTasks;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.HeapShares;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;

/** Starts and stops the parts of an HTTP gateway. */
public final class Gateway implements AutoCloseable {
    private static final HeapShares SHARES =
            HeapShares.divide(Runtime.getRuntime().maxMemory(), 28, 12, 25, 25);

    /** Waiting operations, waiting queries and unsent results each have this part of the share for calls. */
    private static final long CALL_BYTES = SHARES.callBytes() / 3;

    static final int CONNECTIONS_MAX = connectionsMax();
    private static final int WORKERS = Math.max(2, Runtime.getRuntime().availableProcessors());

    /** The memory of an idempotency key in the index. */
    private static final int KEY_BYTES = 140;

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    /**
     * The files and limits of a gateway.
     *
     * @param configFile the {@code cluster.json}, next to which the configurations of earlier eras may be stored
     * @param data a directory that the caller has locked
     * @param requestTimeout the limit for a whole HTTP request, for each write to an event stream, and for an idle connection
     */
    public record Settings(
            Path configFile,
            Path data,
            Duration keyRetention,
            Optional<KeyInheritance.Choice> earlierKeys,
            Optional<String> replacedLog,
            Duration requestTimeout) {}

    /** These threads compute TLS handshakes and serve the monitoring routes. {@link ConnectionTasks} bounds the queue. */
    private final ThreadPoolExecutor workers = new ThreadPoolExecutor(
            WORKERS,
            WORKERS,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            DaemonThreads.factory("gateway-worker"));

    /** With a single thread, a stream's slot is free before its reader's next request is routed. */
    private final EventLoopGroup loop;

    private final ChannelGroup connections;
    private final Budget budget;
    private final PbftClient client;

    /** A public gateway has none, because it orders nothing. */
    private final Optional<KeyedOperations> operations;

    private final EraProofs eras;
    private final Routes routes;
    private final int port;

    /** @throws IOException if the address cannot be bound */
    public Gateway(ClientConfig cluster, Access access, Settings settings) throws IOException {
        this(cluster, access, settings, new BufferLimit(SHARES.connectionBytes()));
    }

    /** @param buffers the limit for the requests and unsent responses of all connections */
    public Gateway(ClientConfig cluster, Access access, Settings settings, BufferLimit buffers) throws IOException {
        budget = new Budget(buffers);
        int sentBytesMax = (int) Math.min(cluster.outstandingBytesMax(), CALL_BYTES);
        ClientConfig config = cluster.withOutstandingMax(
                        Math.max(cluster.outstandingMax(), CONNECTIONS_MAX), sentBytesMax)
                .withReceiveBytesMax(
                        Math.clamp(SHARES.watchBytes(), ClientConfig.RECEIVE_BYTES_MIN, cluster.receiveBytesMax()))
                .withWhenFull(ClientConfig.WhenFull.FAIL_FAST)
                .withCloseTimeout(CLOSE_TIMEOUT);
        int keysMax = (int) Math.min(Integer.MAX_VALUE, SHARES.dataBytes() / KEY_BYTES);
        // Only the configuration of era 0 names the predecessor.
        Optional<Predecessor> predecessor =
                KnownEras.loadBeside(settings.configFile(), config.cluster()).configs().stream()
                        .flatMap(known -> known.era().predecessor().stream())
                        .findFirst();
        operations = access.isPublic()
                ? Optional.empty()
                : Optional.of(new KeyedOperations(
                        config,
                        new KeyInheritance(
                                predecessor,
                                settings.configFile().resolveSibling("client-" + config.clientId()),
                                settings.earlierKeys(),
                                settings.replacedLog()),
                        settings.data(),
                        settings.keyRetention(),
                        keysMax,
                        System::currentTimeMillis));
        client = operations
                .map(KeyedOperations::client)
                .orElseGet(() -> PbftClient.connectWithoutSession(
                        config.withOutstandingMax(PublicQueries.WAITING_MAX, sentBytesMax)));
        Optional<PublicQueries> queries = access.isPublic() ? Optional.of(loadPublicQueries(config)) : Optional.empty();
        eras = new EraProofs(config, client, settings.configFile(), settings.data());
        Monitoring monitoring = new Monitoring(client, operations);
        routes = new Routes(
                access,
                client,
                operations,
                queries,
                eras,
                monitoring,
                workers,
                new ResultMemory(CALL_BYTES),
                config.deadline());
        loop = new MultiThreadIoEventLoopGroup(1, DaemonThreads.factory("gateway-net"), NioIoHandler.newFactory());
        connections = new DefaultChannelGroup(loop.next());
        monitoring.addGauge("connections", connections::size, "Open HTTP connections");
        ChannelFuture bound = new ServerBootstrap()
                .group(loop)
                .channel(NioServerSocketChannel.class)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childOption(ChannelOption.RECVBUF_ALLOCATOR, BufferLimit.smallReads())
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        accept(channel, access, settings.requestTimeout());
                    }
                })
                .bind(access.address())
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            close();
            throw new IOException(bound.cause().getMessage(), bound.cause());
        }
        port = ((InetSocketAddress) bound.channel().localAddress()).getPort();
    }

    private PublicQueries loadPublicQueries(ClientConfig config) {
        try {
            return PublicQueries.load(client, config.clientId());
        } catch (RuntimeException e) {
            client.close();
            throw e;
        }
    }

    /** Reserves file descriptors, because the gateway stops if it cannot create a file for its keys. */
    private static int connectionsMax() {
        long byHeap = Math.clamp(SHARES.connectionBytes() / BufferLimit.CONNECTION_BYTES, 1_024, 16_384);
        return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                ? (int) Math.min(byHeap, unix.getMaxFileDescriptorCount() / 4 * 3)
                : (int) byHeap;
    }

    private void accept(SocketChannel channel, Access access, Duration timeout) {
        if (connections.size() >= CONNECTIONS_MAX) {
            var unused = channel.close();
            return;
        }
        connections.add(channel);
        access.tls().map(SSLContext::createSSLEngine).ifPresent(engine -> {
            engine.setUseClientMode(false);
            channel.pipeline().addLast(new SslHandler(engine, ConnectionTasks.executor(workers, channel)));
        });
        new Connection(channel, budget, routes::accept, timeout).install();
    }

    public int port() {
        return port;
    }

    public boolean isIdle() {
        return routes.idle().isDone();
    }

    /** Returns a future that fails if the gateway can no longer store keys, its log is refused, or its client has stopped. */
    public CompletableFuture<Void> failure() {
        return operations.map(KeyedOperations::failure).orElseGet(client::internalError);
    }

    /** Closes the client first, so that waiting requests still receive an answer. */
    @Override
    public void close() {
        operations.ifPresentOrElse(KeyedOperations::close, client::close);
        routes.idle()
                .completeOnTimeout(null, CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
        loop.shutdownGracefully(0, CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .awaitUninterruptibly();
        workers.shutdown();
        eras.close();
    }
}
