package io.pbft.transport;

import io.netty.channel.EventLoopGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.pbft.transport.dial.ConnectedAddresses;
import io.pbft.transport.dial.DialLimiter;
import io.pbft.transport.dial.NameResolver;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * The threads of one or more transports: the event loops, and a thread for handshake cryptography that starts on
 * demand and stops when idle. Thread-safe.
 *
 * <p>Each node needs its own transport. Without sharing, a process with a thousand clients would have thousands of
 * threads and pay for a context switch per frame.
 */
public final class TransportThreads implements AutoCloseable {
    private static final long IDLE_SECONDS_MAX = 1;

    /** A generous bound, because a handshake step takes a few milliseconds. */
    private static final long HANDSHAKE_STEP_SECONDS_MAX = 2;

    private final EventLoopGroup eventLoops;
    private final NameResolver resolver;

    /** Its queue has at most one task per open connection; see {@link ConnectionTasks} and {@link HandshakeLimiter}. */
    private final ThreadPoolExecutor handshakeExecutor;

    private final DialLimiter dialLimiter = new DialLimiter();
    private final ConnectedAddresses connectedAddresses = new ConnectedAddresses(System::nanoTime);
    private final ClientReplyGroups replyGroups = new ClientReplyGroups();

    /**
     * Creates the threads.
     *
     * @param name the prefix for thread names
     * @param eventLoops the number of event loops, at least 1
     * @throws TransportException if the Java runtime lacks the algorithms for TLS
     */
    public TransportThreads(String name, int eventLoops) {
        this(name, eventLoops, NameResolver.SYSTEM);
    }

    TransportThreads(String name, int eventLoops, NameResolver resolver) {
        TlsProviders.requireAlgorithms();
        this.eventLoops = Sockets.newEventLoopGroup(eventLoops, name + "-net");
        this.resolver = resolver;
        this.handshakeExecutor = onDemandExecutor(name + "-tls");
    }

    private static ThreadPoolExecutor onDemandExecutor(String name) {
        ThreadPoolExecutor executor = new ThreadPoolExecutor(
                1,
                1,
                IDLE_SECONDS_MAX,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                new DefaultThreadFactory(name, true));
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    EventLoopGroup eventLoops() {
        return eventLoops;
    }

    ClientReplyGroups replyGroups() {
        return replyGroups;
    }

    DialLimiter dialLimiter() {
        return dialLimiter;
    }

    ConnectedAddresses connectedAddresses() {
        return connectedAddresses;
    }

    NameResolver resolver() {
        return resolver;
    }

    ThreadPoolExecutor handshakeExecutor() {
        return handshakeExecutor;
    }

    /**
     * Stops the threads and waits up to a few seconds for them, except on an event loop. Close the transports that use
     * them first. This method is idempotent.
     */
    @Override
    public void close() {
        handshakeExecutor.shutdown();
        boolean mayWait = !inEventLoop();
        if (mayWait) {
            // Running handshake tasks pass their results to an event loop, so they must finish first.
            awaitHandshaker();
        }
        var ended = eventLoops.shutdownGracefully(0, 2, TimeUnit.SECONDS);
        if (mayWait) {
            ended.awaitUninterruptibly(3, TimeUnit.SECONDS);
        }
        handshakeExecutor.shutdownNow();
    }

    private void awaitHandshaker() {
        try {
            var unused = handshakeExecutor.awaitTermination(HANDSHAKE_STEP_SECONDS_MAX, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns whether the calling thread is one of the event loops. */
    boolean inEventLoop() {
        for (var eventLoop : eventLoops) {
            if (eventLoop.inEventLoop()) {
                return true;
            }
        }
        return false;
    }
}
