package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

class RequestThreadsTest {
    @Test
    void restartedTimeoutOutlastsALaterRequest() {
        CompletableFuture<Boolean> laterAborted = new CompletableFuture<>();
        CompletableFuture<Boolean> streamAborted = new CompletableFuture<>();
        CompletableFuture<Boolean> streaming = new CompletableFuture<>();
        try (RequestThreads threads = new RequestThreads(4, Duration.ofSeconds(1))) {
            threads.execute(() -> {
                streaming.complete(true);
                while (!laterAborted.isDone()) {
                    threads.restartTimeout();
                    LockSupport.parkNanos(1_000_000);
                }
                streamAborted.complete(Thread.interrupted());
            });
            streaming.join();
            threads.execute(() -> {
                while (!Thread.interrupted()) {
                    LockSupport.park();
                }
                laterAborted.complete(true);
            });
            assertThat(streamAborted.join()).isFalse();
        }
    }

    @Test
    void timeoutClosesTheConnectionOfAnUnfinishedRequest() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 1);
        try (RequestThreads threads = new RequestThreads(4, Duration.ofMillis(300));
                Socket socket = new Socket()) {
            server.setExecutor(threads);
            server.start();
            socket.connect(server.getAddress());
            socket.setSoTimeout(25_000);
            socket.getOutputStream().write("GET / HTTP/1.1\r\n".getBytes(StandardCharsets.US_ASCII));
            assertThat(socket.getInputStream().read()).isEqualTo(-1);
        } finally {
            server.stop(0);
        }
    }
}
