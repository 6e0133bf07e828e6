package io.pbft.transport;

import io.pbft.transport.dial.NameResolver;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Resolves every name to the loopback address. Like the JDK's lookup, the silent name ignores interrupts. */
final class FakeNameService implements NameResolver.NameService, AutoCloseable {
    static final String SILENT = "silent.test";
    static final String HEALTHY = "healthy.test";
    static final String UNKNOWN = "unknown.test";

    final AtomicInteger silentLookups = new AtomicInteger();
    final CompletableFuture<Thread> blockedThread = new CompletableFuture<>();
    private final CompletableFuture<Void> responding = new CompletableFuture<>();

    /** Returns a resolver whose timeout cannot help a test to pass. */
    NameResolver resolver() {
        return new NameResolver(this, Duration.ofDays(1));
    }

    @Override
    public InetAddress[] lookUp(String host) throws UnknownHostException {
        if (host.equals(UNKNOWN)) {
            throw new UnknownHostException(host);
        }
        if (host.equals(SILENT)) {
            silentLookups.incrementAndGet();
            blockedThread.complete(Thread.currentThread());
            responding.join();
        }
        return new InetAddress[] {InetAddress.getLoopbackAddress()};
    }

    void endSilence() {
        responding.complete(null);
    }

    @Override
    public void close() {
        endSilence();
    }
}
