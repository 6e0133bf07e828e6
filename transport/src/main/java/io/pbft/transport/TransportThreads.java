package io.pbft.transport;

import io.netty.channel.EventLoopGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * The threads of one or more transports: the event loops, a DNS thread and a thread for handshake cryptography. The
 * last two start on demand and stop when idle. Thread-safe.
 *
 * <p>Each node needs its own transport. Without sharing, a process with a thousand clients would have thousands of
 * threads and pay for a context switch per frame.
 */
public final class TransportThreads implements AutoCloseable {
    private static final long IDLE_SECONDS_MAX = 1;

    /** A generous bound, because a handshake step takes a few milliseconds. */
    private static final long HANDSHAKE_STEP_SECONDS_MAX = 2;

    private final EventLoopGroup eventLoops;
    private final ExecutorService resolver;
    private final ExecutorService handshaker;

    /**
     * Creates the threads.
     *
     * @param name the prefix for thread names
     * @param eventLoops the number of event loops, at least 1
     */
    public TransportThreads(String name, int eventLoops) {
        this.eventLoops = Sockets.eventLoops(eventLoops, new DefaultThreadFactory(name + "-net", true));
        this.resolver = onDemandExecutor(name + "-dns");
        this.handshaker = onDemandExecutor(name + "-tls");
    }

    private static ExecutorService onDemandExecutor(String name) {
        ThreadPoolExecutor one = new ThreadPoolExecutor(
                1,
                1,
                IDLE_SECONDS_MAX,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                new DefaultThreadFactory(name, true));
        one.allowCoreThreadTimeOut(true);
        return one;
    }

    EventLoopGroup eventLoops() {
        return eventLoops;
    }

    ExecutorService resolver() {
        return resolver;
    }

    ExecutorService handshaker() {
        return handshaker;
    }

    /**
     * Stops the threads and waits up to a few seconds for them, except on an event loop. Close the transports that use
     * them first. This method is idempotent.
     */
    @Override
    public void close() {
        resolver.shutdownNow();
        handshaker.shutdown();
        boolean mayWait = !inEventLoop();
        if (mayWait) {
            // Running handshake tasks pass their results to an event loop, so they must finish first.
            awaitHandshaker();
        }
        var ended = eventLoops.shutdownGracefully(0, 2, TimeUnit.SECONDS);
        if (mayWait) {
            ended.awaitUninterruptibly(3, TimeUnit.SECONDS);
        }
        handshaker.shutdownNow();
    }

    private void awaitHandshaker() {
        try {
            var unused = handshaker.awaitTermination(HANDSHAKE_STEP_SECONDS_MAX, TimeUnit.SECONDS);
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
