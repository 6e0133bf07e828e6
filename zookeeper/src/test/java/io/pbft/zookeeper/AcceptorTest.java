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
    private static final int PROGRAMS = 120;

    /** If the backlog is full, a connection attempt hangs instead of failing. */
    private static final int NEVER_MILLIS = 20_000;

    @Test
    void allOfThemConnectBeforeTheFirstIsTaken() throws Exception {
        Deque<Socket> programs = new ArrayDeque<>();
        try (ServerSocketChannel listener = ServerSocketChannel.open();
                Selector selector = Selector.open()) {
            Acceptor acceptor =
                    Acceptor.of(listener, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), selector);
            for (int i = 0; i < PROGRAMS; i++) {
                programs.push(new Socket());
                programs.element().connect(listener.getLocalAddress(), NEVER_MILLIS);
            }
            List<SocketChannel> taken = new ArrayList<>();
            acceptor.takeAll(taken::add, 0);
            assertThat(taken).hasSize(PROGRAMS);
            for (SocketChannel channel : taken) {
                channel.close();
            }
        } finally {
            for (Socket program : programs) {
                program.close();
            }
        }
    }

    @Test
    void whereNoneCanBeTakenItRestsAndGoesOn() throws Exception {
        List<Boolean> watched = new ArrayList<>();
        AtomicInteger asked = new AtomicInteger();
        AtomicBoolean full = new AtomicBoolean(true);
        Acceptor acceptor = new Acceptor(new Acceptor.Door() {
            @Override
            public SocketChannel next() throws IOException {
                asked.incrementAndGet();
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
        acceptor.takeAll(channel -> {}, 0);
        acceptor.tick(Acceptor.REST_MILLIS - 1);
        acceptor.takeAll(channel -> {}, Acceptor.REST_MILLIS - 1);
        assertThat(asked).hasValue(1);
        assertThat(watched).containsExactly(false);
        full.set(false);
        acceptor.tick(Acceptor.REST_MILLIS);
        acceptor.takeAll(channel -> {}, Acceptor.REST_MILLIS);
        assertThat(asked).hasValue(2);
        assertThat(watched).containsExactly(false, true);
    }
}
