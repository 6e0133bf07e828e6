package io.pbft.transport;

import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.transport.dial.DialLimiter;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the connection attempts of many clients that share threads. */
@Timeout(120)
class DialLimiterTest {
    private static final int CLIENTS = DialLimiter.ATTEMPTS_MAX + 4;
    private static final TransportConfig.Timing NO_TIMEOUT = new TransportConfig.Timing(600_000, 500, 600_000, 10, 100);

    @Test
    void silentReplicaHoldsOnlyItsOwnAttemptsAndClosedOnesMakeRoom() throws Exception {
        try (TransportFixture net = new TransportFixture();
                ServerSocketChannel silent = ServerSocketChannel.open();
                TransportThreads threads = new TransportThreads("shared", 1)) {
            for (int i = 0; i < CLIENTS; i++) {
                net.keys.put(NodeId.client(i), TransportFixture.publicKey(TransportFixture.seed(NodeId.client(i))));
            }
            net.start(R1, new RecordingHandler());
            silent.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            net.addresses.put(R0, (InetSocketAddress) silent.getLocalAddress());

            List<Transport> clients = new ArrayList<>();
            List<RecordingHandler> handlers = new ArrayList<>();
            try {
                for (int i = 0; i < CLIENTS; i++) {
                    handlers.add(new RecordingHandler());
                    clients.add(new Transport(
                            net.config(NodeId.client(i)).withTiming(NO_TIMEOUT), handlers.get(i), threads));
                    clients.get(i).start();
                }
                for (RecordingHandler handler : handlers) {
                    handler.awaitUp(R1);
                }
                List<SocketChannel> first = accept(silent, DialLimiter.ATTEMPTS_MAX);
                silent.configureBlocking(false);
                assertThat(silent.accept()).as("an attempt above the limit").isNull();

                silent.configureBlocking(true);
                closeAll(first);
                closeAll(accept(silent, DialLimiter.ATTEMPTS_MAX));
            } finally {
                clients.forEach(Transport::close);
            }
        }
    }

    private static List<SocketChannel> accept(ServerSocketChannel server, int count) throws IOException {
        List<SocketChannel> accepted = new ArrayList<>();
        while (accepted.size() < count) {
            accepted.add(server.accept());
        }
        return accepted;
    }

    private static void closeAll(List<SocketChannel> channels) throws IOException {
        for (SocketChannel channel : channels) {
            channel.close();
        }
    }
}
