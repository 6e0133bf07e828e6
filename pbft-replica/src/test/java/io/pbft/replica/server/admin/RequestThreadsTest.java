package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class RequestThreadsTest {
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
