package io.pbft.guest.front;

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
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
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
    private static final int READ_BYTES = 128 << 10;

    private final Selector selector;
    private final ServerSocketChannel listener;
    private final SelectionKey acceptKey;
    private final InetSocketAddress address;
    private final PbftClient client;
    private final ForwarderCore core;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final Map<Integer, ClientSocket> sockets = new HashMap<>();

    /** The sockets to flush at the end of this loop iteration. */
    private final Set<ClientSocket> touched = new LinkedHashSet<>();

    private final ByteBuffer buffer = ByteBuffer.allocateDirect(READ_BYTES);
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private int lastNumber;
    private long stopMillis = Long.MAX_VALUE;

    private Forwarder(ClientConfig config, String guest, int port, InetSocketAddress listen) throws IOException {
        core = new ForwarderCore(guest, port, new CoreEffects());
        selector = Selector.open();
        listener = ServerSocketChannel.open();
        try {
            listener.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            listener.bind(listen, GuestLimits.CONNECTIONS_MAX).configureBlocking(false);
            acceptKey = listener.register(selector, SelectionKey.OP_ACCEPT);
            address = (InetSocketAddress) listener.getLocalAddress();
            client = PbftClient.connect(config.withCallbacks(Runnable::run));
        } catch (IOException | RuntimeException e) {
            listener.close();
            selector.close();
            throw e;
        }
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
        Thread thread = new Thread(forwarder::run, "pbft-guest-forwarder");
        thread.setDaemon(true);
        thread.start();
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
        var unused = client.follow(GuestClient.PREFIX.concat(GuestRequest.GRANT), Place.NOW, new Follower<Emitted>() {
            @Override
            public void onEvents(List<Emitted> events) {
                for (Emitted event : events) {
                    Bytes key = event.key()
                            .slice(GuestClient.PREFIX.size(), event.key().size());
                    enqueue(() -> core.notified(key));
                }
            }

            @Override
            public void onEnd(PbftException cause) {
                // Without a subscription, the heartbeat fetches such output.
                if (cause instanceof EventsEndedException end && end.reason() == EventsEndedException.Reason.GONE) {
                    subscribe();
                }
            }
        });
    }

    private void enqueue(Runnable task) {
        tasks.add(task);
        selector.wakeup();
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    private void run() {
        Throwable failure = null;
        try {
            loop();
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
            LOG.error("The forwarder stopped: {}", e.getMessage(), e);
        }
        sockets.values().forEach(socket -> closeQuietly(socket::close));
        closeQuietly(listener);
        closeQuietly(selector);
        if (failure == null) {
            ended.complete(null);
        } else {
            ended.completeExceptionally(failure);
        }
    }

    private void loop() throws IOException {
        long housekeepingMillis = now();
        while (!core.isStopped() && now() < stopMillis) {
            long dueMillis = Math.min(core.poll(now()), housekeepingMillis);
            selector.select(this::selected, Math.max(1, dueMillis - now()));
            for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                task.run();
            }
            if (now() >= housekeepingMillis) {
                housekeepingMillis = now() + HOUSEKEEPING_MILLIS;
                acceptKey.interestOps(SelectionKey.OP_ACCEPT);
                sockets.values().stream()
                        .filter(socket -> socket.isFinished(now()))
                        .forEach(touched::add);
            }
            List.copyOf(touched).forEach(this::flush);
            touched.clear();
        }
    }

    private void selected(SelectionKey key) {
        if (key.attachment() instanceof ClientSocket socket) {
            touched.add(socket);
            if (key.isValid() && key.isReadable()) {
                read(socket);
            }
            return;
        }
        try {
            for (int i = 0; i < GuestLimits.STEP_CONNECTIONS_MAX; i++) {
                SocketChannel channel = listener.accept();
                if (channel == null) {
                    return;
                }
                register(channel);
            }
        } catch (IOException e) {
            // The listener stays ready while file descriptors are exhausted, so pause it until the next housekeeping.
            acceptKey.interestOps(0);
            LOG.warn("Cannot accept a connection: {}. Raise the open file limit (ulimit -n).", e.getMessage());
        }
    }

    private void register(SocketChannel channel) {
        do {
            lastNumber = (lastNumber + 1) & Integer.MAX_VALUE;
        } while (sockets.containsKey(lastNumber) || !core.isFree(lastNumber));
        try {
            ClientSocket socket = new ClientSocket(lastNumber, channel, selector);
            if (core.connected(socket.number)) {
                socket.attach();
                sockets.put(socket.number, socket);
                return;
            }
            LOG.warn("Rejected a connection because the limit of {} is reached.", GuestLimits.CONNECTIONS_MAX);
        } catch (IOException e) {
            LOG.debug("Failed to set up a connection: {}", e.getMessage());
        }
        closeQuietly(channel);
    }

    private void read(ClientSocket socket) {
        try {
            int count = socket.read(buffer);
            if (count < 0) {
                core.inputEnded(socket.number);
            } else if (count > 0) {
                byte[] data = new byte[count];
                buffer.flip().get(data);
                core.received(socket.number, Bytes.wrap(data));
            }
        } catch (IOException e) {
            fail(socket, e);
        }
    }

    private void flush(ClientSocket socket) {
        try {
            socket.flush(core.wantsInput(socket.number), now());
            core.setBlocked(socket.number, socket.isBlocked());
            if (socket.isFinished(now())) {
                drop(socket);
            }
        } catch (IOException e) {
            fail(socket, e);
        }
    }

    private void fail(ClientSocket socket, IOException cause) {
        LOG.debug("Closing connection {}: {}", socket.number, cause.getMessage());
        drop(socket);
        core.disconnected(socket.number);
    }

    private void drop(ClientSocket socket) {
        sockets.remove(socket.number);
        touched.remove(socket);
        closeQuietly(socket::close);
    }

    private static void closeQuietly(Closeable open) {
        try {
            open.close();
        } catch (IOException e) {
            LOG.debug("Failed to close a channel", e);
        }
    }

    /** @param overdue whether the step's deadline has already passed */
    private void await(CompletableFuture<Reply> outcome, boolean overdue) {
        var unused = outcome.whenComplete((reply, failure) -> enqueue(() -> complete(reply, failure, overdue)));
    }

    private void complete(@Nullable Reply reply, @Nullable Throwable failure, boolean overdue) {
        if (reply != null) {
            StepResult result = StepResult.decode(reply.result());
            core.completed(result, now());
            // The guest has accepted input, so these sockets may be read again.
            result.outputs().forEach(output -> touch(output.connection(), socket -> {}));
        } else if (failure instanceof OperationFailedException rejected) {
            core.rejected(String.valueOf(rejected.getMessage()), now());
        } else if (failure instanceof OutcomeUnknownException unknown && !overdue) {
            LOG.warn("The cluster is not responding. Connections stay open. See: pbft status");
            await(unknown.later(), true);
        } else {
            LOG.warn("Sending a step again: {}", failure == null ? "" : failure.getMessage());
            core.retry(now());
        }
    }

    private void touch(int connection, Consumer<ClientSocket> action) {
        ClientSocket socket = sockets.get(connection);
        if (socket != null) {
            touched.add(socket);
            action.accept(socket);
        }
    }

    /** Closes all connections. The guest keeps running. */
    @Override
    public void close() {
        enqueue(() -> {
            core.stop();
            stopMillis = Math.min(stopMillis, now() + CLOSE_TIMEOUT.toMillis());
        });
        ended.exceptionally(reported -> null).join();
        client.close(Duration.ZERO);
    }

    private final class CoreEffects implements Effects {
        private final SecureRandom random = new SecureRandom();

        @Override
        public void submit(GuestRequest.Step step) {
            await(client.submit(GuestClient.PREFIX.concat(step.encode())), false);
        }

        @Override
        public void write(int connection, Bytes data) {
            touch(connection, socket -> socket.send(data.compact().asReadOnlyBuffer()));
        }

        @Override
        public void shutdown(int connection) {
            touch(connection, ClientSocket::endOutput);
        }

        @Override
        public void close(int connection) {
            touch(connection, socket -> socket.beginClose(now()));
        }

        @Override
        public void abort(int connection) {
            touch(connection, Forwarder.this::drop);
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
