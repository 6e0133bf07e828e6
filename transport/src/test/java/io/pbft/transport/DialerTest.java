package io.pbft.transport;

import static io.pbft.transport.TransportFixture.R0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.pbft.transport.dial.DialLimiter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class DialerTest {
    /** More failures than the limiter has slots, so that a slot that is never released also fails the test. */
    private static final int FAILURES = DialLimiter.ATTEMPTS_MAX + 1;

    @Test
    void dialerConnectsAfterItCouldNotCreateSockets() throws Exception {
        try (ServerSocketChannel peer = ServerSocketChannel.open();
                TransportThreads threads = new TransportThreads("dialer", 1)) {
            peer.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            EventLoop eventLoop = threads.eventLoops().next();
            AtomicInteger attempts = new AtomicInteger();
            Bootstrap bootstrap = new Bootstrap()
                    .group(eventLoop)
                    .channelFactory(() -> {
                        if (attempts.incrementAndGet() <= FAILURES) {
                            throw new ChannelException("Too many open files");
                        }
                        return Sockets.newClientChannel();
                    })
                    .handler(new ChannelInboundHandlerAdapter());
            Dialer dialer = new Dialer(
                    R0,
                    (InetSocketAddress) peer.getLocalAddress(),
                    bootstrap,
                    new TransportConfig.Timing(600_000, 500, 600_000, 1, 2),
                    new TransportCounters(),
                    threads,
                    eventLoop,
                    cause -> {});

            dialer.start();

            try (var connection = peer.accept()) {
                dialer.stop();
                assertThat(connection.isConnected()).isTrue();
                assertThat(attempts).hasValue(FAILURES + 1);
            }
        }
    }

    @Test
    @Timeout(20)
    void dialerReportsThatItRanOutOfMemory() throws Exception {
        OutOfMemoryError error = new OutOfMemoryError("injected");
        Bootstrap bootstrap = mock(Bootstrap.class);
        doThrow(error).when(bootstrap).connect(any(SocketAddress.class));
        CompletableFuture<Throwable> reported = new CompletableFuture<>();
        try (TransportThreads threads = new TransportThreads("dialer", 1)) {
            new Dialer(
                            R0,
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                            bootstrap,
                            new TransportConfig.Timing(600_000, 500, 600_000, 1, 2),
                            new TransportCounters(),
                            threads,
                            threads.eventLoops().next(),
                            reported::complete)
                    .start();
            assertThat(reported.get()).isSameAs(error);
        }
    }
}
