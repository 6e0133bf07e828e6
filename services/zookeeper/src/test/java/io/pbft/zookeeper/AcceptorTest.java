package io.pbft.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class AcceptorTest {
    /** More than Java's default backlog of 50. */
    private static final int CLIENTS = 120;

    /** If the backlog is full, a connection attempt hangs instead of failing. */
    private static final int CONNECT_TIMEOUT_MILLIS = 20_000;

    @Test
    void backlogHoldsABurstOfConnections() throws Exception {
        Deque<Socket> clients = new ArrayDeque<>();
        try (ServerSocketChannel listener = ServerSocketChannel.open();
                Selector selector = Selector.open()) {
            Acceptor acceptor =
                    Acceptor.of(listener, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), selector);
            for (int i = 0; i < CLIENTS; i++) {
                clients.push(new Socket());
                clients.element().connect(listener.getLocalAddress(), CONNECT_TIMEOUT_MILLIS);
            }
            List<SocketChannel> accepted = new ArrayList<>();
            acceptor.acceptAll(accepted::add, 0);
            assertThat(accepted).hasSize(CLIENTS);
            for (SocketChannel channel : accepted) {
                channel.close();
            }
        } finally {
            for (Socket client : clients) {
                client.close();
            }
        }
    }

    @Test
    void backsOffAfterAcceptFailureAndResumes() throws Exception {
        List<Boolean> watched = new ArrayList<>();
        AtomicInteger attempts = new AtomicInteger();
        AtomicBoolean full = new AtomicBoolean(true);
        Acceptor acceptor = new Acceptor(new Acceptor.Listener() {
            @Override
            public SocketChannel next() throws IOException {
                attempts.incrementAndGet();
                if (full.get()) {
                    throw new IOException("Too many open files");
                }
                return null;
            }

            @Override
            public void watch(boolean on) {
                watched.add(on);
            }
        });
        acceptor.acceptAll(channel -> {}, 0);
        acceptor.tick(Acceptor.BACKOFF_MILLIS - 1);
        acceptor.acceptAll(channel -> {}, Acceptor.BACKOFF_MILLIS - 1);
        assertThat(attempts).hasValue(1);
        assertThat(watched).containsExactly(false);
        full.set(false);
        acceptor.tick(Acceptor.BACKOFF_MILLIS);
        acceptor.acceptAll(channel -> {}, Acceptor.BACKOFF_MILLIS);
        assertThat(attempts).hasValue(2);
        assertThat(watched).containsExactly(false, true);
    }
}
