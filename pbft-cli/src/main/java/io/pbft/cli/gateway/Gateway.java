package io.pbft.cli.gateway;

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
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.ssl.SslHandler;
import io.pbft.cli.cluster.KnownEras;
import io.pbft.client.ClientConfig;
import io.pbft.protocol.Predecessor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;

/** Starts and stops the parts of an HTTP gateway. */
final class Gateway implements AutoCloseable {
    static final int CONNECTIONS_MAX = 1_024;

    /** The index needs about 140 bytes for a key, so it fills just over a quarter of the heap. */
    private static final int HEAP_BYTES_PER_KEY = 512;

    private static final int HEADER_BYTES_MAX = 32 << 10;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    /**
     * The files and limits of a gateway.
     *
     * @param configFile the {@code cluster.json}, next to which the configurations of earlier eras may be stored
     * @param data a directory that the caller has locked
     * @param requestTimeout the limit for a whole HTTP request, for each write to an event stream, and for an idle connection
     */
    record Settings(
            Path configFile,
            Path data,
            Duration keyRetention,
            Optional<KeyInheritance.Choice> earlierKeys,
            Duration requestTimeout) {}

    /** These threads deliver events and compute TLS handshakes. Each connection occupies at most one for either. */
    private final ExecutorService callbacks = Executors.newCachedThreadPool(threads("gateway-callbacks"));

    /** A worker waits for the cluster, and may outlast the connection of its request. */
    private final ExecutorService workers = new ThreadPoolExecutor(
            0, 2 * CONNECTIONS_MAX, 1, TimeUnit.MINUTES, new SynchronousQueue<>(), threads("gateway-request"));

    /** With a single thread, a stream's slot is free before its reader's next request is routed. */
    private final EventLoopGroup loop;

    private final ChannelGroup connections;
    private final KeyedOperations operations;
    private final EraProofs eras;
    private final Routes routes;
    private final int port;

    /** @throws IOException if the address cannot be bound */
    Gateway(ClientConfig cluster, Access access, Settings settings) throws IOException {
        ClientConfig config = cluster.withCallbacks(callbacks)
                .withWhenFull(ClientConfig.WhenFull.FAIL_FAST)
                .withCloseTimeout(CLOSE_TIMEOUT);
        int keysMax = (int) Math.min(Integer.MAX_VALUE, Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_KEY);
        // Only the configuration of era 0 names the predecessor.
        Optional<Predecessor> predecessor =
                KnownEras.loadBeside(settings.configFile(), config.cluster()).configs().stream()
                        .flatMap(known -> known.era().predecessor().stream())
                        .findFirst();
        operations = new KeyedOperations(
                config,
                new KeyInheritance(predecessor, settings.earlierKeys()),
                settings.data(),
                settings.keyRetention(),
                keysMax,
                System::currentTimeMillis);
        eras = new EraProofs(config, operations.client(), settings.configFile(), settings.data());
        Monitoring monitoring = new Monitoring(operations);
        routes = new Routes(access, operations, eras, monitoring, workers, config.deadline());
        loop = new MultiThreadIoEventLoopGroup(1, threads("gateway-net"), NioIoHandler.newFactory());
        connections = new DefaultChannelGroup(loop.next());
        monitoring.addGauge("connections", connections::size, "Open HTTP connections");
        ChannelFuture bound = new ServerBootstrap()
                .group(loop)
                .channel(NioServerSocketChannel.class)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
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

    private void accept(SocketChannel channel, Access access, Duration timeout) {
        if (connections.size() >= CONNECTIONS_MAX) {
            var unused = channel.close();
            return;
        }
        connections.add(channel);
        access.tls().map(SSLContext::createSSLEngine).ifPresent(engine -> {
            engine.setUseClientMode(false);
            channel.pipeline().addLast(new SslHandler(engine, callbacks));
        });
        HttpDecoderConfig limits = new HttpDecoderConfig()
                .setMaxInitialLineLength(HEADER_BYTES_MAX)
                .setMaxHeaderSize(HEADER_BYTES_MAX);
        channel.pipeline().addLast(new HttpServerCodec(limits), new Connection(channel, routes::accept, timeout));
    }

    static ThreadFactory threads(String name) {
        return task -> {
            Thread thread = new Thread(task, name);
            thread.setDaemon(true);
            return thread;
        };
    }

    int port() {
        return port;
    }

    boolean isIdle() {
        return routes.idle().isDone();
    }

    /** Returns a future that fails if the gateway can no longer store keys, or its client has stopped. */
    CompletableFuture<Void> failure() {
        return operations.failure();
    }

    /** Closes the client first, so that waiting requests still receive an answer. */
    @Override
    public void close() {
        operations.close();
        routes.idle()
                .completeOnTimeout(null, CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
        loop.shutdownGracefully(0, CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .awaitUninterruptibly();
        workers.shutdown();
        eras.close();
        callbacks.shutdown();
    }
}
