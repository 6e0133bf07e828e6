package io.pbft.transport;

import static io.pbft.transport.TransportFixture.R0;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Test;

class ConnectionTasksTest {
    @Test
    void closedConnectionLeavesNoTaskForABusyHandshakeThread() throws Exception {
        CompletableFuture<Boolean> release = new CompletableFuture<>();
        try (TransportFixture net = new TransportFixture();
                TransportThreads threads = new TransportThreads("test", 1);
                Transport replica = new Transport(net.config(R0), new RecordingHandler(), threads)) {
            replica.start();
            ThreadPoolExecutor pool = threads.handshakeExecutor();
            CountDownLatch busy = new CountDownLatch(1);
            pool.execute(() -> {
                busy.countDown();
                release.join();
            });
            busy.await();
            try {
                try (Socket socket = new Socket()) {
                    socket.connect(replica.listenAddress());
                    socket.getOutputStream().write(clientHello());
                    awaitQueueSize(pool, 1);
                }
                awaitQueueSize(pool, 0);
            } finally {
                release.complete(true);
            }
        }
    }

    private static void awaitQueueSize(ThreadPoolExecutor pool, int size) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(RecordingHandler.PATIENCE_SECONDS);
        while (pool.getQueue().size() != size && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
        assertThat(pool.getQueue()).hasSize(size);
    }

    private static byte[] clientHello() throws Exception {
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), hello);
        return Arrays.copyOf(hello.array(), hello.position());
    }
}
