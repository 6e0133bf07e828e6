package io.pbft.zookeeper;

import com.sun.management.UnixOperatingSystemMXBean;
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
import io.pbft.zookeeper.core.Effects;
import io.pbft.zookeeper.core.FrontEnd;
import io.pbft.zookeeper.core.ProcessInfo;
import io.pbft.zookeeper.tree.Notice;
import io.pbft.zookeeper.tree.Sessions;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.Closeable;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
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
import java.util.concurrent.ConcurrentLinkedQueue;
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
    private static final Duration DEADLINE = Duration.ofMinutes(1);

    private static final int TICK_MILLIS = 20;
    private static final int CONNECTIONS_MAX = 20_000;

    /** The fraction of the heap that the tree may use. It is below one half because two copies exist during loading. */
    private static final double TREE_SHARE = 0.4;

    private static final int READ_BYTES = 256 << 10;

    private final PbftClient client;
    private final Selector selector;
    private final ServerSocketChannel listener;
    private final Acceptor acceptor;
    private final FrontEnd core;
    private final ConcurrentLinkedQueue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final Map<Long, ClientSocket> sockets = new HashMap<>();

    /** Sockets that need a flush and an updated interest set at the end of this loop iteration. */
    private final Set<ClientSocket> dirty = new LinkedHashSet<>();

    private final ByteBuffer buffer = ByteBuffer.allocateDirect(READ_BYTES);
    private final AtomicBoolean closed = new AtomicBoolean();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final Thread thread;
    private final long startedMillis = now();
    private long connections;

    private ZookeeperFrontEnd(ClientConfig config, InetSocketAddress listen) throws IOException {
        selector = Selector.open();
        listener = ServerSocketChannel.open();
        try {
            acceptor = Acceptor.of(listener, listen, selector);
            client = PbftClient.connect(config.withCallbacks(Runnable::run));
        } catch (IOException | RuntimeException e) {
            listener.close();
            selector.close();
            throw e;
        }
        SecureRandom random = new SecureRandom();
        long speaker = (random.nextLong() & Long.MAX_VALUE) | 1;
        long treeBytesMax = (long) (TREE_SHARE * Runtime.getRuntime().maxMemory());
        core = new FrontEnd(
                new FrontEnd.Settings(speaker, config.clientId(), treeBytesMax),
                () -> password(random),
                new CoreEffects());
        thread = new Thread(this::run, "pbft-zookeeper");
        thread.setDaemon(true);
    }

    /**
     * Starts a front end. It accepts connections immediately, and grants sessions after it has loaded the tree.
     *
     * @param config the cluster and the identity to use in it; this client must have unrestricted permissions
     * @throws IOException if the address cannot be bound
     */
    public static ZookeeperFrontEnd start(ClientConfig config, InetSocketAddress listen) throws IOException {
        ZookeeperFrontEnd frontEnd = new ZookeeperFrontEnd(config, listen);
        frontEnd.thread.start();
        frontEnd.follow();
        return frontEnd;
    }

    /** Subscribes to change notifications, so that the core need not poll for the writes of other front ends. */
    private void follow() {
        var unused = client.follow(PREFIX.concat(Notice.KEY), Place.NOW, new ChangeSubscriber());
    }

    private void enqueue(Runnable work) {
        tasks.add(work);
        selector.wakeup();
    }

    private static Bytes password(SecureRandom random) {
        byte[] password = new byte[Sessions.PASSWORD_BYTES];
        random.nextBytes(password);
        return Bytes.wrap(password);
    }

    /** Returns the address on which this front end listens. */
    public InetSocketAddress address() {
        try {
            return (InetSocketAddress) listener.getLocalAddress();
        } catch (IOException e) {
            throw new IllegalStateException("The front end is closed", e);
        }
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    private void run() {
        try {
            while (!closed.get()) {
                selector.select(TICK_MILLIS);
                for (SelectionKey key : selector.selectedKeys()) {
                    selected(key);
                }
                selector.selectedKeys().clear();
                for (Runnable answer = tasks.poll(); answer != null; answer = tasks.poll()) {
                    answer.run();
                }
                acceptor.tick(now());
                core.tick(now());
                core.settle(now());
                flush();
            }
        } catch (FrontEnd.TreeTooLarge e) {
            LOG.error("The ZooKeeper front end stopped: {}", e.getMessage());
            ended.completeExceptionally(e);
        } catch (IOException | RuntimeException e) {
            LOG.error("The ZooKeeper front end stopped: {}", e.getMessage(), e);
            ended.completeExceptionally(e);
        } finally {
            sockets.values().forEach(ClientSocket::close);
            closeQuietly(listener);
            closeQuietly(selector);
            ended.complete(null);
        }
    }

    /**
     * Returns a future that completes when this front end has stopped. The future fails if an error stopped it, for
     * example with {@link FrontEnd.TreeTooLarge} if the tree does not fit into memory.
     */
    public CompletableFuture<Void> ended() {
        return ended.copy();
    }

    private static void closeQuietly(Closeable open) {
        try {
            open.close();
        } catch (IOException e) {
            LOG.debug("Failed to close a channel", e);
        }
    }

    private void selected(SelectionKey key) throws IOException {
        if (key.isValid() && key.isAcceptable()) {
            acceptor.acceptAll(this::accept, now());
        } else if (key.attachment() instanceof ClientSocket socket) {
            dirty.add(socket);
            if (key.isValid() && key.isReadable()) {
                read(socket);
            }
        }
    }

    private void accept(SocketChannel channel) {
        try {
            if (sockets.size() >= CONNECTIONS_MAX) {
                LOG.warn(
                        "Rejected a connection because the limit of {} is reached. Start another front end.",
                        CONNECTIONS_MAX);
                channel.close();
            } else {
                register(channel);
            }
        } catch (IOException e) {
            LOG.debug("Failed to set up an accepted connection: {}", e.getMessage());
            closeQuietly(channel);
        }
    }

    private void register(SocketChannel channel) throws IOException {
        channel.configureBlocking(false);
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        InetSocketAddress from = (InetSocketAddress) channel.getRemoteAddress();
        SelectionKey key = channel.register(selector, SelectionKey.OP_READ);
        ClientSocket socket = new ClientSocket(++connections, channel, key);
        key.attach(socket);
        sockets.put(socket.number, socket);
        core.connected(socket.number, from.getAddress().getHostAddress(), from.getPort(), now());
    }

    private void read(ClientSocket socket) {
        try {
            ClientSocket.Incoming incoming = socket.read(buffer);
            for (byte[] frame : incoming.frames()) {
                core.received(socket.number, frame, now());
            }
            if (!incoming.word().isEmpty()) {
                String response = core.word(incoming.word(), processInfo(), now());
                socket.send(ByteBuffer.wrap(response.getBytes(StandardCharsets.UTF_8)));
                socket.end();
            }
        } catch (IOException e) {
            LOG.debug("Closing connection {}: {}", socket.number, e.getMessage());
            drop(socket);
        }
    }

    private ProcessInfo processInfo() {
        int port = address().getPort();
        long wallMillis = System.currentTimeMillis();
        long uptimeMillis = now() - startedMillis;
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix) {
            return new ProcessInfo(
                    port, wallMillis, uptimeMillis, () -> openFiles(unix), unix.getMaxFileDescriptorCount());
        }
        return new ProcessInfo(port, wallMillis, uptimeMillis, () -> -1, -1);
    }

    private static long openFiles(UnixOperatingSystemMXBean unix) {
        try {
            return unix.getOpenFileDescriptorCount();
        } catch (InternalError e) {
            // The JDK needs a free descriptor to count the open ones, and throws this error if there is none.
            return unix.getMaxFileDescriptorCount();
        }
    }

    private void flush() {
        for (ClientSocket socket : List.copyOf(dirty)) {
            try {
                if (!sockets.containsKey(socket.number)) {
                    continue;
                }
                if (socket.flush()) {
                    drop(socket);
                } else {
                    socket.listen(core.isFull(socket.number));
                }
            } catch (IOException e) {
                LOG.debug("Closing connection {}: {}", socket.number, e.getMessage());
                drop(socket);
            }
        }
        dirty.clear();
    }

    private void drop(ClientSocket socket) {
        if (sockets.remove(socket.number) != null) {
            socket.close();
            core.disconnected(socket.number, now());
        }
    }

    /** Performs the core's effects on the sockets and the cluster. */
    private final class CoreEffects implements Effects {
        @Override
        public void send(long connection, ByteBuffer frame) {
            ClientSocket socket = sockets.get(connection);
            if (socket != null) {
                socket.send(frame);
                dirty.add(socket);
            }
        }

        @Override
        public void close(long connection) {
            ClientSocket socket = sockets.get(connection);
            if (socket != null) {
                socket.end();
                dirty.add(socket);
            }
        }

        @Override
        public void abort(long connection) {
            ClientSocket socket = sockets.remove(connection);
            if (socket != null) {
                socket.close();
            }
        }

        @Override
        public void order(long requestId, Bytes operation) {
            answer(requestId, client.submit(PREFIX.concat(operation), DEADLINE));
        }

        @Override
        public void read(long requestId, Bytes operation, boolean upToDate) {
            ReadMode mode = upToDate ? ReadMode.FAST : ReadMode.STALE;
            answer(requestId, client.read(PREFIX.concat(operation), mode, DEADLINE));
        }

        private void answer(long requestId, CompletableFuture<Reply> reply) {
            var unused = reply.handle((done, failure) -> {
                enqueue(() -> complete(requestId, done, failure));
                return requestId;
            });
        }

        private void complete(long requestId, @Nullable Reply done, @Nullable Throwable failure) {
            if (done != null) {
                core.answered(requestId, done.result(), now());
            } else {
                core.failed(requestId, String.valueOf(failure == null ? "" : failure.getMessage()), now());
            }
        }

        @Override
        public void note(String message) {
            LOG.info("{}", message);
        }
    }

    /** Forwards change notifications from the cluster client's thread to the front end's thread. */
    private final class ChangeSubscriber implements Follower<Emitted> {
        private boolean subscribed;

        @Override
        public void onEvents(List<Emitted> events) {
            enqueue(() -> events.forEach(event -> core.changed(Notice.decode(event.body()))));
        }

        @Override
        public void onQuiet(Place place, Instant asOf) {
            if (!subscribed) {
                subscribed = true;
                enqueue(() -> core.setNotifications(true));
            }
        }

        @Override
        public void onEnd(PbftException cause) {
            enqueue(() -> core.setNotifications(false));
            if (cause instanceof EventsEndedException ended && ended.reason() == EventsEndedException.Reason.GONE) {
                follow();
            }
        }
    }

    /**
     * Closes all connections. Sessions stay open, so clients can resume them at another front end or after a restart.
     */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            selector.wakeup();
            try {
                thread.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            client.close(Duration.ofSeconds(1));
        }
    }
}
