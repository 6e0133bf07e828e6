package io.pbft.etcd.server;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.pbft.client.ClientConfig;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.rpc.Members;
import io.pbft.etcd.rpc.Methods;
import io.pbft.protocol.wire.Addresses;
import io.pbft.transport.BufferLimit;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A server for etcd clients that is backed by a pbft cluster. It serves gRPC and the JSON gateway on one port.
 *
 * <p>The server accepts a result only if enough replicas agree on it. Its clients cannot verify this and must trust the
 * server, so run it on their machine or in their process. This class is thread-safe.
 */
public final class EtcdServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EtcdServer.class);
    private static final int THREADS_MAX = 4;
    private static final int SHUTDOWN_SECONDS_MAX = 5;

    private final EventLoopGroup loops;
    private final ClusterEtcd etcd;
    private final InetSocketAddress address;

    private EtcdServer(EventLoopGroup loops, ClusterEtcd etcd, InetSocketAddress address) {
        this.loops = loops;
        this.etcd = etcd;
        this.address = address;
    }

    /**
     * Starts a server. It accepts connections immediately, even if the cluster is unavailable.
     *
     * @param cluster the cluster and the identity to use in it; this client must have unrestricted permissions
     * @throws IOException if the TLS files are invalid or the address cannot be bound
     */
    public static EtcdServer start(ClientConfig cluster, ClusterEtcd.Options options, ListenOptions listen)
            throws IOException {
        return start(cluster, options, listen, Runtime.getRuntime().maxMemory());
    }

    /** Starts a server that divides only {@code memoryBytes} of the heap, for an application that needs the rest. */
    public static EtcdServer start(
            ClientConfig cluster, ClusterEtcd.Options options, ListenOptions listen, long memoryBytes)
            throws IOException {
        BufferLimit buffers = new BufferLimit(ClusterEtcd.connectionBytes(memoryBytes));
        return start(cluster, options, listen, memoryBytes, buffers);
    }

    static EtcdServer start(
            ClientConfig cluster,
            ClusterEtcd.Options options,
            ListenOptions listen,
            long memoryBytes,
            BufferLimit buffers)
            throws IOException {
        ServerTls tls = listen.tls() == null ? null : new ServerTls(listen.tls());
        EventLoopGroup loops = eventLoops();
        ClusterEtcd etcd = null;
        try {
            long memberId = listen.members().isEmpty() ? 0 : Members.id(listen.ownUrl());
            etcd = ClusterEtcd.start(cluster, loops.next(), options, memberId, memoryBytes);
            return new EtcdServer(loops, etcd, bind(loops, etcd, listen, tls, buffers));
        } catch (IOException | RuntimeException e) {
            stop(loops, etcd);
            throw e;
        }
    }

    @SuppressWarnings("deprecation") // The replacement of RCVBUF_ALLOCATOR is missing from Netty 4.1.
    static InetSocketAddress bind(
            EventLoopGroup loops, ClusterEtcd etcd, ListenOptions listen, @Nullable ServerTls tls, BufferLimit buffers)
            throws IOException {
        ServerContext endpoint = new ServerContext(
                etcd, new Methods(etcd, new Members(listen.members())), listen, ConcurrentHashMap.newKeySet());
        etcd.onLeaderLost(() ->
                endpoint.streamsRequiringLeader().forEach(call -> call.fail(new EtcdException(EtcdError.NO_LEADER))));
        ChannelFuture bound = new ServerBootstrap()
                .group(loops)
                .channel(NioServerSocketChannel.class)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(ChannelOption.RCVBUF_ALLOCATOR, BufferLimit.smallReads())
                .childHandler(initializer(endpoint, tls, buffers))
                .bind(listen.address())
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException(
                    "Cannot listen on " + Addresses.format(listen.address()) + ": "
                            + bound.cause().getMessage() + ". If the port is in use, choose a different one",
                    bound.cause());
        }
        return (InetSocketAddress) bound.channel().localAddress();
    }

    @SuppressWarnings("deprecation") // Its replacement, MultiThreadIoEventLoopGroup, is missing from Netty 4.1.
    private static EventLoopGroup eventLoops() {
        int threads = Math.max(1, Math.min(THREADS_MAX, Runtime.getRuntime().availableProcessors() / 2));
        return new io.netty.channel.nio.NioEventLoopGroup(threads, new DefaultThreadFactory("pbft-etcd-server", true));
    }

    private static ChannelInitializer<Channel> initializer(
            ServerContext endpoint, @Nullable ServerTls tls, BufferLimit buffers) {
        return new ChannelInitializer<>() {
            @Override
            protected void initChannel(Channel channel) {
                if (buffers.hasTooManyConnections()) {
                    LOG.warn("Rejected a connection because too many are open. Raise the heap size.");
                    channel.close();
                    return;
                }
                if (tls != null) {
                    channel.pipeline().addLast(tls.newHandler(channel.alloc()));
                }
                channel.pipeline()
                        .addLast(
                                new ProtocolDetector(endpoint, buffers.openAccount(channel)),
                                ConnectionErrorHandler.INSTANCE);
            }
        };
    }

    /** Returns the address on which this server listens. */
    public InetSocketAddress address() {
        return address;
    }

    /** Returns a future that completes when the cluster first responds, and fails if the cluster rejects the server. */
    public CompletableFuture<?> ready() {
        return etcd.ready();
    }

    /** Returns a future for an internal error, such as a lack of memory, after which the server must be replaced. */
    public CompletableFuture<Throwable> crashCause() {
        return etcd.crashCause();
    }

    /** Closes all connections, which cancels their calls. */
    @Override
    public void close() {
        stop(loops, etcd);
    }

    private static void stop(EventLoopGroup loops, @Nullable ClusterEtcd etcd) {
        if (etcd != null) {
            etcd.close();
        }
        loops.shutdownGracefully(0, SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS).awaitUninterruptibly();
    }
}
